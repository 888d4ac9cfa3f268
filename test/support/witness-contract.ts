import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { createRecordWitness, nameOf } from "../../src/consensus/witness/record-store.ts";
import type { RecordStore } from "../../src/consensus/witness/record-store.ts";
import { CLAIMS_KEPT } from "../../src/core/quorum/claims.ts";
import type { ClaimRecord, ClaimRequest } from "../../src/core/quorum/claims.ts";
import { claim } from "../../src/core/quorum/witness.ts";
import type { ClaimOutcome, Witness, WitnessAnswer, WitnessWrite } from "../../src/core/quorum/witness.ts";
import { checkSafety } from "./safety.ts";

/** What `src/core/quorum/witness.ts` asks of every kind of witness. */

export function record(position: number, node = 1): ClaimRecord {
  return {
    position,
    epoch: 10 + position,
    lineage: 0,
    claimant: { node, incarnation: node },
    voters: [{ node, store: `s${node}` }],
  };
}

export function request(node: number, epoch: number): ClaimRequest {
  const voter = { node, store: `s${node}` };
  return {
    epoch,
    lineage: 0,
    claimant: { node, incarnation: node },
    voters: [voter],
    bestAccepted: epoch - 1,
    confirmed: epoch - 1,
  };
}

export const initialise = (witness: Witness): Promise<WitnessWrite> =>
  new Promise((resolve) => witness.initialise({ ...record(0), epoch: 0, voters: [] }, resolve));
export const read = (witness: Witness): Promise<WitnessAnswer> => new Promise((resolve) => witness.read(resolve));
export const append = (witness: Witness, one: ClaimRecord): Promise<WitnessWrite> =>
  new Promise((resolve) => witness.append(one, resolve));
export const ask = (witness: Witness, asked: ClaimRequest): Promise<ClaimOutcome> =>
  new Promise((resolve) => claim(witness, asked, resolve));

/**
 * @param storeOf a store that is empty the first time that its name is given
 * @param otherOf the same store as another node reaches it
 */
export function testWitness(kind: string, storeOf: (name: string) => RecordStore, otherOf = storeOf): void {
  describe(kind, () => {
    test("has nothing until it is initialised, and keeps its first record", async () => {
      const witness = createRecordWitness(storeOf("first"));
      assert.deepEqual(await read(witness), { kind: "missing" });
      assert.equal((await ask(witness, request(1, 5))).kind, "failed");
      assert.deepEqual(await initialise(witness), { kind: "created" });
      assert.deepEqual(await append(witness, { ...record(0), claimant: { node: 2, incarnation: 2 } }), {
        kind: "exists",
      });
      const answer = await read(witness);
      assert.equal(answer.kind === "records" && answer.records[0]?.claimant.node, 1);
    });

    test("of halves that claim at the same moment one wins, however often", async () => {
      const [left, right] = [createRecordWitness(storeOf("halves")), createRecordWitness(otherOf("halves"))];
      await initialise(left);
      for (let round = 0; round < 10; round++) {
        const epoch = 20 + 3 * round;
        // Both know of all the rounds before; who is so slow that it sees the other's claim of this round is refused.
        const outcomes = await Promise.all([
          ask(left, request(1, epoch)),
          ask(right, { ...request(2, epoch), epoch: epoch + 1 }),
        ]);
        const winners = outcomes.filter((outcome) => outcome.kind === "won").length;
        checkSafety("two owners", () => assert.ok(winners <= 1, JSON.stringify(outcomes)));
        assert.equal(winners, 1, JSON.stringify(outcomes));
      }
    });

    test("old records go, the newest stay", async () => {
      const witness = createRecordWitness(storeOf("old"));
      await initialise(witness);
      for (let position = 1; position <= CLAIMS_KEPT + 5; position++)
        assert.deepEqual(await append(witness, record(position)), { kind: "created" });
      const answer = await read(witness);
      assert.ok(answer.kind === "records");
      assert.equal(answer.records.length, CLAIMS_KEPT);
      assert.equal(Math.max(...answer.records.map((one) => one.position)), CLAIMS_KEPT + 5);
    });

    test("what a listing does not show yet is found by its name", async () => {
      const store = storeOf("late");
      const witness = createRecordWitness({
        ...store,
        list: async () => ((await store.list()) === null ? null : [nameOf(0)]),
      });
      await initialise(witness);
      await append(witness, record(1));
      await append(witness, record(2));
      const answer = await read(witness);
      assert.deepEqual(answer.kind === "records" && answer.records.map((one) => one.position), [0, 1, 2]);
    });
  });
}
