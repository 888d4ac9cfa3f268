import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { beforeEach, describe, test } from "node:test";
import { readDatabaseCopy, writeDatabaseCopy } from "../../../src/consensus/witness/disk/database.ts";
import { proveDisk } from "../../../src/consensus/witness/disk/head.ts";
import { DATABASE, RECORDS } from "../../../src/consensus/witness/disk/layout.ts";
import { diskStore } from "../../../src/consensus/witness/disk/store.ts";
import { createRecordWitness } from "../../../src/consensus/witness/record-store.ts";
import type { Witness } from "../../../src/core/quorum/witness.ts";
import { contentOf } from "../../../src/drivers/storage/content.ts";
import { readRegistrations } from "../../../src/drivers/storage/disks/scsi/persist.ts";
import type { ClusterBackup } from "../../../src/model/cluster-backup.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { checkSafety } from "../../support/safety.ts";
import { append, initialise, read, record, testWitness } from "../../support/witness-contract.ts";
import { take } from "./every-driver.ts";
import { BACKING, failPath, intercept, logIn, resetNodes, startTarget } from "./iscsi-rig.ts";
import type { ScsiNode } from "./iscsi-rig.ts";
import { shHere, until } from "./support.ts";

await startTarget();
const a = await logIn("a");
const b = await logIn("b");
const RAW = `/dev/mapper/${BACKING}`;
const DD = "/usr/local/sbin/dd";
const witnessOf = ({ disk }: ScsiNode, place = "w"): Witness => createRecordWitness(diskStore(disk.id, "test", place));

async function reset(): Promise<void> {
  await resetNodes([a, b]);
  await shHere(`rm -rf ${DD} /run/dd.*; blkdiscard --force --zeroout ${RAW}`);
}

/** The nodes that made the records. */
async function claimants(witness: Witness): Promise<number[] | string> {
  const answer = await read(witness);
  return answer.kind === "records" ? answer.records.map(({ claimant }) => claimant.node) : answer.kind;
}

/** Overwrites some bytes of a slot behind the back of the reservation. */
function damage(offset: number): Promise<string> {
  return shHere(`printf damage | dd of=${RAW} bs=1 seek=${offset + 30} conv=notrunc,fsync status=none`);
}

/** The next write stops just before it is sent, until `wake` is called. */
async function freezeNextWrite() {
  const script = `#!/bin/sh
    case "$1" in of=*) mkdir /run/dd.frozen 2> /dev/null && until [ -e /run/dd.wake ]; do sleep 0.2; done ;; esac
    exec /bin/dd "$@"`;
  await writeFile(DD, script, { mode: 0o755 });
  return {
    frozen: () => until("the write is about to be sent", () => existsSync("/run/dd.frozen")),
    wake: () => writeFile("/run/dd.wake", ""),
  };
}

testWitness(
  "every witness: disk",
  (name) => diskStore(a.disk.id, "test", name),
  (name) => diskStore(b.disk.id, "test", name),
);

describe("disk witness", () => {
  beforeEach(reset);

  test("a node that is frozen with the lock does not block the other, and does not write when it wakes", async () => {
    await initialise(witnessOf(a));
    const { frozen, wake } = await freezeNextWrite();
    const late = append(witnessOf(a), record(1, 1));
    await frozen();
    assert.deepEqual(await append(witnessOf(b), record(1, 2)), { kind: "created" });
    await wake();
    const seen = [(await late).kind, await claimants(witnessOf(a))];
    checkSafety("two owners", () => assert.deepEqual(seen, ["exists", [1, 2]]));
  });

  test("a write of an earlier process on the same node does not overwrite a later record", async () => {
    await initialise(witnessOf(a));
    await failPath(a, a.paths[1]);
    const { frozen, wake } = await freezeNextWrite();
    const late = append(witnessOf(a), record(1, 1));
    await frozen();
    assert.deepEqual(await append(witnessOf(b), record(1, 2)), { kind: "created" });
    // This would make the frozen write's path the holder again.
    const next = append(witnessOf(a), record(2, 3));
    await Promise.race([next, sleepMs(3_000)]);
    await wake();
    const seen = [(await late).kind, (await next).kind, await claimants(witnessOf(b))];
    checkSafety("two owners", () => assert.deepEqual(seen, ["exists", "created", [1, 2, 3]]));
  });

  test("a torn or damaged slot loses nothing; with both damaged it has no records until it is configured", async () => {
    const witness = witnessOf(a);
    await initialise(witness);
    for (const [index, offset] of RECORDS.offsets.entries()) {
      await append(witness, record(index + 1, 2));
      await damage(offset);
      const found = await claimants(witnessOf(b));
      checkSafety("lost write", () => assert.equal(found.length, index + 2));
    }
    await damage(RECORDS.offsets[0]);
    assert.equal(await claimants(witness), "missing");
    assert.equal((await append(witness, record(3))).kind, "unknown");
    assert.deepEqual(await initialise(witnessOf(a, "new")), { kind: "created" });
  });
});

describe("disk witness: its disk", () => {
  beforeEach(reset);

  test("it works on either path, and keeps the records of its former configuration", async () => {
    await initialise(witnessOf(a));
    await failPath(a, a.paths[0]);
    assert.deepEqual(await initialise(witnessOf(a, "new")), { kind: "created" });
    assert.deepEqual(await claimants(witnessOf(a)), [1]);
    await failPath(a, a.paths[1]);
    assert.equal(await claimants(witnessOf(a)), "unreachable");
  });

  test("a disk with data, of a role or of another cluster is refused and left as it is", async () => {
    const refuses = async (reason: RegExp, witness = witnessOf(b), cluster = "test"): Promise<void> => {
      const check = async () => [await readRegistrations(b.paths[0]), await shHere(`head -c 1M ${RAW} | cksum`)];
      const before = await check();
      await assert.rejects(proveDisk(b.disk.id, cluster), reason);
      const result = await initialise(witness);
      assert.match(result.kind === "unknown" ? result.reason : result.kind, reason);
      assert.deepEqual(await check(), before);
    };
    await take(a);
    await refuses(/reserved for another purpose/);
    await reset();
    await shHere(`mkfs.ext4 -q ${a.disk.id}`);
    await refuses(/holds ext4/);
    await reset();
    await initialise(witnessOf(a));
    assert.deepEqual(await contentOf(b.disk.id), { kind: "signature", type: "a witness", uuid: "" });
    await assert.rejects(take(b), /reserved/);
    await refuses(/witness of another cluster/, createRecordWitness(diskStore(b.disk.id, "other", "w")), "other");
  });

  test("a disk without reservations, or without PREEMPT AND ABORT, is refused", async () => {
    await assert.rejects(proveDisk("/dev/ubdb", "test"), /not a SCSI disk/);
    await assert.rejects(proveDisk(a.disk.id, "test"), /Give its id: naa\./);
    // Every path is asked, so every call must fail.
    intercept("--report-capabilities", "rmdir $0.used; exit 9");
    await assert.rejects(proveDisk(a.disk.id, "test"), /reports no persistent reservations/);
    await reset();
    intercept("--preempt-abort", "rmdir $0.used; exit 5");
    assert.match(JSON.stringify(await initialise(witnessOf(a))), /refuses PREEMPT AND ABORT/);
    assert.equal(await claimants(witnessOf(a)), "missing");
  });

  test("the copy of the database is the newest that is whole", async () => {
    // It must fill several blocks when it is compressed.
    const key = String(Array.from({ length: 9_000 }, (_, position) => Math.sin(position)));
    const backupOf = (madeAt: string) => ({ clusterId: "test", madeAt, database: { key } }) as never;
    const copy = (): Promise<ClusterBackup> => readDatabaseCopy(b.disk.id);
    await assert.rejects(writeDatabaseCopy(a.disk.id, backupOf("unlabelled"), [0, 1, 1]), /not this cluster's/);
    await initialise(witnessOf(a));
    await assert.rejects(copy(), /no whole copy/);
    await writeDatabaseCopy(a.disk.id, backupOf("first"), [0, 5, 9]);
    const second = backupOf("second");
    await writeDatabaseCopy(b.disk.id, second, [0, 6, 1]);
    await writeDatabaseCopy(a.disk.id, backupOf("late"), [0, 5, 10]);
    assert.deepEqual(await copy(), second);
    await damage(DATABASE.offsets[1] + 8_192);
    assert.equal((await copy()).madeAt, "first");
  });
});
