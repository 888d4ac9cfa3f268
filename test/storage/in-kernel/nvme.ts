import assert from "node:assert/strict";
import { basename } from "node:path";
import { test } from "node:test";
import { nvmeCommands } from "../../../src/drivers/storage/disks/nvme/commands.ts";
import { createNvmeDriver, nvmeDriver } from "../../../src/drivers/storage/disks/nvme/driver.ts";
import { readRegistrations } from "../../../src/drivers/storage/disks/scsi/persist.ts";
import { initiatorScript } from "../../../src/lab/kernel/iscsi.ts";
import { checkSafety } from "../../support/safety.ts";
import { persistScript, PORTALS, startTarget } from "./iscsi-rig.ts";
import { nextClaimant, readWord, shHere, work, writeWord } from "./support.ts";
import type { TestNode } from "./support.ts";

/** Linux 6.1 has no NVMe target with reservations. So the disk is a SCSI disk, and sg_persist reads its keys. */

async function logIn(name: string): Promise<TestNode> {
  const device = basename(await shHere(initiatorScript({ name, portals: PORTALS.slice(0, 1) })));
  return { name, disk: { driver: "nvme", id: `/dev/${device}`, settings: {} } };
}

await startTarget();
const a = await logIn("a");
const b = await logIn("b");
const driver = createNvmeDriver(nvmeCommands(readRegistrations, process.env["IOCTL_PROGRAM"]), () => undefined);

async function take(node: TestNode, claimant = nextClaimant(node)) {
  await driver.acquire(node.disk, claimant, work);
  return { check: () => driver.check(node.disk, claimant), release: () => driver.release(node.disk, claimant) };
}

test("a former owner is fenced, knows it, and does not take the disk back with an older generation", async () => {
  const loser = await take(a);
  assert.ok(await writeWord(a.disk.id, "first"));
  const stale = nextClaimant(a);
  const winner = await take(b);
  assert.ok(await writeWord(b.disk.id, "winner"));
  await assert.rejects(take(a, stale), /later owner/);
  assert.equal(await winner.check(), null);
  await winner.release();
  const seen = [await writeWord(a.disk.id, "loser"), await readWord(b.disk.id)];
  checkSafety("two owners", () => assert.deepEqual(seen, [false, "winner"]));
  assert.equal((await loser.check())?.isLost, true);
});

test("a registered node replaces its key, and removes a stranger", async () => {
  const earlier = await take(b);
  const later = await take(b);
  assert.equal((await earlier.check())?.isLost, true);
  await shHere(persistScript(basename(a.disk.id), "--out --register --param-sark=abc"));
  assert.match((await later.check())?.text ?? "", /key 0xabc.*removed/);
  assert.equal(await writeWord(a.disk.id, "stranger"), false);
});

test("another kind of device is refused", async () => {
  assert.match((await nvmeDriver.whyUnreachable(a.disk)) ?? "", /not an NVMe namespace/);
});
