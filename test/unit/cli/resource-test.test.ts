import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { sleepMs } from "../../../src/platform/clock.ts";
import { readProcesses } from "../../../src/platform/process-table.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { LONG } from "../../support/sample.ts";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));

describe("resource test: a resource is tried without a cluster", LONG, () => {
  const directory = mkdtempSync(join(tmpdir(), "muster-resource-test-"));
  after(() => rmSync(directory, { recursive: true, force: true }));

  function run(...args: readonly string[]): { readonly code: number | null; readonly output: string } {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ["--disable-warning=ExperimentalWarning", MUSTER, ...args],
      { encoding: "utf8", cwd: directory, timeout: PATIENCE_MS, killSignal: "SIGKILL" },
    );
    return { code: status, output: stdout + stderr };
  }

  test("one that works takes all steps, and nothing is left", () => {
    const CommandLine = "sh -c 'sleep 4321 & sleep 4321'";
    const args = ["--type", "generic application", `CommandLine=${CommandLine}`, "--json"];
    const { code, output } = run("resource", "test", ...args);
    assert.equal(code, 0, output);
    const { isWell: isHealthy, steps } = JSON.parse(output) as {
      isWell: boolean;
      steps: { step: string; problem: null }[];
    };
    assert.ok(isHealthy);
    assert.match(
      steps.map(({ step }) => step).join("; "),
      /comes online.*goes offline.*comes online again.*terminated/,
    );
    assert.deepEqual(
      readProcesses().filter(({ processId }) => commandOf(processId).includes("4321")),
      [],
    );
  });

  test("a failed test prints the step, the reason, and the output", () => {
    const { code, output } = run(
      "resource",
      "test",
      "--type",
      "Generic Application",
      "CommandLine=sh -c 'echo no; exit 3'",
    );
    assert.equal(code, 1, output);
    assert.match(output, /FAIL {2}comes online .*code 3[^]*end of its output[^]*no/);
  });

  test("a new module is a type that works; one that lies is found out", () => {
    assert.equal(run("resource-type", "new", "fax-machine.ts").code, 0);
    assert.match(run("resource-type", "new", "fax-machine.ts").output, /there already/);
    const { code, output } = run("resource", "test", "--module", "fax-machine.ts", "Seconds=60");
    assert.equal(code, 0, output);
    writeFileSync(join(directory, "liar.mjs"), 'export default { name: "Liar", online() {}, isAlive: () => false };');
    assert.match(run("resource", "test", "--module", "liar.mjs").output, /FAIL {2}is alive/);
    assert.match(
      run("resource", "test", "--module", "liar.mjs", "Seconds=1").output,
      /Seconds: there is no such property/,
    );
  });

  test("a check that is slow or never finishes does not count as passed", () => {
    const outputWith = (check: string, timeout: string): string => {
      const module = `export default { name: "Slow", online() {}, whyNotHere: () => new Promise((done) => ${check}) };`;
      writeFileSync(join(directory, "slow.mjs"), module);
      return run("resource", "test", "--module", "slow.mjs", "--timeout", timeout).output;
    };
    assert.match(outputWith('setTimeout(done, 2000, "no tape")', "60s"), /FAIL {2}can run on this machine.*no tape/);
    assert.match(outputWith("done", "1s"), /FAIL {2}can run on this machine.*has not finished after 1 s/);
  });

  test("a task runs its program, although its time has not come", () => {
    const task = ["resource", "test", "--type", "Scheduled Task", "Schedule=0 0 1 1 *"];
    const { code, output } = run(...task, "CommandLine=sh -c 'echo the tape is full; exit 3'");
    assert.equal(code, 1, output);
    assert.match(output, /FAIL {2}runs its program.*code 3.*the tape is full/);
    assert.equal(run(...task, "CommandLine=true").code, 0);
  });

  test("a script whose first line names no program is refused in words that help", () => {
    const script = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text, { mode: 0o755 });
      return `ScriptFilepath=${join(directory, name)}`;
    };
    const output = (path: string): string => run("resource", "test", "--type", "Generic Script", path).output;
    assert.match(
      output(script("a", "#!/bin/bsah\n")),
      /begins with '#!\/bin\/bsah', and there is no program '\/bin\/bsah'/,
    );
    assert.match(output(script("b", "#!/usr/bin/env pyhton3\n")), /there is no program 'pyhton3'/);
    // Not for ShellCheck, which would find the same.
    assert.match(output(script("c", "#!/bin/sh\r\nexit 0\r\n")), /Windows line endings.*sed -i/);
  });

  test("a module cannot have the name of a type that comes with Muster", () => {
    writeFileSync(join(directory, "ip.mjs"), 'export default { name: "IP address", online() {} };');
    const { code, output } = run("resource-type", "check", "ip.mjs");
    assert.equal(code, 2, output);
    assert.match(output, /a type that comes with Muster is called 'IP address'/);
  });

  test("Ctrl-C stops it and leaves nothing, even of a module that blocks", async () => {
    writeFileSync(join(directory, "blocks.mjs"), 'export default { name: "Blocks", online() { for (;;); } };');
    const args = ["resource", "test", "--module", "blocks.mjs"];
    const trials = (): readonly string[] => readdirSync(tmpdir()).filter((name) => name.startsWith("muster-trial-"));
    const before = trials();
    for (const signal of ["SIGINT", "SIGKILL"] as const) {
      const child = spawn(process.execPath, ["--disable-warning=ExperimentalWarning", MUSTER, ...args], {
        cwd: directory,
        stdio: ["ignore", "ignore", "pipe"],
      });
      const exited = once(child, "exit");
      // The first step is over, and the second one hangs.
      await once(child.stderr, "data");
      const [mine] = trials().filter((name) => !before.includes(name));
      child.kill(signal);
      await exited;
      const monitors = (): boolean => readProcesses().some(({ processId }) => commandOf(processId).includes(mine!));
      for (const endMs = Date.now() + PATIENCE_MS; monitors() && Date.now() < endMs;) await sleepMs(50);
      assert.ok(!monitors(), `${signal}: its monitor runs on`);
      if (signal === "SIGINT") assert.deepEqual(trials(), before);
      else rmSync(join(tmpdir(), mine!), { recursive: true, force: true });
    }
  });

  test("what is missing is named", () => {
    assert.match(run("resource", "test").output, /--type: name a type/);
    assert.match(
      run("resource", "test", "--type", "Fax").output,
      /no resource type 'Fax'|no resource type named 'Fax'/,
    );
    assert.match(
      run("resource", "test", "shop", "--type", "Generic Application").output,
      /shop: write properties as NAME=VALUE/,
    );
  });
});

function commandOf(processId: number): string {
  try {
    return readFileSync(`/proc/${processId}/cmdline`, "utf8");
  } catch {
    return "";
  }
}
