import assert from "node:assert/strict";
import { test } from "node:test";
import { ClockDifference } from "../../../src/service/checks/clock-difference.ts";

const HOUR_MS = 3_600_000;

test("of three clocks the wrong one is found, whichever node is heard first", () => {
  const right = new ClockDifference();
  right.follow([2, 3]);
  for (let sample = 0; sample < 3; sample++) right.learn(3, HOUR_MS, 0);
  assert.equal(right.behindMs(), null, "only the wrong one has been heard");
  for (let sample = 0; sample < 3; sample++) right.learn(2, 0, 0);
  assert.equal(right.behindMs(), null);
  const wrong = new ClockDifference();
  wrong.follow([1, 2]);
  for (let sample = 0; sample < 3; sample++) for (const node of [1, 2]) wrong.learn(node, 0, HOUR_MS);
  assert.equal(wrong.behindMs(), -HOUR_MS);
});
