import assert from "node:assert/strict";
import { test } from "node:test";
import { hangSignal, HangTimer, monotonicMs, PollLimit, sleepMs, withinMs } from "../../../src/platform/clock.ts";
import { stall } from "../../support/stall.ts";

const LIMIT_MS = 600;

test("an answer that follows a stall is in time", async () => {
  const answer = Promise.withResolvers<string>();
  const result = withinMs(answer.promise, LIMIT_MS, "late");
  const limit = new PollLimit(LIMIT_MS);
  stall(2 * LIMIT_MS);
  assert.equal(limit.isOver, false);
  await sleepMs(20);
  answer.resolve("in time");
  assert.equal(await result, "in time");
});

test("a hang is found although the thread stalls again and again", async () => {
  const seen = { isHung: false };
  const timer = new HangTimer(() => (seen.isHung = true), LIMIT_MS);
  const limit = new PollLimit(LIMIT_MS);
  for (let stalls = 0; !limit.isOver || !seen.isHung; stalls++) {
    assert.ok(stalls < 20);
    stall(200);
    await sleepMs(0);
  }
  timer.stop();
});

test("a limit that is changed counts from the start", async () => {
  const sinceMs = monotonicMs();
  await new Promise<void>((resolve) => new HangTimer(resolve, 3_600_000).changeLimit(LIMIT_MS));
  assert.ok(monotonicMs() - sinceMs >= LIMIT_MS - 20);
});

test("a signal is not aborted by a stall, but by a hang", async () => {
  const signal = hangSignal(LIMIT_MS, "the disk");
  stall(2 * LIMIT_MS);
  await sleepMs(20);
  assert.equal(signal.aborted, false);
  await sleepMs(60_000, signal);
  assert.equal((signal.reason as Error).name, "TimeoutError");
  assert.match((signal.reason as Error).message, /^the disk did not answer within [\d.]+ s$/);
});
