import assert from "node:assert/strict";
import { test } from "node:test";
import type { CallNotes } from "../../../src/monitor/runtime/call-record.ts";
import { EntryCalls } from "../../../src/monitor/runtime/entry-calls.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { stall } from "../../support/stall.ts";

const LIMIT_MS = 600;

test("a stall of the monitor makes a call neither late nor a deadlock", async () => {
  const deadlocks: string[] = [];
  const notes: CallNotes = { make: (_entry, call) => call(), over: () => undefined };
  const calls = new EntryCalls(
    notes,
    () => LIMIT_MS,
    (entry) => deadlocks.push(entry),
  );
  const isAlive = async (): Promise<boolean> => {
    stall(2 * LIMIT_MS);
    await sleepMs(20);
    return true;
  };
  assert.equal(await calls.run("isAlive", LIMIT_MS, isAlive), true);
  assert.deepEqual(deadlocks, []);
});
