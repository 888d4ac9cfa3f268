import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Heartbeat } from "../../../../src/consensus/engine/corosync/heartbeat.ts";
import { UdpPort } from "../../../../src/platform/udp.ts";
import { until } from "../../../endtoend/support/until.ts";

const KEY = randomBytes(32);
const NODES = [1, 2].map((id) => ({ id, name: `n${id}`, addresses: [`192.0.2.${id}`] }));
const STRANGER = "192.0.2.99";

/** Real heartbeats on a network in memory. It records every message. */
function network(context: TestContext) {
  const ports = new Map<string, UdpPort>();
  const sent: { readonly from: string; readonly to: string; readonly message: Buffer }[] = [];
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
    setImmediate(deliver, from, to, message);
  });
  const start = (self: number) => {
    const address = (starting = `192.0.2.${self}`);
    const ignore = (): void => undefined;
    const heartbeat = new Heartbeat({
      self,
      machine: "",
      key: KEY,
      port: 0,
      nodes: () => NODES,
      nodeList: () => "",
      onNodeList: ignore,
      votes: () => ({ version: 0, votes: [] }),
      hasView: () => true,
      runsRoles: () => false,
      nowMs: () => performance.now() + skippedMs,
      onAside: ignore,
      onNotice: ignore,
      onUnknown: ignore,
    });
    heartbeat.start();
    const stop = (): void => {
      heartbeat.stop();
      ports.delete(address);
    };
    context.after(stop);
    return { hears: (node: number) => heartbeat.hears(node), probe: heartbeat.probe.bind(heartbeat), stop };
  };
  return { start, sent, deliver, skip: (ms: number) => (skippedMs += ms) };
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
