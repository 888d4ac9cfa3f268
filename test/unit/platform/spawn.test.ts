import assert from "node:assert/strict";
import { ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { EventEmitter } from "node:events";
import { closeSync, existsSync, openSync, readdirSync } from "node:fs";
import { test } from "node:test";
import type { Child, ChildOptions } from "../../../src/platform/run.ts";
import { spawnWithoutFork } from "../../../src/platform/spawn.ts";

const OPTIONS: ChildOptions = { cwd: "/usr", env: process.env, detached: false, stdio: ["pipe", "pipe", "pipe"] };

async function outcomeOf(child: Child, input = "") {
  const texts = ["", ""];
  for (const [at, stream] of [child.stdout, child.stderr].entries())
    stream?.setEncoding("utf8").on("data", (text: string) => (texts[at] += text));
  child.stdin?.on("error", () => undefined).end(input);
  return [...(await once(child as unknown as EventEmitter, "close")), ...texts];
}

async function assertAsNode(script: string, options: Partial<ChildOptions> = {}, input = ""): Promise<void> {
  const args = ["-c", script, "ä b", ""];
  const child = spawnWithoutFork("sh", args, { ...OPTIONS, ...options });
  assert.ok(!(child instanceof ChildProcess), "it was forked");
  assert.deepEqual(
    await outcomeOf(child, input),
    await outcomeOf(spawn("sh", args, { ...OPTIONS, ...options }), input),
  );
}

test("a program gets the arguments, directory, environment and input that Node gives it", async () => {
  await assertAsNode('echo "$0" $#; pwd; env | sort >&2', { env: { A: "ü=\n", UNSET: undefined } });
  await assertAsNode("cat", {}, "input".repeat(200_000));
  await assertAsNode("readlink /proc/self/fd/0", { stdio: ["ignore", "pipe", "ignore"] });
});

test("it inherits no ignored or blocked signal, and only the descriptors that it was given", async () => {
  await assertAsNode("exec grep -E '^Sig(Ign|Blk)' /proc/self/status");
  const file = openSync("/dev/zero", "r");
  await assertAsNode("readlink /proc/self/fd/3; ls /proc/self/fd", { stdio: ["ignore", "pipe", "pipe", file] });
  closeSync(file);
});

test("a detached one leads a session", async () => {
  for (const detached of [true, false])
    await assertAsNode('read -r id _ _ _ _ session _ < /proc/$$/stat; [ "$id" = "$session" ]', { detached });
});

test("its exit code or signal is reported, and it closes only with its outputs", async () => {
  await assertAsNode("exit 200");
  await assertAsNode("kill -ABRT $$", { cwd: "/proc" });
  await assertAsNode("{ sleep 0.1; echo late; } &");
});

test("a killed one leaves no process and no descriptor", async () => {
  const before = readdirSync("/proc/self/fd").length;
  const child = spawnWithoutFork("sleep", ["infinity"], OPTIONS);
  child.kill("SIGKILL");
  assert.deepEqual(await outcomeOf(child), [null, "SIGKILL", "", ""]);
  child.kill("SIGKILL");
  assert.equal(existsSync(`/proc/${child.pid}`), false);
  assert.ok(readdirSync("/proc/self/fd").length <= before);
});

test("a start that fails has Node's error", async () => {
  await assert.rejects(outcomeOf(spawnWithoutFork("no-such-program", [], OPTIONS)), { code: "ENOENT" });
  await assert.rejects(outcomeOf(spawnWithoutFork("true", [], { ...OPTIONS, cwd: "/no/such" })), { code: "ENOENT" });
  assert.throws(() => spawnWithoutFork("echo", ["a\0b"], OPTIONS), { code: "ERR_INVALID_ARG_VALUE" });
});
