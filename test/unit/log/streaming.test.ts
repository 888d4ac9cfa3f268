import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { STREAM_ROUNDS } from "../../../src/consensus/log/streaming.ts";
import { LogCluster } from "./support.ts";

/** Which node gets a stream of updates at once, and that no node is forgotten. */

let cluster: LogCluster;
let written: number;

/** Node 2 is the quick one, and a stream has begun. No node lacks anything. */
beforeEach(() => {
  cluster = new LogCluster(3, null, true);
  cluster.members(1, 2, 3);
  cluster.settle();
  written = 0;
  for (let round = 0; round < STREAM_ROUNDS - 1; round++) assert.deepEqual(write(), [0, 0, 0]);
});

/** @returns how many entries have not taken effect at each node */
function lacking(): number[] {
  cluster.settle();
  return cluster.nodes.map(({ self }) => written - cluster.payloads(self.node).length);
}

function write({ at = 1, number = written + 1, afterMs = 0 } = {}): number[] {
  for (const node of cluster.nodes) node.nowMs += afterMs;
  cluster.at(at).step({ kind: "request", durable: true, number, payload: `r${++written}` });
  return lacking();
}

function remind(): number[] {
  for (const input of cluster.at(1).reminders.splice(0)) cluster.at(1).step(input);
  return lacking();
}

test("in a stream, the member that the quorum does not need gets many rounds together", () => {
  assert.deepEqual(write(), [0, 0, 1]);
  assert.deepEqual(write({ afterMs: 10 }), [0, 0, 2]);
  assert.deepEqual(write({ afterMs: 10 }), [0, 0, 1], "with the first round of the next period");
  assert.deepEqual(remind(), [0, 0, 0], "or when the stream has ended");
});

test("a command after a pause goes to all members, after the messages that were pending", () => {
  assert.deepEqual(write(), [0, 0, 1]);
  assert.deepEqual(write({ afterMs: 20 }), [0, 0, 0]);
});

test("so does a command that the spared node was asked for", () => {
  assert.deepEqual(write(), [0, 0, 1]);
  assert.deepEqual(write({ at: 3, number: 1 }), [0, 0, 0]);
});

test("and a report of a resource", () => {
  assert.deepEqual(write(), [0, 0, 1]);
  cluster.at(1).step({ kind: "request", durable: false, number: 0, payload: "report" });
  assert.deepEqual(lacking(), [0, 0, 0]);
});

test("a consistent read at the spared node waits for no timer", () => {
  assert.deepEqual(write(), [0, 0, 1]);
  cluster.at(3).step({ kind: "read", id: 7 });
  assert.deepEqual([lacking(), cluster.at(3).readsReady], [[0, 0, 0], [7]]);
});

test("nothing is committed on one disk; a quick member that stalls is replaced", () => {
  cluster.losesDatagram = (from, to) => from === 2 || to === 2;
  assert.deepEqual(write(), [1, 1, 1]);
  assert.deepEqual(remind(), [0, 1, 0]);
  assert.deepEqual(write(), [0, 2, 0]);
});

test("members that get no acknowledgements are sent the commit position", () => {
  cluster.losesDatagram = (_from, to, { kind }) => to !== 1 && kind === "acknowledge";
  assert.deepEqual(write(), [0, 1, 1]);
  assert.deepEqual(write({ afterMs: 10 }), [0, 2, 2]);
  assert.deepEqual(write({ afterMs: 10 }), [0, 1, 1]);
});

test("when the orderer is lost, the spared member gets what it lacks from the other", () => {
  assert.deepEqual(write(), [0, 0, 1]);
  cluster.cut = new Set([1]);
  cluster.passesDatagrams = false;
  cluster.members(2, 3);
  cluster.settle();
  assert.deepEqual([cluster.view(3), cluster.at(3).log.committed], [[2, 3], written]);
});
