import assert from "node:assert/strict";
import { test } from "node:test";
import { WitnessClaim } from "../../../src/consensus/node/witness-claim.ts";
import type { ClaimRequest } from "../../../src/core/quorum/claims.ts";
import type { ClaimOutcome, Witness, WitnessAnswer } from "../../../src/core/quorum/witness.ts";

/** How long a claim may take (Windows: witnesses, QuorumArbitrationTimeMax). */

function asking() {
  const reads: ((answer: WitnessAnswer) => void)[] = [];
  const witness = { read: (done: (answer: WitnessAnswer) => void) => void reads.push(done) } as unknown as Witness;
  const outcomes: ClaimOutcome[] = [];
  const claim = new WitnessClaim();
  const ask = (nowMs: number): void =>
    claim.ask(witness, { voters: [], epoch: 9, lineage: 0 } as unknown as ClaimRequest, nowMs, 3_000, (outcome) =>
      outcomes.push(outcome),
    );
  return { claim, ask, reads, outcomes };
}

test(
  "a witness that does not answer within QuorumArbitrationTimeMax does not help, and its late answer counts for " +
    "nothing",
  () => {
    const { claim, ask, reads, outcomes } = asking();
    ask(1_000);
    claim.tick(3_999, false);
    assert.equal(outcomes.length, 0);
    claim.tick(4_000, false);
    assert.deepEqual(outcomes, [{ kind: "failed", reason: "it did not answer within 3 s" }]);
    reads[0]?.({ kind: "unreachable", reason: "no route" });
    claim.tick(9_000, false);
    assert.equal(outcomes.length, 1);
  },
);

test("an answer in time is passed on once", () => {
  const { claim, ask, reads, outcomes } = asking();
  ask(1_000);
  reads[0]?.({ kind: "unreachable", reason: "no route" });
  claim.tick(9_000, false);
  assert.equal(outcomes.length, 1);
  assert.match(JSON.stringify(outcomes[0]), /no route/);
});

test("a later question takes the place of an earlier one", () => {
  const { claim, ask, reads, outcomes } = asking();
  ask(1_000);
  ask(3_000);
  reads[0]?.({ kind: "unreachable", reason: "no route" });
  claim.tick(4_500, false);
  assert.equal(outcomes.length, 0);
  claim.tick(6_000, false);
  assert.equal(outcomes.length, 1);
});

test("a head start counts once between two views, and a view cancels the claim that waits", () => {
  const claim = new WitnessClaim();
  const begun: number[] = [];
  const ask = (nowMs: number): void =>
    claim.inTurn(
      nowMs,
      () => 500,
      () => begun.push(nowMs),
    );
  ask(0);
  ask(100);
  claim.tick(499, false);
  assert.deepEqual([begun.length, claim.dueAtMs], [0, 500]);
  claim.tick(500, false);
  ask(600);
  claim.tick(700, true);
  ask(800);
  claim.tick(900, true);
  claim.tick(2_000, false);
  assert.deepEqual(begun, [100, 600]);
});

test("a witness that answers too late gets more time for the next claim, until there is a view", () => {
  const { claim, ask, reads, outcomes } = asking();
  const OUTDATED = { kind: "records", records: [{ position: 0, epoch: 99, lineage: 0, voters: [] }] } as never;
  /** @returns the outcome of a claim that the witness answers after this long */
  const attempt = (atMs: number, durationMs: number): string => {
    ask(atMs);
    claim.tick(atMs + durationMs, false);
    reads.at(-1)!(OUTDATED);
    return outcomes.at(-1)!.kind;
  };
  assert.deepEqual(
    [attempt(0, 5_000), attempt(10_000, 5_000), attempt(20_000, 11_000)],
    ["failed", "outdated", "failed"],
  );
  claim.tick(40_000, true);
  assert.equal(attempt(50_000, 5_000), "failed");
  assert.equal(outcomes.length, 4, "a late answer itself counts for nothing");
});
