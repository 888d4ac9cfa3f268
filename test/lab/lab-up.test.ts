import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { Lab } from "../../src/lab/lab.ts";
import { whenInterrupted } from "../support/interrupted.ts";
import { UnitCopies, inHost } from "./support/units.ts";
import { uniqueLabName } from "./support/with-lab.ts";

/** `muster lab up` and systemd, as docs/how-to/lab.md describes them. */

const MUSTER = join(import.meta.dirname, "..", "..", "bin", "muster.js");
const LIMIT_MS = 180_000;
const ONE_HOST = ["--nodes", "1", "--no-cluster"];
const UNIT_FILE = "/etc/systemd/system/hello.service";

/** @param wrapper words that run the command. @returns the lab, which is deleted after the test */
async function up(
  context: TestContext,
  args: readonly string[],
  wrapper: readonly string[] = [],
): Promise<{ lab: Lab; hasSystemd: boolean; stderr: string }> {
  const name = uniqueLabName();
  const [program, ...rest] = [...wrapper, process.execPath, MUSTER, "lab", "up", "--json", "--name", name, ...args];
  const { status, stdout, stderr } = spawnSync(program!, rest, { encoding: "utf8", timeout: LIMIT_MS });
  assert.equal(status, 0, stderr);
  const lab = await Lab.open(name);
  whenInterrupted(() => lab.down());
  context.after(() => lab.down());
  return { lab, hasSystemd: (JSON.parse(stdout) as { hasSystemd: boolean }).hasSystemd, stderr };
}

async function output(lab: Lab, host: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await lab.host(host).run(args, { timeoutMs: LIMIT_MS });
  assert.equal(code, 0, `${args.join(" ")}: ${stdout}${stderr}`);
  return stdout.trim();
}

test("hosts run systemd, so a role can be a unit", async (context) => {
  const { lab, hasSystemd } = await up(context, ["--nodes", "2"]);
  assert.equal(hasSystemd, true);
  for (const host of lab.hosts) writeFileSync(inHost(host, UNIT_FILE), "[Service]\nExecStart=/bin/sleep infinity\n");
  const copies = new UnitCopies(lab, "hello");
  context.after(() => copies.stop());
  await output(lab, "n1", process.execPath, MUSTER, "role", "create", "hello", "--unit", "hello");
  assert.equal(copies.now().length, 1);
  const other = copies.now()[0] === "n1" ? "n2" : "n1";
  await output(lab, "n1", process.execPath, MUSTER, "role", "move", "hello", "--to", other);
  assert.deepEqual(copies.now(), [other]);

  await lab.powerOff("n2");
  await lab.powerOn("n2");
  assert.match(await output(lab, "n2", "systemctl", "cat", "hello"), /sleep infinity/, "a unit survives a power-off");
});

test("a service with an init script is disabled in a host, and can be enabled", async (context) => {
  const { lab } = await up(context, ["--nodes", "1", "--no-cluster"]);
  assert.equal((await output(lab, "n1", "find", "/etc/rc2.d", "-name", "S*")).trim(), "");
  await output(lab, "n1", "systemctl", "enable", "nginx");
});

test("--no-systemd starts hosts without it", async (context) => {
  const { lab, hasSystemd, stderr } = await up(context, [...ONE_HOST, "--no-systemd"]);
  assert.deepEqual([hasSystemd, await output(lab, "n1", "cat", "/proc/1/comm"), stderr], [false, "sleep", ""]);
});

test("a machine without cgroup v2 gets a lab without systemd, and the reason", async (context) => {
  const wrapper = ["unshare", "--mount", "sh", "-c", 'umount -n -l -a -t cgroup2; exec "$@"', "sh"];
  const { lab, hasSystemd, stderr } = await up(context, ONE_HOST, wrapper);
  assert.deepEqual([hasSystemd, await output(lab, "n1", "cat", "/proc/1/comm")], [false, "sleep"]);
  assert.match(stderr, /without systemd.*cgroup v2/s);
});
