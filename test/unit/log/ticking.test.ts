import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import { LogCluster } from "./support.ts";

/** In the cluster of the test, 100 ms are a period. */
const PERIOD_MS = 100;

describe("ticks go past the group", () => {
  let cluster: LogCluster;

  beforeEach(() => {
    cluster = new LogCluster(3, null, true);
    cluster.members(1, 2, 3);
    cluster.settle();
    cluster.pass(2_000);
  });

  /** How many ticks each node gave to the group meanwhile. */
  function byGroup(ms: number): number[] {
    const counts = cluster.nodes.map(() => 0);
    cluster.nodes.forEach((node, place) => {
      const take = node.take.bind(node);
      node.take = () => {
        const sent = take();
        counts[place]! += sent.filter(({ kind }) => kind === "tick").length;
        return sent;
      };
    });
    cluster.pass(ms);
    for (const node of cluster.nodes) Reflect.deleteProperty(node, "take");
    return counts;
  }

  function isWhole(): boolean {
    return cluster.nodes.every((node) => node.left.length === 0 && cluster.view(node.self.node).length === 3);
  }

  test("while all is healthy the group carries one in ten seconds, which names what it has carried", () => {
    const [orderer, ...others] = byGroup(20_000);
    assert.ok(orderer! >= 1 && orderer! <= 3, `${orderer}`);
    assert.deepEqual(others, [0, 0]);
    assert.ok(isWhole());
  });

  test("after an entry of the group, the orderer's ticks follow it there", () => {
    cluster.at(2).step({ kind: "request", durable: false, number: 0, payload: "v" });
    cluster.settle();
    const [orderer, ...others] = byGroup(900);
    assert.ok(orderer! >= 8, `${orderer}`);
    assert.deepEqual(others, [0, 0]);
  });

  test("when datagrams stop, the group carries all of them at once, and no node counts as lost", () => {
    cluster.passesDatagrams = false;
    const counts = byGroup(3_000);
    for (const count of counts) assert.ok(count >= 3_000 / PERIOD_MS - 3, counts.join());
    assert.ok(isWhole());
    cluster.passesDatagrams = true;
    cluster.pass(12_000);
    assert.deepEqual(byGroup(3_000).slice(1), [0, 0], "and datagrams again when they arrive");
  });

  test("one that hears the others and is not heard is not missed either", () => {
    cluster.losesDatagram = (from) => from === 3;
    cluster.pass(5_000);
    assert.ok(isWhole());
  });

  test("an earlier release ignores such ticks and sends none: the group carries them for its sake", () => {
    cluster.losesDatagram = (from, to, { kind }) => kind === "tick" && (from === 2 || to === 2);
    const [one, , three] = byGroup(3_000);
    assert.ok(one! >= 25 && three! >= 25, `${one}, ${three}`);
    assert.ok(isWhole());
  });

  test("a recorded tick is no sign of life: who is silent is missed in time", () => {
    const recorded = cluster.at(3).datagrams;
    cluster.at(3).nowMs += PERIOD_MS;
    cluster.at(3).step({ kind: "tick" });
    const message = recorded.find(({ kind }) => kind === "tick")!;
    assert.notEqual(message, undefined);
    cluster.settle();
    const [one, two] = [cluster.at(1), cluster.at(2)];
    for (let passed = 0; passed < 2_500 && cluster.phase(1) === "active" && cluster.view(1).length === 3; passed += 100)
      for (const node of [one, two]) {
        node.nowMs += 100;
        node.step({ kind: "tick" });
        node.step({ kind: "datagram", from: cluster.at(3).self, message });
        const others = [one, two].filter((other) => other !== node);
        for (const datagram of node.datagrams.splice(0))
          for (const other of others) other.step({ kind: "datagram", from: node.self, message: datagram });
        for (const sent of node.take())
          for (const other of [one, two]) other.step({ kind: "message", from: node.self, message: sent });
      }
    assert.notDeepEqual([cluster.phase(1), cluster.view(1)], ["active", [1, 2, 3]]);
  });
});
