import assert from "node:assert/strict";
import { test } from "node:test";
import { Chore } from "../../../src/platform/chores.ts";

const holdMs = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test("a chore that is due is done when the thread is awake anyway; never early, and not after it was stopped", () => {
  const done: string[] = [];
  const chores = [
    new Chore(5, () => done.push("due")),
    new Chore(3_600_000, () => done.push("early")),
    new Chore(5, () => done.push("stopped")),
  ];
  chores[2]!.stop();
  holdMs(10);
  Chore.runDue();
  for (const chore of chores) chore.stop();
  assert.deepEqual(done, ["due"]);
});

test("where nothing else wakes the thread, it is done all the same, again and again", { timeout: 60_000 }, async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  let count = 0;
  const chore = new Chore(5, () => ++count === 3 && resolve());
  await promise;
  chore.stop();
});
