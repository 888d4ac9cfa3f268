import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { LEAN_NODE_OPTIONS } from "../../../src/platform/lean-process.ts";

/** A thread that spins runs until the kernel throttles it, after 950 ms. */
const SPIN_MS = 700;

test("on one processor, a real-time thread that collects garbage does not starve the main loop", (context) => {
  const processor = /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))![1]!;
  const program = fileURLToPath(new URL("real-time-garbage.ts", import.meta.url));
  const args = [process.execPath, ...LEAN_NODE_OPTIONS, "--gc-memory-reducer-start-delay-ms=500", program];
  const mostMs = execFileSync("taskset", ["-c", processor, ...args], { encoding: "utf8" });
  if (mostMs === "") return context.skip("real-time priority is not allowed here");
  assert.ok(Number(mostMs) < SPIN_MS, `the main loop waited for ${mostMs} ms of processor time`);
});
