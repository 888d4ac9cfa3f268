import assert from "node:assert/strict";
import { test } from "node:test";
import { TakeoverWaitBook, waitSince } from "../../../src/consensus/lease/rules/takeover-waits.ts";
import type { TakeoverWait } from "../../../src/model/votes.ts";
import { Bench, PARAMETERS, install, member, members, terms, tick, weights } from "./support.ts";

const { takeoverWaitMs, permitWaitMs, freezeWaitMs, physicalFreezeWaitMs } = PARAMETERS;

function wait(node: number, leaseMs: number, permitMs: number, incarnation: number | null = 1): TakeoverWait {
  return { node, incarnation, leaseMs, permitMs, freezeMs: permitMs, physicalFreezeMs: permitMs };
}

test("hold_m[h] = max(0, lastEcho + H - now)", () => {
  assert.deepEqual(
    [
      waitSince(1_000, 397, 1_000),
      waitSince(1_000, 397, 1_300),
      waitSince(1_000, 397, 1_397),
      waitSince(1_000, 397, 9_000),
    ],
    [397, 97, 0, 0],
  );
});

test("never set = process start", () => {
  const bench = new Bench();
  bench.nowMs += 100;
  const frozen = { freezeMs: freezeWaitMs - 100, physicalFreezeMs: physicalFreezeWaitMs - 100 };
  assert.deepEqual(bench.run(bench.ledger.accept(install(6, [3, 2]))), [
    { ...wait(2, takeoverWaitMs - 100, permitWaitMs - 100, null), ...frozen },
    { ...wait(3, takeoverWaitMs - 100, permitWaitMs - 100, null), ...frozen },
  ]);
});

test("an echo begins the takeover wait again; ACCEPT sets excluded[h] first and reads lastEcho[h] after", () => {
  const bench = new Bench();
  bench.under(terms());
  bench.nowMs += 274;
  bench.run(bench.worker.tick(tick(2, 7)));
  bench.nowMs += 50;
  bench.steps.length = 0;
  const [two, three] = bench.run(bench.ledger.accept(install(6, [2, 3])));
  assert.deepEqual([two!.leaseMs, three!.leaseMs], [takeoverWaitMs - 50, takeoverWaitMs - 324]);
  assert.deepEqual(bench.steps, [
    "store excludedAt",
    "store excludedAt",
    "load lastEcho",
    "load lastEcho",
    "readClock",
  ]);
});

test("delivery of ACTIVE, and learning a WEIGHTS commit, set lastEcho = now for all members", () => {
  const bench = new Bench();
  bench.nowMs += 1_000;
  const view = { epoch: 5, members: members(1, 2), claim: null, weights: [weights(1, [1, 1, 1])], holds: [] };
  bench.run(bench.ledger.activeDelivered(view));
  bench.nowMs += 10;
  assert.deepEqual(
    bench.run(bench.ledger.accept(install(6, [2, 3]))).map((one) => one.leaseMs),
    [takeoverWaitMs - 10, 0],
    "3 was no member",
  );
  bench.nowMs += 1_000;
  bench.run(bench.ledger.weightsAppended(weights(2, [1, 1, 0])));
  assert.deepEqual(
    bench.run(bench.ledger.accept(install(7, [2]))).map((one) => one.leaseMs),
    [0],
    "appended is not committed",
  );
  bench.run(bench.ledger.weightsCommitted());
  assert.deepEqual(
    bench.run(bench.ledger.accept(install(8, [2]))).map((one) => one.leaseMs),
    [takeoverWaitMs],
  );
});

test("new terms: the cell before the message, for ACTIVE and for WEIGHTS appended; a commit is no new number", () => {
  const bench = new Bench();
  bench.run(
    bench.ledger.activeDelivered({
      epoch: 5,
      members: members(1, 2),
      claim: members(1, 2),
      weights: [weights(1, [1, 1])],
      holds: [],
    }),
  );
  bench.run(bench.ledger.weightsAppended(weights(2, [1, 0])));
  bench.run(bench.ledger.weightsCommitted());
  assert.deepEqual(
    bench.steps.filter((step) => /terms|post/.test(step)),
    ["store terms", "post", "store terms", "post", "post"],
  );
  assert.deepEqual(
    bench.posted.map((one) => [one.number, one.claim?.length, one.weights.map((each) => each.version)]),
    [
      [1, 2, [1]],
      [2, 2, [2, 1]],
      [2, 2, [2]],
    ],
  );
});

test("takers count from the delivery of ACTIVE on their own clock, and a later view does not shorten it", () => {
  const book = new TakeoverWaitBook();
  book.activeDelivered([wait(3, 300, 900)], 5_000);
  assert.deepEqual(book.of(3, 5_200), wait(3, 100, 700));
  book.activeDelivered([wait(3, 50, 0), wait(4, 10, 10)], 5_200);
  assert.deepEqual(book.remaining(5_200), [wait(3, 100, 700), wait(4, 10, 10)]);
  assert.equal(book.of(3, 5_900), null);
});

test("a takeover wait that runs is part of the next ACCEPT", () => {
  const bench = new Bench();
  bench.nowMs += 10_000;
  bench.run(
    bench.ledger.activeDelivered({
      epoch: 5,
      members: members(1, 2),
      claim: null,
      weights: [weights(1, [1, 1, 1])],
      holds: [wait(3, 300, 900)],
    }),
  );
  bench.nowMs += 100;
  assert.deepEqual(bench.run(bench.ledger.accept(install(6, [3]))), [wait(3, 200, 800, 1)]);
});

test("RELEASED cancels the takeover wait of that incarnation and of those before it, and of no other", () => {
  const table: readonly (readonly [known: number | null, released: number, isLeft: boolean])[] = [
    [4, 4, false],
    [4, 5, false],
    [4, 3, true],
    [null, 9, true],
  ];
  for (const [known, released, isLeft] of table) {
    const book = new TakeoverWaitBook();
    book.activeDelivered([wait(3, 300, 900, known)], 0);
    book.released(3, released);
    assert.equal(book.of(3, 1) !== null, isLeft, `${known} ${released}`);
  }
  const bench = new Bench();
  bench.run(
    bench.ledger.activeDelivered({
      epoch: 5,
      members: members(1, 2, 3),
      claim: null,
      weights: [weights(1, [1, 1, 1])],
      holds: [],
    }),
  );
  bench.ledger.released(3, member(3).incarnation);
  assert.deepEqual(
    bench.run(bench.ledger.accept(install(6, [2, 3]))).map((one) => one.leaseMs),
    [takeoverWaitMs, 0],
  );
});

test("an incarnation that serves is waited for, even when one with a higher number is known to have stopped", () => {
  const bench = new Bench();
  const deliver = (epoch: number, instance: number): void =>
    void bench.run(
      bench.ledger.activeDelivered({
        epoch,
        members: members(1, 2, 3).map((one) => (one.node === 3 ? { ...one, incarnation: instance } : one)),
        claim: null,
        weights: [weights(1, [1, 1, 1])],
        holds: [],
      }),
    );
  deliver(5, 900);
  bench.ledger.released(3, 900);
  deliver(6, 800);
  const [held] = bench.run(bench.ledger.accept(install(7, [3])));
  assert.deepEqual([held!.incarnation, held!.leaseMs], [800, takeoverWaitMs]);
});

test("a commit that is learned from an INSTALL is learned: hold in full", () => {
  const bench = new Bench();
  bench.run(
    bench.ledger.activeDelivered({
      epoch: 5,
      members: members(1, 2, 3),
      claim: null,
      weights: [weights(1, [1, 1, 1])],
      holds: [],
    }),
  );
  bench.nowMs += 1_000;
  assert.deepEqual(
    bench.run(bench.ledger.accept(install(6, [2], [weights(1, [1, 1, 1])]))).map((one) => one.leaseMs),
    [0],
  );
  assert.deepEqual(
    bench
      .run(bench.ledger.accept(install(7, [2], [weights(2, [1, 0, 0]), weights(1, [1, 1, 1])])))
      .map((one) => one.leaseMs),
    [0],
    "not known to be committed",
  );
  assert.deepEqual(
    bench.run(bench.ledger.accept(install(8, [2], [weights(2, [1, 0, 0])]))).map((one) => one.leaseMs),
    [takeoverWaitMs],
  );
  bench.nowMs += 1_000;
  assert.deepEqual(
    bench.run(bench.ledger.accept(install(9, [2], [weights(2, [1, 0, 0])]))).map((one) => one.leaseMs),
    [0],
    "only once",
  );
});

test("other weights in the base are new terms before the ACCEPT", () => {
  const bench = new Bench();
  bench.run(
    bench.ledger.activeDelivered({
      epoch: 5,
      members: members(1, 2, 3),
      claim: null,
      weights: [weights(1, [1, 1, 1])],
      holds: [],
    }),
  );
  bench.steps.length = 0;
  bench.run(bench.ledger.accept(install(6, [3], [weights(2, [1, 1, 0]), weights(1, [1, 1, 1])])));
  assert.deepEqual(bench.steps.slice(0, 3), ["store terms", "post", "store excludedAt"]);
  assert.deepEqual([bench.posted.at(-1)!.epoch, bench.posted.at(-1)!.weights[0]!.version], [5, 2]);
});
