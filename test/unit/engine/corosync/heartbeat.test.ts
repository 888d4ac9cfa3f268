import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Heartbeat } from "../../../../src/consensus/engine/corosync/heartbeat.ts";
import { UdpPort } from "../../../../src/platform/udp.ts";
import { until } from "../../../endtoend/support/until.ts";

const KEY = randomBytes(32);
const STRANGER = "192.0.2.99";

/** Real heartbeats on a network in memory. It records every message. Node 1 runs the roles. */
function network(context: TestContext, ids = [1, 2]) {
  const nodes = ids.map((id) => ({ id, name: `n${id}`, addresses: [`192.0.2.${id}`] }));
  const dropped = new Set<string>();
  const withdrawals: string[] = [];
  const ports = new Map<string, UdpPort>();
  const sent: { readonly from: string; readonly to: string; readonly message: Buffer }[] = [];
  const peers = { has: true };
  let starting = "";
  let skippedMs = 0;
  const deliver = (from: string, to: string, message: Buffer): void =>
    void ports.get(to)?.socket.emit("message", message, { address: from });
  context.mock.method(UdpPort.prototype, "bind", function (this: UdpPort) {
    if (!ports.has(starting)) ports.set(starting, this);
  });
  context.mock.method(UdpPort.prototype, "send", function (this: UdpPort, message: Buffer, to: string) {
    const [from] = [...ports].find(([, port]) => port === this)!;
    sent.push({ from, to, message });
    if (!dropped.has(`${from} ${to}`)) setImmediate(deliver, from, to, message);
  });
  const start = (self: number) => {
    const address = (starting = `192.0.2.${self}`);
    const ignore = (): void => undefined;
    const heartbeat = new Heartbeat({
      self,
      machine: "",
      key: KEY,
      port: 0,
      nodes: () => nodes,
      nodeList: () => "",
      onNodeList: ignore,
      votes: () => ({ version: 0, votes: [] }),
      hasView: () => true,
      hasPeers: () => peers.has,
      runsRoles: () => self === 1,
      nowMs: () => performance.now() + skippedMs,
      tokenMs: () => 1_000,
      onAside: (reason) => withdrawals.push(`${self}: ${reason}`),
      onNotice: ignore,
      onUnknown: ignore,
    });
    heartbeat.start();
    const stop = (): void => {
      heartbeat.stop();
      ports.delete(address);
    };
    context.after(stop);
    return {
      hears: heartbeat.hears.bind(heartbeat),
      probe: heartbeat.probe.bind(heartbeat),
      onMembership: heartbeat.onMembership.bind(heartbeat),
      stop,
    };
  };
  const drop = (from: number, to: number): void => void dropped.add(`192.0.2.${from} 192.0.2.${to}`);
  return { start, sent, deliver, drop, withdrawals, peers, skip: (ms: number) => (skippedMs += ms) };
}

for (const isRestarted of [false, true])
  test(`recorded heartbeats of a stopped node are refused${isRestarted ? " after a restart" : ""}`, async (context) => {
    const { start, sent, deliver, skip } = network(context);
    let one = start(1);
    const two = start(2);
    await until("they hear each other", () => one.hears(2) && two.hears(1) && sent.length > 10);
    two.stop();
    await sleep(10);
    const recorded = sent.filter(({ from }) => from === "192.0.2.2");
    if (isRestarted) {
      one.stop();
      one = start(1);
    }
    skip(60_000);
    const beats = (): number => sent.filter(({ from, to }) => from === "192.0.2.1" && to === "192.0.2.2").length;
    const twoBeats = (before = beats()): Promise<unknown> => until("two more heartbeats", () => beats() >= before + 2);
    await twoBeats();

    for (const { message } of recorded) deliver(STRANGER, "192.0.2.1", message);
    assert.equal(one.hears(2), false);
    const answers = sent.filter(({ to }) => to === STRANGER).length;
    await twoBeats();
    assert.equal(sent.filter(({ to }) => to === STRANGER).length, answers, "heartbeats are sent to the stranger");

    start(2);
    await until("the real node is heard again", () => one.hears(2));
  });

test("a probe fills a packet, and a recorded answer does not count for the next one", async (context) => {
  const { start, sent, deliver } = network(context);
  const [one, two] = [start(1), start(2)];
  let answers = 0;
  one.probe("192.0.2.2", 1_500, () => answers++);
  assert.equal(sent.at(-1)!.message.length, 1_472);
  await until("it is answered", () => answers === 1);
  two.stop();
  one.probe("192.0.2.2", 1_500, () => answers++);
  for (const { from, to, message } of sent.filter((it) => it.from === "192.0.2.2")) deliver(from, to, message);
  assert.equal(answers, 1);
});

/** Nodes that hear each other, and are no longer new. */
async function settled(context: TestContext, ids: number[]) {
  const rig = network(context, ids);
  const all = ids.map(rig.start);
  rig.skip(10_000);
  const before = rig.sent.length;
  const isWhole = (): boolean => all.every((one, index) => ids.every((id) => id === ids[index] || one.hears(id, 500)));
  await until("they hear each other", () => isWhole() && rig.sent.length > before + 8 * ids.length ** 2);
  return { ...rig, all };
}

test("a node with roles withdraws when it hears others, but none hears it", async (context) => {
  const { drop, withdrawals } = await settled(context, [1, 2]);
  drop(1, 2);
  await until("one withdraws", () => withdrawals.length > 0);
  assert.deepEqual(withdrawals, ["1: this node withdraws: it hears other nodes, but none hears it"]);
});

test("it does not withdraw again if corosync admits it, because only heartbeats are dropped", async (context) => {
  const { drop, sent, skip, withdrawals, peers } = await settled(context, [1, 2]);
  drop(1, 2);
  await until("it withdraws", () => withdrawals.length > 0);
  peers.has = false;
  await until("it returns", () => (skip(100), withdrawals.length > 1));
  peers.has = true;
  const before = sent.length;
  await until("three seconds of heartbeats", () => sent.length > before + 24);
  assert.deepEqual(withdrawals.slice(1), ["1: null"]);
});

test("an idle node withdraws at once if corosync keeps it in place of the node with the roles", async (context) => {
  const { all, drop, withdrawals } = await settled(context, [1, 2, 3]);
  drop(1, 3);
  await until("node 1 is silent at node 3", () => !all[2]!.hears(1, 800));
  for (const one of all.slice(1)) one.onMembership([2, 3]);
  assert.equal(withdrawals.length, 1);
  assert.match(withdrawals[0]!, /^3: this node withdraws: it and node 1 cannot reach each other/);
});

test("no node withdraws for a membership without a node that has died", async (context) => {
  const { all, withdrawals } = await settled(context, [1, 2, 3]);
  all[0]!.stop();
  await until("node 1 is silent at node 3", () => !all[2]!.hears(1, 800));
  for (const one of all.slice(1)) one.onMembership([2, 3]);
  assert.deepEqual(withdrawals, []);
});
