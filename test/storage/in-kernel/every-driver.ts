import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { afterEach, describe, test } from "node:test";
import type { Claimant } from "../../../src/drivers/storage/contract.ts";
import { drivers } from "../../../src/drivers/storage/disks/index.ts";
import { releaseVolume, takeVolume, whyNotWritable } from "../../../src/drivers/storage/file-system.ts";
import { isInUse } from "../../../src/drivers/storage/mounts.ts";
import { diskDrivers, FILE_SYSTEMS } from "../../../src/model/storage/disks.ts";
import type { DiskDriverName, FileSystem } from "../../../src/model/storage/disks.ts";
import { checkSafety } from "../../support/safety.ts";
import { nextClaimant, readWord, shHere, succeeds, volumeOf, work, workOf, writeWord } from "./support.ts";
import type { TestNode } from "./support.ts";

/** What `src/drivers/storage/contract.ts` asks of every driver. The file of each engine calls {@link testDriver}. */

/** A disk of at least 300 MB that two nodes share. */
export interface Rig {
  readonly driver: DiskDriverName;
  readonly a: TestNode;
  readonly b: TestNode;
  /** Runs after each test: nothing is mounted or held afterwards, and all faults are over. */
  reset(): Promise<void>;
  /** Makes the disk read-only for the node; absent = the engine has no such state. */
  protect?(node: TestNode): Promise<void>;
}

export function testDriver(rig: Rig): void {
  describe(`every driver: ${rig.driver}`, () => {
    afterEach(() => rig.reset());
    testTaking(rig);
    for (const fileSystem of FILE_SYSTEMS) testMove(rig, fileSystem);
    if (!diskDrivers[rig.driver].fences) return;
    testFence(rig);
    for (const fileSystem of FILE_SYSTEMS) testFailover(rig, fileSystem);
  });
}

/** Starts the disk on a node, without a file system. */
export async function take(node: TestNode, claimant = nextClaimant(node)) {
  const driver = drivers[node.disk.driver];
  await node.settle?.();
  const { device } = await driver.acquire(node.disk, claimant, workOf(node));
  const check = async () => (await node.settle?.(), driver.check(node.disk, claimant));
  return { device, claimant, check, release: () => driver.release(node.disk, claimant) };
}

function testTaking({ driver: name, a, b, protect }: Rig): void {
  const driver = drivers[name];

  test("a disk is taken, written, released and taken by another node; each call may be repeated", async () => {
    assert.equal(await driver.whyUnreachable(a.disk), null);
    const first = await take(a);
    assert.equal((await take(a, first.claimant)).device, first.device);
    assert.equal(await driver.deviceOf(a.disk), first.device);
    assert.equal(await first.check(), null);
    assert.ok(await writeWord(first.device, "first"));
    await first.release();
    await first.release();
    assert.equal(await readWord((await take(b)).device), "first");
  });

  test("a disk that is not there is reported", async () => {
    const missing = { ...a, disk: { ...a.disk, id: "missing" } };
    assert.match((await driver.whyUnreachable(missing.disk)) ?? "", /missing/);
    assert.equal(await driver.deviceOf(missing.disk), null);
    await assert.rejects(take(missing), /missing/);
  });

  if (protect === undefined) return;
  test("a read-only disk is refused, and its owner keeps it", async () => {
    const owner = await take(a);
    await protect(b);
    assert.match((await driver.whyUnreachable(b.disk)) ?? "", /read-only/);
    await assert.rejects(take(b), /read-only/);
    assert.equal(await owner.check(), null);
  });
}

function testFence({ driver: name, a, b }: Rig): void {
  test("after a takeover the former owner cannot write, knows it, and cannot release the new owner", async () => {
    const loser = await take(a);
    const winner = await take(b);
    assert.ok(await writeWord(winner.device, "winner"));
    const problem = await loser.check();
    const isAcknowledged = await writeWord(loser.device, "loser");
    const word = await readWord(winner.device);
    checkSafety("two owners", () => assert.deepEqual([isAcknowledged, word], [false, "winner"]));
    assert.equal(problem?.isLost, true);
    await loser.release();
    assert.equal(await winner.check(), null);
    assert.ok(await writeWord(winner.device, "again"));
  });

  test("after a takeover the former owner cannot write even when the new one has released the disk", async () => {
    const loser = await take(a);
    await (await take(b)).release();
    const isAcknowledged = await writeWord(loser.device, "loser");
    checkSafety("two owners", () => assert.equal(isAcknowledged, false));
  });

  test("an older generation does not take the disk from a newer one", async () => {
    const stale = nextClaimant(a);
    const owner = await take(b);
    await assert.rejects(take(a, stale));
    await drivers[name].release(a.disk, stale);
    assert.equal(await owner.check(), null);
    assert.ok(await writeWord(owner.device, "owner"));
  });

  test("a node takes the disk from its own earlier start, whose late release changes nothing", async () => {
    const earlier = await take(a);
    const later = await take(a);
    await earlier.release();
    assert.equal(await later.check(), null);
    assert.ok(await writeWord(later.device, "later"));
  });
}

async function mount(node: TestNode, fileSystem: FileSystem, claimant: Claimant) {
  await node.settle?.();
  const mounted = await takeVolume(volumeOf(node, fileSystem), claimant, workOf(node));
  return { ...mounted, unmount: () => releaseVolume(node.disk, claimant, mounted.number, work.log) };
}

function testMove({ driver, a, b }: Rig, fileSystem: FileSystem): void {
  test(`${fileSystem} is formatted, and moves to another node with what was written`, async () => {
    const first = await mount(a, fileSystem, nextClaimant(a, { format: "force" }));
    writeFileSync(`${first.path}/file`, "not synced");
    assert.equal(await first.unmount(), null);
    const second = await mount(b, fileSystem, nextClaimant(b));
    checkSafety("lost write", () => assert.equal(readFileSync(`${second.path}/file`, "utf8"), "not synced"));
    assert.equal(await isInUse((await drivers[driver].deviceOf(b.disk))!), true);
    assert.equal(await second.unmount(), null);
  });
}

function testFailover({ a, b }: Rig, fileSystem: FileSystem): void {
  test(`${fileSystem} is taken from a node that has it mounted, which unmounts it and takes it back`, async () => {
    const loser = await mount(a, fileSystem, nextClaimant(a, { format: "force" }));
    writeFileSync(`${loser.path}/file`, "synced", { flush: true });
    writeFileSync(`${loser.path}/cached`, "late");
    const winner = await mount(b, fileSystem, nextClaimant(b));
    checkSafety("lost write", () => assert.equal(readFileSync(`${winner.path}/file`, "utf8"), "synced"));
    writeFileSync(`${winner.path}/file`, "winner", { flush: true });
    const isAcknowledged = await succeeds(`echo loser | dd of=${loser.path}/file conv=notrunc,fsync`);
    checkSafety("two owners", () => assert.equal(isAcknowledged, false));
    assert.match((await whyNotWritable(loser)) ?? "", /takes no writes/);
    assert.equal(await loser.unmount(), null);
    assert.equal(await whyNotWritable(winner), null);
    assert.equal(await winner.unmount(), null);

    const back = await take(a);
    await shHere(
      `blockdev --flushbufs ${back.device}; ${fileSystem === "xfs" ? "xfs_repair -n" : "e2fsck -fn"} ${back.device}`,
    );
    const again = await mount(a, fileSystem, back.claimant);
    checkSafety("lost write", () => assert.equal(readFileSync(`${again.path}/file`, "utf8"), "winner"));
    assert.equal(await again.unmount(), null);
  });
}
