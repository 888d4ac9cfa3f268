import assert from "node:assert/strict";
import { test } from "node:test";
import { repairRepository } from "../../src/drivers/backups/damage.ts";
import { ChainBroken } from "../../src/drivers/backups/increments.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import type { Bench } from "./support/bench.ts";
import { Guest } from "./support/chained-guest.ts";

/** Chains of a guest that is off, with real restic and QEMU's tools, and each trap that could make one wrong. */

for (const options of ["", "-o extended_l2=on", "-o compat=0.10,cluster_size=4k", "-o preallocation=metadata"])
  test(
    `writes, zeros, trims and reverts are restored to the byte ${options}`,
    { skip: IS_SAMPLE && options !== "" },
    async (t) => {
      // The size is no multiple of a cluster.
      const guest = await Guest.open(t, { options, size: "8193k" });
      await guest.bench.sh("qemu-img snapshot -c mine disk0.qcow2");
      await guest.io("write -P 7 70k 512", "write -z 128k 4k", "discard 1M 1M", "write -P 8 8192k 1k");
      assert.equal(await guest.check(), 1);
      await guest.io("write -z -u 256k 64k", "write -P 9 5M 1k", "write -z 70k 2k");
      assert.equal(await guest.check("raw"), 2);
      await guest.bench.sh("qemu-img snapshot -a mine disk0.qcow2");
      assert.equal(await guest.check(), 3);
      assert.equal(await guest.check(), 4);
      assert.deepEqual(await guest.snapshots(), [`muster-backup-${guest.last!.id}`]);
    },
  );

test("a backup is complete by itself, for restic and qemu-img alone", async (t) => {
  const guest = await Guest.open(t);
  const { bench } = guest;
  const older = [guest.last!];
  await guest.io("write -c -P 5 4M 64k");
  older.push(await guest.backUp());
  await guest.io("write -P 6 4M 4k");
  const made = await guest.backUp();
  assert.ok(made.addedBytes < 1024 ** 2, `${made.addedBytes} bytes were added`);
  await bench.repository.prune(older.flatMap(({ snapshots }) => snapshots));
  await bench.repository.restic(["restore", `--tag=backup=${made.id},part=0`, "latest", `--target=${bench.top}/d`]);
  assert.equal(await bench.sh("qemu-img compare disk0.qcow2 d/disk0.0002.qcow2"), "Images are identical.");
  assert.deepEqual(await bench.damage(), { backups: [], problem: null });
  const [entry] = await bench.repository.catalogue();
  // Release 0.5 takes only format 1.
  assert.deepEqual([entry!.backup!.increments, (await bench.repository.manifest(entry!)).format], [2, 2]);
});

test("each doubt leads to a full backup, with its reason", async (t) => {
  const guest = await Guest.open(t, { count: 2 });
  const { bench } = guest;
  await bench.sh("mv disk0.qcow2 other; mv disk1.qcow2 disk0.qcow2; mv other disk1.qcow2");
  assert.equal(await guest.check(), "snapshotGone");
  guest.disks.pop();
  await bench.sh(`qemu-img snapshot -d ${(await guest.snapshots())[0]} disk0.qcow2`);
  assert.equal(await guest.check(), "snapshotGone");
  await bench.sh("qemu-img resize disk0.qcow2 9M");
  assert.equal(await guest.check(), "resized");
  await bench.repository.forget([guest.last!.snapshots[0]!]);
  assert.equal(await guest.check(), "parentGone");
  await guest.io("write -P 3 0 8M");
  await bench.sh("mkdir disk/spool; fallocate -l 70M disk/ballast");
  assert.equal(await guest.check("qcow2", `${bench.top}/disk/spool`), "spool");
  assert.equal(await guest.check(), 1);
  const made = await guest.backUp({ keepsSnapshot: false, parent: "optedOut" });
  assert.deepEqual([made.whyFull, made.chain], ["optedOut", undefined]);
});

test("a parent that has lost a piece is not continued, and no placeholder's zeros are stored", async (t) => {
  const guest = await Guest.open(t);
  const { bench } = guest;
  // The largest pack has the data.
  await bench.sh("head -c 1M /dev/urandom > noise");
  await guest.io("write -s noise 0 1M");
  await guest.backUp();
  await bench.sh("rm $(ls -S repo/data/*/* | head -n 1)");
  await repairRepository(bench.repository);
  const [kept, zeros] = [await guest.snapshots(), await bench.repository.idsOf("snapshots")];
  await assert.rejects(guest.backUp(), ChainBroken);
  assert.deepEqual(await guest.snapshots(), kept);
  const [added] = (await bench.repository.idsOf("snapshots")).filter((id) => !zeros.includes(id));
  assert.doesNotMatch(await bench.repository.restic(["ls", added!]), /^\/disk0\.0001\.qcow2/m);
  guest.last = undefined;
  assert.equal(await guest.check(), "first");
});

test("a restore ignores the backing file that an increment names", async (t) => {
  const guest = await Guest.open(t);
  const { bench } = guest;
  const made = await guest.backUp();
  await bench.repository.restore(made.snapshots[0]!, `${bench.top}/d`, null, [], {});
  await bench.sh(`truncate -s 8M other; qemu-io -c 'write -q -P 9 0 4k' d/disk0.0001.qcow2
    qemu-img rebase -u -F raw -b $PWD/other d/disk0.0001.qcow2`);
  const [part] = await bench.partsOf(made);
  const increments = [{ name: "disk0.0001.qcow2", sizeBytes: Number(await bench.sh("stat -c %s d/*.qcow2")) }];
  const files = { directory: `${bench.top}/d`, names: ["disk0.raw", increments[0]!.name] };
  const { snapshot } = await bench.repository.storeBeside(made.snapshots[0]!, files, { host: "office", tags: [] });
  const snapshots = (await bench.repository.idsOf("snapshots")).filter((id) => id.startsWith(snapshot));
  const reader = await bench.reader(made, { parts: [{ ...part!, increments }], snapshots });
  const image = { driver: "raw", file: { driver: "file", filename: `${bench.top}/raw` } } as const;
  await reader.dump(0, { command: ["dd", "status=none", `of=${bench.top}/raw`] }, image);
  await bench.sh("qemu-io -f raw -c 'read -q -P 9 0 4k' raw; qemu-io -f raw -c 'read -q -P 0 0 8M' other");
});

test("a guest that is off is backed up also if its storage has no space for a snapshot", async (t) => {
  const guest = await Guest.open(t);
  const { bench, disks } = guest;
  await guest.io("write -P 4 0 4k");
  await bench.sh(`mkdir small; mount -t tmpfs -o size=8M small small; cp --sparse=never disk0.qcow2 small
     cat /dev/zero > small/rest || :`);
  disks[0] = { ...disks[0]!, source: `${bench.top}/small/disk0.qcow2` };
  const made = await guest.backUp();
  assert.deepEqual([made.whyFull, made.chain], ["failed", undefined]);
  assert.match(made.note, /No snapshot could be taken: .*No space left/);
  assert.equal(await bench.sh(`qemu-img compare disk0.qcow2 ${await guest.restore(made)}`), "Images are identical.");
  assert.equal(await bench.sh("qemu-img snapshot -l small/disk0.qcow2"), "");
  await bench.sh("qemu-img check small/disk0.qcow2");
});

test("the restore of a preallocated image needs no more space with an increment than without", async (t) => {
  const guest = await Guest.open(t, { options: "-o preallocation=metadata", size: "128M" });
  await guest.io("write -P 4 0 4k");
  const made = await guest.backUp();
  assert.equal(made.increments, 1);
  // That file system has 96 MiB.
  await (await guest.bench.reader(made)).requireSpace(`${guest.bench.top}/disk`, "disk0", [0]);
});

test("a target that is away keeps the chain", async (t) => {
  const guest = await Guest.open(t);
  await guest.io("write -P 4 0 4k");
  await guest.bench.sh("mv repo away");
  await assert.rejects(guest.backUp(), /no repository/);
  await guest.bench.sh("mv away repo");
  assert.equal(await guest.check(), 1);
});

test("a restore refuses a chain that lacks an increment, or whose manifest has another order", async (t) => {
  const guest = await Guest.open(t);
  const { bench } = guest;
  await guest.backUp();
  const shorter = guest.last!;
  const made = await guest.backUp();
  const [part] = await bench.partsOf(made);
  const image = { driver: "raw", file: { driver: "file", filename: `${bench.top}/raw` } } as const;
  const dump = async (more: Parameters<Bench["reader"]>[1]) =>
    (await bench.reader(made, more)).dump(0, { command: ["dd", "status=none", `of=${bench.top}/raw`] }, image);
  await assert.rejects(dump({ snapshots: shorter.snapshots }), /is damaged: disk0.raw lacks 1 of its 3 files/);
  await assert.rejects(dump({ parts: [{ ...part!, increments: part!.increments!.toReversed() }] }), /in order/);
});

test("a complete attempt whose report is lost or refused keeps the chain", async (t) => {
  const guest = await Guest.open(t);
  await guest.io("write -q -P 7 0 4k");
  await guest.attempt();
  await guest.io("write -q -P 8 1M 4k");
  assert.equal(await guest.check(), 1);
});
