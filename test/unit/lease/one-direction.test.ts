import assert from "node:assert/strict";
import { test } from "node:test";
import { isLate } from "../../../src/consensus/lease/rules/late-renewals.ts";
import type { LeaseProgram, LeaseTick } from "../../../src/consensus/lease/rules/steps.ts";
import { Bench, PARAMETERS, terms } from "./support.ts";

const { leaseMs } = PARAMETERS;
const NODES = [1, 2, 3];
const GROUP_DELAY_MS = 5;

/** Three workers with the rule of the real channel: datagrams, and the group as well if they may not arrive. */
class Cluster {
  /** Which datagrams to node 3 are lost, by the number of messages that the sender has sent. */
  isLost: (turn: number) => boolean = () => false;
  byGroup = 0;
  /** The least that was left of the lease of node 3. */
  leftMs = leaseMs;
  readonly #nodes = NODES.map((node) => ({
    node,
    bench: new Bench(node),
    beatAtMs: 0,
    turn: 0,
    heardAtMs: new Map<number, number>(),
  }));
  #inProgress: { atMs: number; to: number; tick: LeaseTick; isDatagram: boolean }[] = [];
  readonly #armedAtMs: number[] = [];
  #untilMs = Number.POSITIVE_INFINITY;
  #nowMs = 10_000;

  constructor(owner: number) {
    for (const { node, bench } of this.#nodes) {
      bench.cells.set("terms 0", 1);
      if (node === owner) this.#run(node, bench.worker.changeOwned(["10.0.0.7"], 1));
      this.#run(node, bench.worker.changeTerms(terms()));
    }
  }

  pass(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      const nowMs = ++this.#nowMs;
      for (const { bench } of this.#nodes) {
        bench.nowMs = nowMs;
        bench.run(bench.ledger.alive());
      }
      const arrived = this.#inProgress.filter(({ atMs }) => atMs <= nowMs);
      this.#inProgress = this.#inProgress.filter(({ atMs }) => atMs > nowMs);
      for (const { to, tick, isDatagram } of arrived) {
        const { bench, heardAtMs } = this.#nodes[to - 1]!;
        if (isDatagram) heardAtMs.set(tick.from.node, nowMs);
        this.#run(to, bench.worker.tick(tick));
      }
      for (const one of this.#nodes) {
        if (one.bench.worker.nextBeatAtMs(one.beatAtMs, one.beatAtMs) > nowMs) continue;
        one.beatAtMs = nowMs;
        this.#run(one.node, one.bench.worker.timer());
      }
      this.leftMs = Math.min(this.leftMs, this.#untilMs - nowMs);
    }
  }

  #run(node: number, program: LeaseProgram): void {
    const nowMs = this.#nowMs;
    const sender = this.#nodes[node - 1]!;
    const others = NODES.filter((other) => other !== node);
    sender.bench.run(program, (step) => {
      if (step.do === "arm") sender.beatAtMs = nowMs;
      if (step.do === "arm" && node === 3) this.#armedAtMs[step.slot] = nowMs;
      if (step.do === "point" && node === 3) this.#untilMs = this.#armedAtMs[step.slot]! + leaseMs;
      if (step.do !== "sendTick") return;
      const { tick, care } = step;
      const isLost = this.isLost(++sender.turn);
      for (const to of others)
        if (to !== 3 || !isLost) this.#inProgress.push({ atMs: nowMs + 1, to, tick, isDatagram: true });
      const isQuiet = others.some((other) => nowMs - (sender.heardAtMs.get(other) ?? 0) > care.quietMs);
      if (!care.isUnanswered && !isQuiet) return;
      this.byGroup++;
      for (const to of others) this.#inProgress.push({ atMs: nowMs + GROUP_DELAY_MS, to, tick, isDatagram: false });
    });
  }
}

const LOSSES = [
  ["all datagrams", () => true],
  ["the datagrams of the second link", (turn: number) => turn % 5 !== 0],
] as const;

for (const [what, isLost] of LOSSES)
  for (const owner of [0, 1, 3])
    test(`a node that is heard but loses ${what} renews in time (owner of an address: ${owner || "none"})`, () => {
      const cluster = new Cluster(owner);
      cluster.pass(2 * leaseMs);
      cluster.byGroup = 0;
      cluster.pass(10 * leaseMs);
      assert.equal(cluster.byGroup, 0, "a healthy cluster does not need the group");

      cluster.isLost = isLost;
      cluster.pass(100 * leaseMs);
      assert.equal(isLate({ leftMs: cluster.leftMs, leaseMs }), false, `${cluster.leftMs} ms were left`);

      cluster.isLost = () => false;
      cluster.pass(20 * leaseMs);
      cluster.byGroup = 0;
      cluster.pass(10 * leaseMs);
      assert.equal(cluster.byGroup, 0, "datagrams are enough again");
    });
