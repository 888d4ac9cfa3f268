import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { LogCluster } from "./support.ts";

/** Which entries travel together, and which nodes learn at once that they are on a disk. */

let cluster: LogCluster;
let written: number;

beforeEach(() => {
  cluster = new LogCluster(3, null, true);
  cluster.members(1, 2, 3);
  cluster.settle();
  written = 0;
});

/** @returns how many entries have not taken effect afterwards */
function write(count: number, at = 1): number {
  for (let one = 0; one < count; one++)
    cluster.at(at).step({ kind: "request", durable: true, number: ++written, payload: `r${written}` });
  cluster.settle();
  return written - cluster.payloads(3).length;
}

test("a few writers never wait for others", () => {
  assert.deepEqual([write(11), write(1), write(3), write(1)], [0, 0, 0, 0]);
  assert.deepEqual(cluster.at(1).reminders, []);
});

test("after a round of many, the next one leaves when as many are back", () => {
  assert.deepEqual([write(20), write(1), write(18), write(1)], [0, 1, 19, 0]);
});

test("or when their time is over, and not that of an earlier round", () => {
  assert.deepEqual([write(20), write(20), write(1)], [0, 0, 1]);
  const [earlier, newest] = cluster.at(1).reminders;
  cluster.at(1).step(earlier!);
  assert.equal(write(0), 1);
  cluster.at(1).step(newest!);
  assert.deepEqual([write(0), write(1)], [0, 0]);
});

test("a report of a resource waits for no writer", () => {
  assert.deepEqual([write(20), write(1)], [0, 1]);
  cluster.at(1).step({ kind: "request", durable: false, number: 0, payload: "report" });
  assert.equal(write(0), 0);
});

test("the orderer and the node that asked wait for an acknowledgement", () => {
  write(1, 3);
  for (const node of cluster.nodes) assert.deepEqual(node.awaitedBy, [1, 3]);
});

test("rule 12: a node that learns of commits late, and of several at once, still finds that it differs", () => {
  cluster.at(3).hash = "different";
  cluster.losesDatagram = (_from, to, { kind }) => to === 3 && kind === "acknowledge";
  assert.deepEqual([write(2), write(2), write(2)], [2, 4, 6]);
  cluster.losesDatagram = () => false;
  write(2);
  assert.deepEqual(
    cluster.nodes.map(({ left }) => left),
    [[], [], ["diverged"]],
  );
});
