import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { describeHealth } from "../../../src/core/index.ts";
import type { WitnessInput } from "../../../src/model/inputs.ts";
import type { KeyStep } from "../../../src/model/keys.ts";
import type { Replica } from "../../../src/node/replica.ts";
import { WitnessKeeper } from "../../../src/node/witness-keeper.ts";
import type { Witness, WitnessAnswer } from "../../../src/quorum/witness.ts";
import { fileShareStore } from "../../../src/witness/file-share.ts";
import { createRecordWitness } from "../../../src/witness/record-store.ts";
import { Driver } from "../core/driver.ts";

/** Who looks after the witness, when, and how long a look may take (Windows: regroup, witnesses). */

const MINUTE_MS = 60_000;

interface Keeping {
  readonly keeper: WitnessKeeper;
  readonly driver: Driver;
  readonly said: WitnessInput[];
  readonly looks: ((answer: WitnessAnswer) => void)[];
}

function keeping(properties: Record<string, number>, real?: Witness, driver = Driver.started(2)): Keeping {
  driver.do({ verb: "cluster.set", properties });
  driver.do({ verb: "quorum.set", witness: { kind: "fileShare", properties: { SharePath: "/srv/witness" } } });
  const looks: ((answer: WitnessAnswer) => void)[] = [];
  const said: WitnessInput[] = [];
  const witness = { read: (done: (answer: WitnessAnswer) => void) => void looks.push(done) } as unknown as Witness;
  const replica = {
    status: { phase: "active", epoch: 1 },
    isOrderer: true,
    // What had a vote once is known by its id.
    get weights() {
      return said.some(({ state }) => state === "online") ? [{ witness: { id: said[0]!.witness } }] : [];
    },
    lineage: 1,
  } as unknown as Replica<unknown>;
  const keeper = new WitnessKeeper(
    driver.member(1),
    replica,
    () => driver.state,
    () => real ?? witness,
    (input) => {
      said.push(input);
      driver.step(input);
    },
  );
  return { keeper, driver, said, looks };
}

const WORKS: WitnessAnswer = {
  kind: "records",
  records: [{ position: 0, epoch: 1, lineage: 1, claimant: { node: 1, incarnation: 1 }, voters: [] }],
};

/** Answers each probe between two times. */
function play({ keeper, looks }: Keeping, fromMs: number, toMs: number, answer: () => WitnessAnswer): void {
  for (let nowMs = fromMs; nowMs < toMs; nowMs += 1_000) {
    keeper.tick(nowMs);
    looks.shift()?.(answer());
  }
}

const GONE: WitnessAnswer = { kind: "unreachable", reason: "no route" };

test("a witness votes again within seconds of its repair, however long it was away", () => {
  const watched = keeping({});
  play(watched, 0, 60 * MINUTE_MS, () => GONE);
  play(watched, 60 * MINUTE_MS, 60 * MINUTE_MS + 12_000, () => WORKS);
  assert.deepEqual(
    watched.said.map(({ state, reason }) => `${state} ${reason}`),
    ["failed no route", "online "],
  );
});

test("a witness that fails again within WitnessRestartInterval must answer three times in a row", () => {
  const watched = keeping({ WitnessRestartInterval: 10 });
  const states = (): string[] => watched.said.map(({ state }) => state);
  let probes = 0;
  play(watched, 0, 60 * MINUTE_MS, () => (probes++ % 2 === 0 ? WORKS : GONE));
  assert.deepEqual(states(), ["online", "failed", "online", "failed"]);
  play(watched, 60 * MINUTE_MS, 60 * MINUTE_MS + 32_000, () => WORKS);
  assert.equal(states().at(-1), "online");

  play(watched, 75 * MINUTE_MS, 76 * MINUTE_MS, () => GONE);
  play(watched, 76 * MINUTE_MS, 76 * MINUTE_MS + 12_000, () => WORKS);
  assert.deepEqual(states().slice(-2), ["failed", "online"], "after the interval, one answer is enough");
});

test("a share that is away for a moment and comes back as it was votes again by itself", async () => {
  const place = mkdtempSync(join(tmpdir(), "muster-keeper-"));
  try {
    const share = join(place, "share");
    mkdirSync(share);
    const witness = createRecordWitness(fileShareStore(share, "muster-x/witness-1"));
    const { keeper, said } = keeping({}, witness);
    let nowMs = 0;
    const tickUntil = async (state: string): Promise<void> => {
      const limitMs = nowMs + MINUTE_MS;
      while (said.at(-1)?.state !== state) {
        assert.ok(nowMs < limitMs, `not ${state} within a minute: ${JSON.stringify(said.at(-1))}`);
        keeper.tick((nowMs += 1_000));
        await sleep(10);
      }
    };
    await tickUntil("online");
    renameSync(share, join(place, "away"));
    // The empty place where it is mounted.
    mkdirSync(share);
    await tickUntil("failed");
    assert.match(said.at(-1)!.reason, /votes again when they are back/);
    rmSync(share, { recursive: true });
    renameSync(join(place, "away"), share);
    await tickUntil("online");
  } finally {
    rmSync(place, { recursive: true, force: true });
  }
});

test("a look that takes longer than QuorumArbitrationTimeMax counts as a failure, and its late answer does not", () => {
  const { keeper, said, looks } = keeping({ QuorumArbitrationTimeMax: 3 });
  for (let nowMs = 0; nowMs <= 2_900; nowMs += 100) keeper.tick(nowMs);
  assert.equal(said.length, 0);
  keeper.tick(3_100);
  assert.match(said[0]?.reason ?? "", /\b3 s/);
  looks[0]?.(WORKS);
  keeper.tick(3_200);
  assert.equal(said.length, 1);
});

test("a stall of the node does not count against the witness", () => {
  const { keeper, said } = keeping({ QuorumArbitrationTimeMax: 3 });
  keeper.tick(0);
  keeper.tick(MINUTE_MS);
  assert.deepEqual(said, []);
});

test("the witness is asked as soon as all nodes use new keys, and its refusal is reported", () => {
  const { keeper, driver, looks } = keeping({}, undefined, Driver.started(2, true));
  const record = (step: KeyStep): unknown => driver.do({ verb: "keys.record", step });
  keeper.tick(0);
  looks[0]!(WORKS);
  const id = "a".repeat(64);
  for (const node of [1, 2]) record({ kind: "identify", node, machine: String(node).repeat(64) });
  driver.do({ verb: "cluster.rotateKeys" });
  record({ kind: "propose", number: 1, id, generation: 1 });
  for (const phase of ["distributing", "switching"] as const) {
    keeper.tick(1);
    assert.equal(looks.length, 1);
    record({ kind: "advance", id, phase });
  }
  keeper.tick(2);
  assert.equal(looks.length, 2);
  looks[1]!({ kind: "unreachable", reason: "the witness daemon refused: another token" });
  keeper.tick(3);
  assert.equal(looks.length, 2);
  assert.match(JSON.stringify(describeHealth(driver.state, null).broken), /daemon refused: another token/);
});
