import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { StorageVerdict } from "../../../src/model/storage/outage.ts";
import { HealthPolls } from "../../../src/monitor/runtime/health-polls.ts";
import { WriteCheck } from "../../../src/resources/write-check.ts";

/** @returns a function that lets seconds pass */
function mockClock(t: TestContext): (seconds: number) => Promise<void> {
  let ms = 0;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(process, "hrtime", () => [0, ms * 1e6]);
  return async (seconds) => {
    for (const untilMs = ms + 1_000 * seconds; ms < untilMs; await nextTurn()) {
      ms += 50;
      t.mock.timers.tick(50);
    }
  };
}

test("a write that hangs is reported, is not repeated, and fails unless the cluster waits for it", async (t) => {
  const pass = mockClock(t);
  const statuses: unknown[] = [];
  const context = {
    storageVerdict: null as StorageVerdict | null,
    setStatus: (status: unknown) => void statuses.push(status),
    warn: () => undefined,
    log: () => undefined,
    signal: new AbortController().signal,
  };
  const [check, answer] = [new WriteCheck(context), Promise.withResolvers<null>()];
  const write = t.mock.fn(() => answer.promise);
  const outcomes: unknown[] = [];
  for (context.storageVerdict of ["wait", "wait", null, "leave"] as const) {
    const [outcome] = await Promise.all([check.run(write), pass(27)]);
    outcomes.push(typeof outcome === "string" ? outcome : { isFinal: outcome.isFinal });
  }
  assert.deepEqual(outcomes, ["waits", "waits", { isFinal: false }, { isFinal: true }]);
  answer.resolve(null);
  await nextTurn();
  assert.deepEqual([write.mock.callCount(), statuses], [1, [{ storageStalled: true }, { storageStalled: false }]]);
});

test("failed checks do not count while the storage is awaited, and count from one afterwards", async (t) => {
  const pass = mockClock(t);
  const counts: number[] = [];
  let isExcused = false;
  const polls = new HealthPolls({
    looksAlive: async () => false,
    isAlive: async () => false,
    intervals: () => ({ looksAliveMs: 1_000, isAliveMs: 1_000 }),
    isExcused: () => isExcused,
    onFailed: (_failure, count) => void counts.push(count),
    onRecovered: () => assert.fail("no check has passed"),
  });
  polls.start();
  for (isExcused of [false, true, false]) await pass(2);
  polls.stop();
  assert.deepEqual(counts, [1, 2, 1, 2]);
});
