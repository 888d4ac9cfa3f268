import assert from "node:assert/strict";
import { test } from "node:test";
import { NEW_PRIMARY, stepPrimary } from "../../../src/drivers/postgresql/rules/primary.ts";
import type { PrimaryMemory, PrimarySituation } from "../../../src/drivers/postgresql/rules/primary.ts";
import { UNKNOWN_REPLICAS } from "../../../src/model/replicas/ledger.ts";

test("a primary resigns when a sender that hangs keeps commits waiting between two settings", () => {
  const listed = ["d:1", "c:1", "b:1"];
  let memory: PrimaryMemory = { ...NEW_PRIMARY, phase: "open", generation: 2, setting: listed, verified: listed };
  // The log has dropped d, whose sender keeps its priority.
  const at = (nowMs: number): PrimarySituation => ({
    nowMs,
    own: "a:1",
    start: 1,
    nextTimeline: 0,
    ledger: { ...UNKNOWN_REPLICAS, generation: 2, start: 1, node: "a", complete: ["a:1", "b:1", "c:1"] },
    members: ["a", "b", "c", "d"].map((node) => ({ node, isSynchronous: true, isUp: true })),
    isLeaving: false,
    minimumCopies: 1,
    timeoutMs: 2_000,
    server: {
      flushed: 9,
      senders: listed.map((copy, index) => ({ copy, priority: index + 1, flushed: 9, isStreaming: true })),
    },
  });
  const actions = [0, 1_000, 9_000, 11_000].map((nowMs) => {
    const [next, action] = stepPrimary(memory, at(nowMs));
    memory = next;
    return action.kind;
  });
  assert.deepEqual(actions, ["configure", "wait", "wait", "resign"]);
});
