import assert from "node:assert/strict";
import { basename } from "node:path";
import { describe, test } from "node:test";
import { discoverDisks } from "../../../src/drivers/storage/discovery.ts";
import { scsiDriver } from "../../../src/drivers/storage/disks/scsi/driver.ts";
import { loginScript, TARGET_NAME } from "../../../src/lab/kernel/iscsi.ts";
import { take, testDriver } from "../../storage/in-kernel/every-driver.ts";
import { trial } from "../../storage/in-kernel/fence-test.ts";
import { persistScript } from "../../storage/in-kernel/iscsi-rig.ts";
import { nextClaimant, readWord, shHere, succeeds, until, writeWord } from "../../storage/in-kernel/support.ts";
import type { TestNode } from "../../storage/in-kernel/support.ts";
import { checkSafety } from "../../support/safety.ts";

await shHere("setsid --fork tgtd --foreground < /dev/null > /tmp/tgtd.log 2>&1");
await until("tgtd answers", () => succeeds("tgtadm --mode system --op show"));
await shHere(`modprobe xfs; tgtadm --mode target --op new --tid 1 --targetname ${TARGET_NAME}
  tgtadm --mode logicalunit --op new --tid 1 --lun 1 --backing-store /dev/ubdb
  tgtadm --mode target --op bind --tid 1 --initiator-address ALL`);

async function logIn(name: string, id: string): Promise<TestNode> {
  await shHere(loginScript({ name, portals: ["127.0.0.1"] }));
  await until(`${id} exists`, () => succeeds(`test -b ${id}`));
  return { name, disk: { driver: "scsi", id, settings: {} } };
}

const [a, b] = [await logIn("a", "/dev/sda"), await logIn("b", "/dev/sdb")];
const asPlain = (node: TestNode): TestNode => ({ ...node, disk: { ...node.disk, driver: "plain" } });

async function reset(): Promise<void> {
  const clear = ["--register-ignore --param-sark=1", "--clear --param-rk=1"];
  await shHere(`umount /srv/a || :; umount /srv/b || :
    ${clear.map((text) => persistScript(basename(a.disk.id), `--out ${text}`)).join("\n")}`);
}

testDriver({ driver: "plain", a: asPlain(a), b: asPlain(b), reset });

describe("scsi", () => {
  test.afterEach(reset);

  test("`disk add` does not choose it, because no other node could ever take the disk", async () => {
    const seen = (await discoverDisks()).find(({ device }) => device === a.disk.id);
    assert.deepEqual(seen?.drivers, ["plain"]);
  });

  test("a disk is taken although its reservation cannot survive a power loss", async () => {
    const owner = await take(a);
    assert.match(await shHere(persistScript("sda", "--report-capabilities")), /PTPL_C\): 0/);
    assert.equal(await owner.check(), null);
    assert.equal(await writeWord(b.disk.id, "stranger"), false);
  });

  test("without PREEMPT AND ABORT it is not taken from its owner, and the fence test does not pass", async () => {
    const owner = await take(a);
    const claimant = nextClaimant(b);
    await assert.rejects(take(b, claimant), /refuses PREEMPT AND ABORT.*Use the driver plain/);
    // It follows every failed start.
    await scsiDriver.release(b.disk, claimant);
    assert.equal(await owner.check(), null);
    assert.ok(await writeWord(owner.device, "owner"));
    assert.equal(await writeWord(b.disk.id, "refused"), false);
    await reset();
    assert.match(await trial(a, b), /^unknown .*refuses PREEMPT AND ABORT/);
  });

  test("after `disk take-over` the former owner cannot write, and knows it", async () => {
    const loser = await take(a);
    const winner = await take(b, nextClaimant(b, { takeOver: true }));
    assert.ok(await writeWord(winner.device, "winner"));
    const outcome = [await writeWord(loser.device, "loser"), await readWord(winner.device)];
    checkSafety("two owners", () => assert.deepEqual(outcome, [false, "winner"]));
    assert.equal((await loser.check())?.isLost, true);
  });

  test("the owner notices that a new connection has lost the registration", async () => {
    const owner = await take(a);
    await shHere("tgtadm --mode conn --op delete --tid 1 --sid 1 --cid 0");
    await until("the disk is lost", async () => (await owner.check())?.isLost);
    assert.equal(await writeWord(owner.device, "late"), false);
  });
});
