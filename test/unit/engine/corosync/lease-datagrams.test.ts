import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import type { Socket } from "node:dgram";
import { once } from "node:events";
import { afterEach, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { DatagramCipher } from "../../../../src/consensus/engine/corosync/datagram-cipher.ts";
import { LeaseDatagrams } from "../../../../src/consensus/engine/corosync/lease-datagrams.ts";
import type { Member } from "../../../../src/model/identifiers.ts";

const KEY = Buffer.alloc(32, 7);
const ONE: Member = { node: 1, incarnation: 1_000 };
const TWO: Member = { node: 2, incarnation: 2_000 };
const TICK = Buffer.from("tick");
/** A datagram on one machine; what does not arrive fails the test and does not hold it up. */
const LIMIT_MS = 10_000;
const CALM = { isUnanswered: false, quietMs: 60_000 };

let peer: Socket;
let port: number;
let heard: string[];
let datagrams: LeaseDatagrams;

/** Two nodes cannot have one port of one machine: the other one is a socket of another port, which only sends. */
beforeEach(async () => {
  const probe = createSocket("udp4");
  probe.bind(0);
  await once(probe, "listening");
  ({ port } = probe.address());
  probe.close();
  peer = createSocket("udp4");
  heard = [];
  datagrams = new LeaseDatagrams(
    { clusterId: "c", self: ONE, keys: [KEY], port, addresses: [[2, ["127.0.0.1"]]] },
    (bytes) => heard.push(Buffer.from(bytes).toString()),
  );
  datagrams.follow([ONE, TWO]);
});

afterEach(() => {
  datagrams.close();
  peer.close();
});

async function send(cluster: string, text: string): Promise<void> {
  const cipher = new DatagramCipher(cluster, TWO, KEY);
  const until = performance.now() + LIMIT_MS;
  // The port may not be bound yet.
  while (!heard.includes(text) && performance.now() < until) {
    peer.send(cipher.seal(Buffer.from(text)), port, "127.0.0.1");
    await sleep(10);
    if (cluster === "c") return;
  }
}

test("the group carries ticks as well until every member has sent one past it", async () => {
  assert.equal(datagrams.send(TICK, CALM), false, "nothing of it has come");
  await send("lease c", "here");
  assert.equal(heard[0], "here");
  assert.equal(datagrams.send(TICK, CALM), true);
  assert.equal(datagrams.send(TICK, { ...CALM, isUnanswered: true }), false, "the last ones got no answer");
  await sleep(20);
  assert.equal(datagrams.send(TICK, { ...CALM, quietMs: 1 }), false, "it is quiet");
});

test("a member that is new in the view has to be heard first", async () => {
  await send("lease c", "here");
  datagrams.follow([ONE, TWO, { node: 3, incarnation: 3_000 }]);
  assert.equal(datagrams.send(TICK, CALM), false);
  datagrams.follow([ONE, TWO]);
  assert.equal(datagrams.send(TICK, CALM), true);
});

test("what the engine sends is no tick, although it has the same key", async () => {
  await send("lease c", "here");
  await send("c", "an update");
  await sleep(50);
  assert.deepEqual([...new Set(heard)], ["here"]);
});

test("a member that has left the view is still heard, so that it can be answered", async () => {
  datagrams.follow([ONE]);
  datagrams.follow([ONE]);
  await send("lease c", "still here");
  assert.equal(heard[0], "still here");
});
