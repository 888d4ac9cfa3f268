import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { buildSync } from "esbuild";
import { recordChildExit, recordedExit } from "../../../src/platform/last-run.ts";
import { readableStack } from "../../../src/platform/stacks.ts";

const ROOT = join(import.meta.dirname, "../../..");
const SERVICE = `import { isMainThread, Worker } from "node:worker_threads";
import { noteExit } from "${ROOT}/src/platform/exit-note.ts";
import { beginRun, finishRun } from "${ROOT}/src/platform/last-run.ts";
const [path, how] = process.argv.slice(2);
if (isMainThread) console.log(beginRun(path, () => {}));
else noteExit("the main loop has stalled");
if (how === "throw") setTimeout(() => { throw new Error("planted"); });
if (how === "reject") Promise.reject(new Error("planted"));
if (how === "stall") new Worker(import.meta.filename), Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
if (how === "kill" || !isMainThread) process.kill(process.pid, "SIGKILL");
if (how === "stop") finishRun(path);`;

const directory = mkdtempSync(join(tmpdir(), "muster-last-run-"));
const path = join(directory, "last-run");
const outfile = join(directory, "dist/service.js");
const run = (how: string) => spawnSync(process.execPath, [outfile, path, how], { encoding: "utf8" });
const nextStart = (): string => run("stop").stdout.trim();

before(() => {
  const stdin = { contents: SERVICE, resolveDir: directory, sourcefile: join(directory, "service.ts") };
  buildSync({ stdin, outfile, bundle: true, minify: true, sourcemap: "linked", platform: "node", format: "esm" });
});
after(() => rmSync(directory, { recursive: true }));

for (const [how, reason] of [
  ["throw", /^exception: Error: planted \| at .*\(service\.ts:7:\d+\)/],
  ["reject", /^unhandled rejection: Error: planted \| at service\.ts:8:/],
  ["stall", /^the main loop has stalled$/],
  ["kill", /^it got SIGKILL/],
] as const)
  test(`the next start explains an exit: ${how}`, () => {
    const { status, signal } = run(how);
    assert.notEqual(status, 0);
    const [mark, id, ...appended] = readFileSync(path, "utf8").trim().split(/\s/);
    assert.deepEqual(appended, [], `${mark} must not write to the disk when it exits`);
    recordChildExit(path, status, signal);
    assert.match(nextStart(), reason);
    assert.ok(!existsSync(`/dev/shm/muster-exit-${id}`));
  });

test("a restart of the machine differs from an unknown reason, and from a stop in good order", () => {
  run("kill");
  assert.match(run("kill").stdout, /^it left no reason/);
  writeFileSync(path, readFileSync(path, "utf8").replace(/^\S+/, "1.1.earlier-boot.1"));
  assert.match(nextStart(), /^the machine restarted/);
  assert.equal(nextStart(), "null");
});

test("the last command of each unit records systemd's result", () => {
  for (const unit of ["muster", "muster-nlb"])
    for (const [SERVICE_RESULT, EXIT_CODE, EXIT_STATUS, reason] of [
      ["watchdog", "killed", "KILL", /WatchdogSec/],
      ["oom-kill", "killed", "KILL", /^the kernel killed it/],
      ["core-dump", "dumped", "SEGV", /^it got SIGSEGV$/],
      ["exit-code", "exited", "70", /^its exit code was 70$/],
    ] as const) {
      const text = readFileSync(join(ROOT, `packaging/${unit}.service`), "utf8");
      const script = [...text.matchAll(/^ExecStopPost=.*'(.*)'$/gm)].at(-1)![1]!;
      assert.match(script, /last-run/);
      writeFileSync(path, `1.1.boot.1 ${"0".repeat(36)}\n`);
      const env = { SERVICE_RESULT, EXIT_CODE, EXIT_STATUS };
      execFileSync("/bin/sh", ["-c", script.replaceAll("$$", "$").replace(/\/var\S+last-run/, path)], { env });
      assert.match(recordedExit(path)!, reason);
    }
});

test("a stack is bounded, and omits the other properties of an error", () => {
  assert.ok(readableStack(new Error("long\n".repeat(9_999))).length <= 4_000);
  assert.doesNotMatch(readableStack(Object.assign(new Error("failed"), { password: "secret" })), /secret/);
  const broken = Object.defineProperty(new Error("failed"), "stack", { get: () => assert.fail() });
  assert.equal(readableStack(broken), "An error that cannot be printed");
});
