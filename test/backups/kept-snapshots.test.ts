import assert from "node:assert/strict";
import { test } from "node:test";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { VmSite } from "../vms/support/site.ts";
import { Backups } from "./support/backups.ts";
import { BareGuest } from "./support/bare-guest.ts";
import { startTarget } from "./support/targets.ts";

/** The snapshot that a guest keeps for its next backup, in a real cluster. */

test("the kept snapshot is shown, blocks no command, and goes when it is not needed or space is short", (t) =>
  VmSite.with({ hasCeph: false }, async (site) => {
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n3");
    await backups.setUp();
    await backups.useCheapKey();
    const guest = await BareGuest.create(backups, "web", `--path ${site.shared}`);
    const names = async (): Promise<string[]> => (await guest.snapshots()).map(({ name }) => name);
    const untilNone = () => until("no snapshot is left", async () => (await names()).length === 0, { everyMs: 300 });
    const check = async (options?: string) => {
      const digest = await guest.digest();
      const made = await guest.backUp(options);
      await backups.untilCleanedUp();
      await guest.checkByHand(made.id, digest);
      return made.whyFull ?? made.increments;
    };
    const inFile = (path: string) => sh(site.lab.host("n1"), `qemu-img snapshot -U -l ${path}`);

    await t.test("it is shown with its space, and the list has the kind of each backup", async () => {
      await guest.io("write -q -P 1 0 8M");
      assert.equal(await check(), "first");
      await guest.io("write -q -P 2 0 3M");
      assert.match(await backups.muster("vm snapshot list web"), /muster-backup-\w+ .* takes 3(\.0)? ?M/);
      await until("status has its space", async () =>
        /muster-backup-\w+ +web +nightly +3(\.0)? ?M/.test(await backups.muster("backup status")),
      );
      assert.equal(await check(), 1);
      assert.equal(await check("--full"), "requested");
      assert.match(await backups.muster("backup list web"), /full: the job has no.*\n.*incremental \(1\)\n.*--full/);
    });

    await t.test("each job keeps its own, until it is removed or opts out", async () => {
      await backups.muster("backup job add second --roles web --at none");
      await backups.muster("backup run second");
      assert.deepEqual([await check(), (await names()).length], [1, 2]);
      await backups.muster("backup job remove second");
      await until("one is left", async () => (await names()).length === 1);
      assert.equal(await check(), 2);
      await backups.muster("backup job set nightly --always-full");
      await untilNone();
      assert.deepEqual([await check(), await names()], ["optedOut", []]);
      await backups.muster("backup job set nightly --no-always-full");
      assert.equal(await check(), "first");
    });

    await t.test("a start waits while a backup changes the image of the stopped guest", async () => {
      await backups.muster("vm stop web --turn-off");
      assert.equal(await check(), 1);
      const { host, image } = await guest.place();
      const holding = sh(host, `qemu-io -c 'sleep 4000' ${image}`);
      await until("it is locked", async () => /lock/.test(await sh(host, `qemu-img info ${image} 2>&1 || :`)));
      await Promise.all([backups.muster("vm start web"), holding]);
      assert.doesNotMatch(await backups.muster("events"), /has failed|Failed to get/);
    });

    await t.test("a resize, a restore and its undo work, and leave one snapshot", async () => {
      await backups.muster("vm resize web --size 40M");
      assert.deepEqual(await names(), []);
      assert.equal(await check(), "snapshotGone");
      await backups.muster("backup restore web --in-place");
      assert.equal(await check(), "snapshotGone");
      await backups.muster("backup undo web");
      await untilNone();
      await backups.muster("backup discard web");
      assert.equal(await check(), "snapshotGone");
    });

    await t.test("a disk that the guest gives up has none", async () => {
      await backups.muster("vm set web --add-disk 8M");
      const made = await guest.backUp();
      assert.deepEqual([made.increments, made.whyFull], [1, "first"]);
      const [first, second] = (await guest.view()).hardware!.disks;
      await backups.muster("vm stop web --turn-off");
      await backups.muster(`vm set web --remove-disk ${second!.name}`);
      await backups.muster("vm start web");
      await sh(site.lab.host("n1"), `mkdir ${site.shared}/moved`);
      await backups.muster(`vm move-disk web --path ${site.shared}/moved --keep-source`);
      assert.equal(await check(), "snapshotGone");
      const [third] = (await guest.view()).hardware!.disks;
      await backups.muster("vm stop web --turn-off");
      await backups.muster("vm delete web");
      for (const { source } of [first!, second!, third!]) assert.equal(await inFile(source), "");
    });

    await t.test("it is given up before the storage is full", async () => {
      const [host, small] = [site.lab.host("n3"), `${site.shared}/small`];
      await sh(host, `mkdir ${small}; mount -t tmpfs -o size=150M small ${small}`);
      const tight = await BareGuest.create(backups, "tight", `--path ${small} --force`, "64M");
      await tight.io("write -q -P 1 0 30M", "write -q -P 1 30M 30M");
      await tight.backUp();
      assert.equal((await tight.snapshots()).length, 1);
      await tight.io("write -q -P 2 0 30M", "write -q -P 2 30M 30M");
      await until("it is given up", async () => (await tight.snapshots()).length === 0, { everyMs: 500 });
      assert.match(await backups.muster("backup status"), /tight: .*Its next backup is a full one: .* short of space/);
      assert.ok(Number(await sh(host, `stat -f -c %a ${small}`)) * 4_096 > 80 * 1024 ** 2);
      assert.equal((await tight.backUp()).whyFull, "space");
    });
  }));
