import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { test } from "node:test";
import { CEPH_POOL } from "../../src/lab/kernel/ceph.ts";
import type { VmSnapshot, VmView } from "../../src/model/vms/requests.ts";
import { vmSockets } from "../../src/model/vms/spec.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { GuestClient, LineWriter } from "../vms/support/guest-client.ts";
import { VmSite } from "../vms/support/site.ts";
import type { TestVm } from "../vms/support/site.ts";
import { PATH } from "../volumes/rig.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";

/** Real guests with an agent, on a shared volume and on Ceph's images. */

const WHOLE_LINES = `awk '$0 == n + 1 { n++ } END { print n + 0 }' /data/lines`;

async function backupsOf(site: VmSite): Promise<Backups> {
  return new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n3");
}

function snapshotsOf(site: VmSite, { name }: TestVm): Promise<VmSnapshot[]> {
  return site.cluster.json("n3", "vm", "snapshot", "list", name);
}

async function checkLines({ guest }: TestVm, acknowledged: number): Promise<void> {
  await guest.untilReady();
  const whole = Number(await guest.run(WHOLE_LINES));
  checkSafety("lost write", () => assert.ok(whole >= acknowledged, `${whole} of ${acknowledged} lines`));
  assert.equal(await guest.run("cat /data/later 2> /dev/null; cat /data/cached"), "cached");
}

/** @returns the lines that the last backup must have */
async function backUpAndRestore(site: VmSite, backups: Backups, vm: TestVm): Promise<number> {
  const { name, guest } = vm;
  await site.start(vm);
  await guest.run("head -c 24m /dev/urandom > /data/large; sync");
  const lines = new LineWriter(guest);
  await lines.start();

  const first = await backups.startSlowly(name);
  await lines.untilMore();
  await backups.muster(`role move ${name} --migration live`);
  await backups.until(name, "is repeated", ({ state }) => state === "Succeeded");
  assert.notEqual((await site.cluster.group("n3", name)).ownerNode, first);
  const kept = async (): Promise<string[]> => (await snapshotsOf(site, vm)).map((one) => one.name.slice(-8));
  assert.deepEqual(await kept(), await backups.idsOf(name));

  // Only a freeze writes this file to the disk in time.
  await guest.run("echo 0 > /proc/sys/vm/dirty_writeback_centisecs; echo cached > /data/cached");
  const { acknowledged } = lines;
  await backups.muster(`backup run --roles ${name}`);
  const { consistency, increments, id } = (await backups.until(name, "is done", () => true)).last!;
  assert.deepEqual([consistency, increments, await kept()], ["application", 1, [id]]);
  assert.match(await backups.restic(`dump --no-lock --tag backup=${id},complete latest /manifest.json`), /"wasFrozen"/);
  await lines.untilMore();
  lines.stop();
  await guest.run("echo later > /data/later; sync");

  // The copy goes to the other kind of storage.
  const place = vm.source.startsWith("/") ? `--rbd ${CEPH_POOL}` : `--volume ${basename(PATH)}`;
  await site.leaveOwnerOfRemovedImage(`${name}-old-disk0`);
  await backups.muster(`backup restore ${name} --as ${name}-old ${place}`);
  const copy = await site.cluster.json<VmView>("n3", "vm", "show", `${name}-old`);
  assert.match(copy.hardware!.disks[0]!.source, new RegExp(`${name}-old[-/]disk0`));
  assert.deepEqual([copy.hardware!.networks, copy.hardware!.uuid === vm.uuid], [[], false]);
  assert.equal(copy.hardware!.disks[0]!.kind, vm.source.startsWith("/") ? "rbd" : "file");
  await backups.muster(`vm start ${name}-old`);
  await backups.muster(`vm stop ${name}-old --turn-off`);
  await backups.muster(`vm delete ${name}-old --delete-files`);

  // It no longer reacts to its power button.
  await guest.run("kill -STOP $(pidof dd)");
  await backups.muster(`vm set ${name} --memory 128M`);
  assert.match(await backups.muster(`backup restore ${name} --in-place`), /Set Memory of/);
  await checkLines(vm, acknowledged);
  await backups.muster(`backup undo ${name}`);
  await guest.untilReady();
  assert.equal(await guest.run("cat /data/later"), "later");
  await backups.muster(`backup undo ${name}`);
  await backups.muster(`backup discard ${name}`);
  await checkLines(vm, acknowledged);
  if (vm.source.startsWith("/")) {
    const mebibytes = Number(await sh(site.lab.host("n1"), `stat --format=%s ${vm.source}`)) / 1024 ** 2;
    assert.ok(mebibytes < 100, `the thin disk of 256 MiB now takes ${mebibytes} MiB`);
  }
  return acknowledged;
}

test(
  "guests are backed up while they write and migrate, and boot in a new cluster",
  { timeout: 1_800_000 },
  async (t) => {
    const kept = mkdtempSync(join(tmpdir(), "muster-repository-"));
    try {
      const saved = await VmSite.with({}, async (site) => {
        const backups = await backupsOf(site);
        await backups.setUp();
        const [onVolume, onImage] = [
          await site.createVm("web", { disk: "volume" }),
          await site.createVm("mail", { disk: "rbd" }),
        ];
        // The runner takes ten minutes without a result for a hang, so each guest is a test of its own.
        const counts: number[] = [];
        for (const vm of [onVolume, onImage])
          await t.test(`the guest with the disk ${vm.name === "web" ? "on a volume" : "in Ceph"}`, async () => {
            counts.push(await backUpAndRestore(site, backups, vm));
          });
        assert.equal(counts.length, 2, "the new cluster needs the backups of both guests");
        await sh(site.lab.host("n1"), `echo notes > ${PATH}/notes`);
        await backups.muster("vm stop mail");
        await backups.muster("backup run");
        await backups.untilCleanedUp();
        assert.deepEqual(
          [(await snapshotsOf(site, onImage)).length, await sh(site.lab.host("n1"), `ls ${PATH}/.snap`)],
          [1, ""],
        );
        cpSync(backups.target.repository, kept, { recursive: true });
        return [onVolume, onImage].map((vm, at) => ({ vm, count: counts[at]! }));
      });
      await VmSite.with({ hasVolume: false }, async (site) => {
        const backups = await backupsOf(site);
        cpSync(kept, backups.target.repository, { recursive: true });
        await backups.addTarget();
        await backups.muster("backup restore --all");
        await backups.muster("vm start mail");
        for (const { vm, count } of saved)
          await checkLines({ ...vm, guest: new GuestClient(site.lab.client, vm.guest.address) }, count);
        const notes = (): Promise<string> => sh(site.lab.host("n2"), `cat ${PATH}/notes`);
        assert.equal(await notes(), "notes");

        // The volume is restored around its running guest.
        const volume = `'${basename(PATH)} volume'`;
        await backups.muster("backup target adopt nas");
        await sh(site.lab.host("n2"), `echo later > ${PATH}/notes`);
        await backups.muster(`backup restore ${volume} --in-place`);
        assert.equal(await notes(), "notes");
        await backups.muster(`backup undo ${volume}`);
        await backups.muster(`backup discard ${volume}`);
        assert.equal(await notes(), "later");
        await sh(site.lab.host("n2"), `test -s ${saved[0]!.vm.source}`);
      });
    } finally {
      rmSync(kept, { recursive: true, force: true });
    }
  },
);

test("a guest thaws when the service or its agent dies, and a lost snapshot or agent is reported", () =>
  VmSite.with({ hasCeph: false }, async (site) => {
    const backups = await backupsOf(site);
    const vm = await site.createVm("web", {
      disk: "directory",
      values: { Firmware: "uefi", HeartbeatTimeout: 0, Memory: 256 },
    });
    const host = site.lab.host(await site.start(vm));
    await backups.setUp("--roles web");
    await vm.guest.run("head -c 24m /dev/urandom > /data/large; sync");

    await backups.startSlowly("web");
    const [{ name }] = (await snapshotsOf(site, vm)) as [VmSnapshot];
    const request = { execute: "blockdev-snapshot-delete-internal-sync", arguments: { device: "disk0", name } };
    const script = `const s = require("net").connect("${vmSockets(vm.uuid).control}"); setTimeout(process.exit, 2000);
      s.write('{"execute": "qmp_capabilities"}${JSON.stringify(request)}')`;
    await host.run([process.execPath, "-e", script]);
    await backups.until("web", "fails", ({ reason }) => /was deleted meanwhile/.test(reason));
    assert.deepEqual(await backups.idsOf("web"), []);
    await backups.muster("backup run");
    assert.match(await backups.restic("ls latest --tag part=0"), /uefi-variables.fd/);

    const write = (limitMs: number) => vm.guest.attempt("date > /data/now && echo written", limitMs);
    const freeze = async () => {
      const client = `require("net").connect("${vmSockets(vm.uuid).freeze}").pipe(process.stdout)`;
      const child = host.spawn([process.execPath, "-e", client], { stdio: ["ignore", "pipe", "ignore"] });
      assert.equal(String(await new Promise((resolve) => child.stdout!.once("data", resolve))), "ok\n");
      assert.equal(await write(2_000), null);
      return () => sh(host, "kill -KILL $(pgrep -f '[n]et.*freeze')");
    };
    await (
      await freeze()
    )();
    assert.equal(await write(10_000), "written");

    await freeze();
    await vm.guest.run("cd /; mv /bin/qemu-ga /bin/gone; kill -KILL $(pidof qemu-ga)");
    await until("the guest thaws itself", async () => (await write(5_000)) === "written");

    assert.match(await backups.muster("backup run"), /file systems were not frozen/);
    assert.equal((await backups.until("web", "is done", () => true)).last!.consistency, "crash");
  }));
