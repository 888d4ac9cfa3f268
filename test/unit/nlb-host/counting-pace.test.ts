import assert from "node:assert/strict";
import { test } from "node:test";
import { CountingPace } from "../../../src/nlb/host/counting-pace.ts";

const STEADY = { isDraining: false, map: "a" };

/** The seconds at which counts begin, if each takes so long and the pace is asked every two seconds. */
function counts(tookMs: number, seconds: number, situationAt = (_second: number) => STEADY, isAsked = false): number[] {
  const pace = new CountingPace();
  const begun: number[] = [];
  for (let second = 0; second < seconds; second += 2) {
    if (!pace.isDue(situationAt(second), isAsked, second * 1_000)) continue;
    pace.counted(situationAt(second), second * 1_000, second * 1_000 + tookMs);
    begun.push(second);
  }
  return begun;
}

test("counts that nothing waits for take a thousandth of the time, and pause for a minute at most", () => {
  assert.deepEqual(counts(19, 60), [0, 2, 4, 24, 44]);
  assert.deepEqual(counts(150, 130), [0, 2, 4, 66, 128]);
});

test("a new map is followed by three counts", () => {
  assert.deepEqual(
    counts(100, 40, (second) => ({ ...STEADY, map: second < 20 ? "a" : "b" })),
    [0, 2, 4, 20, 22, 24],
  );
});

test("a host that drains keeps counting", () => {
  assert.deepEqual(
    counts(100, 30, (second) => ({ ...STEADY, isDraining: second >= 20 })),
    [0, 2, 4, 20, 22, 24, 26, 28],
  );
});

test("for a client that keeps asking, counting takes a tenth of the time at most", () => {
  assert.deepEqual(
    counts(500, 26, () => STEADY, true),
    [0, 6, 12, 18, 24],
  );
});
