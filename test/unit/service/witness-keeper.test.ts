import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { LogReplica } from "../../../src/consensus/node/log-replica.ts";
import { WitnessKeeper } from "../../../src/consensus/node/witness-keeper.ts";
import { fileShareStore } from "../../../src/consensus/witness/file-share.ts";
import { createRecordWitness } from "../../../src/consensus/witness/record-store.ts";
import { describeHealth } from "../../../src/core/index.ts";
import type { Witness, WitnessAnswer } from "../../../src/core/quorum/witness.ts";
import type { WitnessInput } from "../../../src/model/inputs.ts";
import type { KeyStep } from "../../../src/model/keys.ts";
import { Driver } from "../core/driver.ts";

/** Who looks after the witness, when, and how long a look may take (Windows: regroup, witnesses). */

const MINUTE_MS = 60_000;

interface Keeping {
  readonly keeper: WitnessKeeper;
  readonly driver: Driver;
  readonly reported: WitnessInput[];
  readonly checks: ((answer: WitnessAnswer) => void)[];
}

function keeping(properties: Record<string, number>, real?: Witness, driver = Driver.started(2)): Keeping {
  driver.do({ verb: "cluster.set", properties });
  driver.do({ verb: "quorum.set", witness: { kind: "fileShare", properties: { SharePath: "/srv/witness" } } });
  const checks: ((answer: WitnessAnswer) => void)[] = [];
  const output: WitnessInput[] = [];
  const witness = { read: (done: (answer: WitnessAnswer) => void) => void checks.push(done) } as unknown as Witness;
  const replica = {
    status: { phase: "active", epoch: 1 },
    isOrderer: true,
    // What had a vote once is known by its id.
    get weights() {
      return output.some(({ state }) => state === "online") ? [{ witness: { id: output[0]!.witness } }] : [];
    },
    lineage: 1,
  } as unknown as LogReplica<unknown>;
  const keeper = new WitnessKeeper(
    driver.member(1),
    replica,
    () => driver.state,
    () => real ?? witness,
    (input) => {
      output.push(input);
      driver.step(input);
    },
  );
  return { keeper, driver, reported: output, checks };
}

const WORKS: WitnessAnswer = {
  kind: "records",
  records: [{ position: 0, epoch: 1, lineage: 1, claimant: { node: 1, incarnation: 1 }, voters: [] }],
};

/** Answers each probe between two times. */
function run({ keeper, checks }: Keeping, fromMs: number, toMs: number, answer: () => WitnessAnswer): void {
  for (let nowMs = fromMs; nowMs < toMs; nowMs += 1_000) {
    keeper.tick(nowMs);
    checks.shift()?.(answer());
  }
}

const GONE: WitnessAnswer = { kind: "unreachable", reason: "no route" };

test("a witness votes again within seconds of its repair, however long it was away", () => {
  const watched = keeping({});
  run(watched, 0, 60 * MINUTE_MS, () => GONE);
  run(watched, 60 * MINUTE_MS, 60 * MINUTE_MS + 12_000, () => WORKS);
  assert.deepEqual(
    watched.reported.map(({ state, reason }) => `${state} ${reason}`),
    ["failed no route", "online "],
  );
});

test("a witness that fails again within WitnessRestartInterval must answer three times in a row", () => {
  const watched = keeping({ WitnessRestartInterval: 10 });
  const states = (): string[] => watched.reported.map(({ state }) => state);
  let probes = 0;
  run(watched, 0, 60 * MINUTE_MS, () => (probes++ % 2 === 0 ? WORKS : GONE));
  assert.deepEqual(states(), ["online", "failed", "online", "failed"]);
  run(watched, 60 * MINUTE_MS, 60 * MINUTE_MS + 32_000, () => WORKS);
  assert.equal(states().at(-1), "online");

  run(watched, 75 * MINUTE_MS, 76 * MINUTE_MS, () => GONE);
  run(watched, 76 * MINUTE_MS, 76 * MINUTE_MS + 12_000, () => WORKS);
  assert.deepEqual(states().slice(-2), ["failed", "online"], "after the interval, one answer is enough");
});

test("a share that is away for a moment and comes back as it was votes again by itself", async () => {
  const place = mkdtempSync(join(tmpdir(), "muster-keeper-"));
  try {
    const share = join(place, "share");
    mkdirSync(share);
    const witness = createRecordWitness(fileShareStore(share, "muster-x/witness-1"));
    const { keeper, reported: output } = keeping({}, witness);
    let nowMs = 0;
    const tickUntil = async (state: string): Promise<void> => {
      const limitMs = nowMs + MINUTE_MS;
      while (output.at(-1)?.state !== state) {
        assert.ok(nowMs < limitMs, `not ${state} within a minute: ${JSON.stringify(output.at(-1))}`);
        keeper.tick((nowMs += 1_000));
        await sleep(10);
      }
    };
    await tickUntil("online");
    renameSync(share, join(place, "away"));
    // The empty place where it is mounted.
    mkdirSync(share);
    await tickUntil("failed");
    assert.match(output.at(-1)!.reason, /votes again when they are back/);
    rmSync(share, { recursive: true });
    renameSync(join(place, "away"), share);
    await tickUntil("online");
  } finally {
    rmSync(place, { recursive: true, force: true });
  }
});

test("a look that takes longer than QuorumArbitrationTimeMax counts as a failure, and its late answer does not", () => {
  const { keeper, reported: output, checks } = keeping({ QuorumArbitrationTimeMax: 3 });
  for (let nowMs = 0; nowMs <= 2_900; nowMs += 100) keeper.tick(nowMs);
  assert.equal(output.length, 0);
  keeper.tick(3_100);
  assert.match(output[0]?.reason ?? "", /\b3 s/);
  checks[0]?.(WORKS);
  keeper.tick(3_200);
  assert.equal(output.length, 1);
});

test("a stall of the node does not count against the witness", () => {
  const { keeper, reported: output } = keeping({ QuorumArbitrationTimeMax: 3 });
  keeper.tick(0);
  keeper.tick(MINUTE_MS);
  assert.deepEqual(output, []);
});

test("the witness is asked as soon as all nodes use new keys, and its refusal is reported", () => {
  const { keeper, driver, checks } = keeping({}, undefined, Driver.started(2, true));
  const record = (step: KeyStep): unknown => driver.do({ verb: "keys.record", step });
  keeper.tick(0);
  checks[0]!(WORKS);
  const id = "a".repeat(64);
  for (const node of [1, 2]) record({ kind: "identify", node, machine: String(node).repeat(64) });
  driver.do({ verb: "cluster.rotateKeys" });
  record({ kind: "propose", number: 1, id, generation: 1 });
  for (const phase of ["distributing", "switching"] as const) {
    keeper.tick(1);
    assert.equal(checks.length, 1);
    record({ kind: "advance", id, phase });
  }
  keeper.tick(2);
  assert.equal(checks.length, 2);
  checks[1]!({ kind: "unreachable", reason: "the witness daemon refused: another token" });
  keeper.tick(3);
  assert.equal(checks.length, 2);
  assert.match(JSON.stringify(describeHealth(driver.state, null).broken), /daemon refused: another token/);
});
