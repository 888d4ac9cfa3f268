import assert from "node:assert/strict";
import { test } from "node:test";
import type { FindingCode } from "../../../src/model/findings.ts";
import { differenceOf } from "../../../src/service/checks/clock-difference.ts";
import { PeerWatch } from "../../../src/service/checks/peer-watch.ts";

/** Ports that a firewall closes between nodes, and clocks that differ. */

const TICK_MS = 50;

interface Watched {
  readonly watch: PeerWatch;
  readonly wallMs: () => number;
  readonly heard: Set<number>;
}

/** Nodes 1 to n; what each sends arrives at the others unless `lost` drops it. */
class Peers {
  readonly #nodes = new Map<number, Watched>();
  nowMs = 0;
  members: readonly number[];
  lost = (_from: number, _to: number): boolean => false;

  constructor(offsetsMs: readonly number[]) {
    this.members = offsetsMs.map((_, place) => place + 1);
    for (const [place, offsetMs] of offsetsMs.entries()) {
      const self = place + 1;
      const heard = new Set(this.members);
      const watch = new PeerWatch({
        self,
        members: () => this.members.map((node) => ({ node, incarnation: 1 })),
        nameOf: (node) => `n${node}`,
        hears: (node) => heard.has(node),
        send: (datagram) => {
          for (const [to, other] of this.#nodes)
            if (!this.lost(self, to)) other.watch.greeted(self, datagram, this.nowMs, other.wallMs());
        },
        ports: { heartbeats: 3343, datagrams: 3344 },
      });
      this.#nodes.set(self, { watch, heard, wallMs: () => 1e12 + this.nowMs + offsetMs });
    }
  }

  node(id: number): Watched {
    return this.#nodes.get(id)!;
  }

  pass(ms: number, without: readonly number[] = []): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; this.nowMs += TICK_MS)
      for (const [id, { watch, wallMs }] of this.#nodes)
        if (!without.includes(id)) watch.reconcile({ nowMs: this.nowMs, wallMs: wallMs() });
  }

  found(): readonly (readonly FindingCode[])[] {
    return [...this.#nodes.values()].map(({ watch }) => watch.found(this.nowMs).map(({ code }) => code));
  }
}

test("a healthy cluster has no findings, from the first moment on", () => {
  const peers = new Peers([0, 1_500, -1_500]);
  for (let minute = 0; minute < 20; minute++) {
    peers.pass(5_000);
    assert.deepEqual(peers.found(), [[], [], []]);
  }
});

test("datagrams that never arrive are found by the node that misses them, once it has missed three", () => {
  const peers = new Peers([0, 0, 0]);
  peers.lost = (_from, to) => to === 2;
  peers.pass(12_000);
  assert.deepEqual(peers.found(), [[], [], []]);
  peers.pass(4_000);
  assert.deepEqual(peers.found(), [[], ["datagrams"], []]);
  peers.lost = () => false;
  peers.pass(5_000);
  assert.deepEqual(peers.found(), [[], [], []]);
});

test("the same of heartbeats", () => {
  const peers = new Peers([0, 0]);
  peers.node(1).heard.delete(2);
  peers.pass(40_000);
  assert.deepEqual(peers.found(), [["heartbeats"], []]);
});

test("a node that stood still has to listen first, and one that has just come is waited for", () => {
  const peers = new Peers([0, 0]);
  peers.pass(40_000);
  peers.pass(60_000, [1, 2]);
  peers.pass(1_000);
  assert.deepEqual(peers.found(), [[], []]);
  peers.members = [1];
  peers.pass(60_000);
  peers.members = [1, 2];
  peers.pass(1_000);
  assert.deepEqual(peers.found(), [[], []]);
});

test("of three clocks the wrong one is named by its own node, until it is right again", () => {
  const peers = new Peers([0, 40_000, 0]);
  peers.pass(40_000);
  assert.deepEqual(peers.found(), [[], ["clock"], []]);
  assert.match(peers.node(2).watch.found(peers.nowMs)[0]!.text, /n2 is 40 s ahead/);
});

test("of two clocks it is unknown which is wrong: one node reports for both", () => {
  const peers = new Peers([0, 40_000]);
  peers.pass(40_000);
  assert.deepEqual(peers.found(), [["clock"], []]);
});

test("a message that was late makes no clock wrong", () => {
  assert.equal(differenceOf([[-8_000, -30, -9_000]]), -30);
  assert.equal(differenceOf([[40_000], [0], [-20]]), 0);
  assert.equal(differenceOf([[40_000], [39_990]]), 39_990);
  assert.equal(differenceOf([]), null);
});

test("who falls silent in one moment is named in one moment", () => {
  const peers = new Peers([0, 0, 0]);
  peers.pass(5_000, [2]);
  peers.pass(60_000);
  peers.lost = (_from, to) => to === 3;
  for (let output = ""; output === "";) {
    peers.pass(TICK_MS);
    output = peers.node(3).watch.found(peers.nowMs)[0]?.text ?? "";
    if (output !== "") assert.match(output, /^Datagrams of n1, n2 do not reach n3/);
  }
});
