import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogStatus } from "../../../src/consensus/log/types.ts";
import { SilenceWatch } from "../../../src/service/events/silence-watch.ts";

const member = (node: number): { node: number; incarnation: number } => ({ node, incarnation: 1 });
const active = (orderer: number, ...nodes: number[]): LogStatus => ({
  phase: "active",
  epoch: 1,
  members: nodes.map(member),
  learners: [],
  orderer,
});
const forming: LogStatus = { phase: "forming", reason: "" };

test("the leader of the new view knows for how long a lost node had been silent, and no other node reports it", () => {
  let nowMs = 0;
  const watches = [1, 2].map(
    (self) =>
      new SilenceWatch(
        self,
        () => nowMs,
        () => 1_000_000 + nowMs,
      ),
  );
  const reported = (status: LogStatus, leaving: readonly number[] = []): unknown[] =>
    watches.map((watch) => watch.onStatus(status, (node) => leaving.includes(node)));
  const heard = (node: number): void => watches.forEach((watch) => watch.heard(member(node)));
  assert.deepEqual(reported(active(1, 1, 2, 3)), [[], []]);
  heard(3);
  nowMs = 1_100;
  reported(forming);
  // What comes while the view is forming proves nothing about the time before.
  heard(3);
  nowMs = 1_500;
  reported(forming);
  assert.deepEqual(reported(active(2, 1, 2)), [[], [{ node: 3, atMs: 1_001_100, silentMs: 1_100 }]]);
  reported(forming);
  reported(active(1, 1, 2, 3));
  heard(3);
  reported(forming);
  assert.deepEqual(reported(active(1, 1, 2), [3]), [[], []], "it had said that it stops");
});
