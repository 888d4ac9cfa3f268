import assert from "node:assert/strict";
import { test } from "node:test";
import { stallOf } from "../../../src/consensus/lease/thread/stalls.ts";
import { StallEvents } from "../../../src/service/events/stall-events.ts";

function bench() {
  const at = { monotonic: 0, wall: 0, boot: 0 };
  const texts: string[] = [];
  const clocks = { monotonic: () => at.monotonic, wall: () => at.wall, boot: () => at.boot };
  const events = new StallEvents(
    () => "n1",
    (_name, text) => texts.push(text.split(". ")[0]!),
    clocks,
  );
  const pass = (ms: number, names: readonly (keyof typeof at)[]): void => {
    for (const name of names) at[name] += ms;
    events.tick();
  };
  return { events, texts, pass };
}

test("the first stall is reported at once, and those of the next minute together", () => {
  const { events, texts, pass } = bench();
  for (const lengthMs of [4_100, 1_500, 2_000]) events.stalled(lengthMs);
  pass(59_000, ["monotonic", "wall", "boot"]);
  assert.deepEqual(texts, ["n1 was stalled for 4.1 s"]);
  pass(1_000, ["monotonic", "wall", "boot"]);
  assert.deepEqual(texts.slice(1), ["n1 was stalled 2 times, for up to 2.0 s"]);
});

test("a much longer stall is reported at once", () => {
  const { events, texts } = bench();
  for (const lengthMs of [1_100, 16_600]) events.stalled(lengthMs);
  assert.deepEqual(texts, ["n1 was stalled for 1.1 s", "n1 was stalled for 16.6 s"]);
});

test("a suspended machine is a stall, and a clock that is set is not", () => {
  const { texts, pass } = bench();
  pass(30_000, ["wall"]);
  pass(9_000, ["wall", "boot"]);
  assert.deepEqual(texts, ["n1 was stalled for 9.0 s"]);
});

test("only time in which neither thread ran is a stall", () => {
  const gap = { fromMs: 1_000, untilMs: 5_000 };
  assert.equal(stallOf(gap, { fromMs: 900, untilMs: 9_000 }), 4_000);
  assert.deepEqual([stallOf(gap, null), stallOf(gap, { fromMs: 4_500, untilMs: 9_000 })], [null, null]);
});
