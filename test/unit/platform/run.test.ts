import assert from "node:assert/strict";
import { test } from "node:test";
import { pollUntil } from "../../../src/platform/clock.ts";
import { readProcess } from "../../../src/platform/process-table.ts";
import { runProgram, runTool } from "../../../src/platform/run.ts";
import type { RunOptions } from "../../../src/platform/run.ts";

const LIMIT_MS = 30_000;
const shell = (script: string, options?: RunOptions, limitMs = LIMIT_MS) =>
  runProgram("/bin/sh", ["-c", script], limitMs, options);

test("a program gets exactly the given input, environment and directory", async () => {
  const options = { input: "in", environment: { ONE: "1" }, directory: "/dev" };
  const result = await shell('read -r line; echo "$line $ONE $HOME $PWD"; echo bad >&2; exit 3', options);
  assert.deepEqual(result, { code: 3, signal: null, killedFor: null, output: "in 1  /dev\n", errors: "bad\n" });
});

test("a program that is not installed is an error", async () => {
  await assert.rejects(runProgram("/no/such/program", [], LIMIT_MS), { code: "ENOENT" });
  await assert.rejects(runTool("no-such-program", [], LIMIT_MS), /no-such-program cannot be started/);
});

test("a program is killed at its time limit, or when the signal is aborted", async () => {
  assert.equal((await shell("exec sleep 60", {}, 50)).killedFor, "timeout");
  assert.equal((await shell("exec sleep 60", { signal: AbortSignal.timeout(50) })).killedFor, "abort");
});

test("too much output kills a program, or is dropped", async () => {
  const killed = await shell("exec yes", { outputMax: 4 });
  assert.deepEqual([killed.code, killed.killedFor, killed.output], [null, "output", "y\ny\n"]);
  const dropped = await shell("echo 123456", { outputMax: 4, excessOutput: "drop" });
  assert.deepEqual([dropped.code, dropped.output], [0, "1234"]);
});

test("the children of a program with its own process group are killed with it", async () => {
  const { output } = await shell("sleep 60 & echo $!; yes", { hasOwnGroup: true, outputMax: 100 });
  const child = Number.parseInt(output);
  assert.ok(child > 1);
  const isGone = (): boolean => (readProcess(child)?.state ?? "Z") === "Z";
  assert.ok(await pollUntil(isGone, { everyMs: 10, limitMs: LIMIT_MS }));
});

test("polling stops at its limit, or when the signal is aborted", async () => {
  assert.equal(await pollUntil(() => false, { everyMs: 1, limitMs: 20 }), false);
  assert.equal(await pollUntil(() => false, { everyMs: 1e6, limitMs: 1e7, signal: AbortSignal.abort() }), false);
});
