import assert from "node:assert/strict";
import { before, test } from "node:test";
import { resizeDisk } from "../../../src/drivers/qemu/disk-changes.ts";
import { copyDisk } from "../../../src/drivers/qemu/disk-copy.ts";
import { listen, tcpUri, transfer } from "../../../src/drivers/qemu/migration.ts";
import { MOUNT_OPTIONS } from "../../../src/drivers/storage/volumes/nfs/engine.ts";
import type { VmDisk } from "../../../src/model/vms/spec.ts";
import { BareQemu, checkWritten, emptyDisk, isTrimmed } from "../../vms/support/bare-qemu.ts";
import { shHere, succeeds, until } from "./support.ts";

/** The kernel's NFS server and client, and a QEMU that has given up root. */

const CONTROL = { signal: new AbortController().signal, progress: () => undefined };

before(() =>
  shHere(`exec > /tmp/server.log 2>&1 < /dev/null
    mkdir -p /srv/nas /mnt/nas /mnt/squashed /var/lib/nfs/v4recovery
    mkfs.ext4 -q -b 4096 /dev/ubdb; mount /dev/ubdb /srv/nas; chmod 777 /srv/nas; mkdir -m 777 /srv/nas/squashed
    modprobe nfsd; touch /var/lib/nfs/etab; mount -t nfsd nfsd /proc/fs/nfsd
    mount -t tmpfs -o mode=777 squashed /srv/nas/squashed
    exportfs -i -o rw,sync,no_root_squash,no_subtree_check,fsid=0 127.0.0.1:/srv/nas
    exportfs -i -o rw,sync,root_squash,no_subtree_check,fsid=1 127.0.0.1:/srv/nas/squashed
    rpc.mountd -N 3; rpc.nfsd -N 3 -G 10 -L 10 4; echo Y > /proc/fs/nfsd/v4_end_grace
    mount -t nfs4 -o ${MOUNT_OPTIONS} 127.0.0.1:/ /mnt/nas
    mount -t nfs4 -o ${MOUNT_OPTIONS} 127.0.0.1:/squashed /mnt/squashed
    mkdir -m 700 /mnt/nas/own /mnt/squashed/own; mkdir -m 755 /mnt/nas/open`),
);

async function ownerOf({ source }: VmDisk): Promise<number> {
  return Number(await shHere(`stat --cached=never --format=%u ${source}`));
}

function canOpen(userId: number, { source }: VmDisk): Promise<boolean> {
  return succeeds(`setpriv --reuid=${userId} --regid=${userId} --clear-groups head -c 1 ${source}`);
}

test("a guest writes and trims in its own directory, and its id can open nothing there", async () => {
  const disks = [await emptyDisk("/mnt/nas/own/a.qcow2"), await emptyDisk("/mnt/nas/own/b.raw")];
  const medium: VmDisk = { ...(await emptyDisk("/mnt/nas/own/iso.raw")), media: "cdrom" };
  const added = await emptyDisk("/mnt/nas/own/c.qcow2");
  await BareQemu.with([...disks, medium], null, async (vm) => {
    for (const disk of disks) await vm.write(disk);
    await vm.mirror(disks[1]!, added);
    await vm.write(added);
    for (const disk of [...disks, added]) {
      assert.ok(await isTrimmed(disk), `${disk.source} has kept its space`);
      assert.equal(await canOpen(vm.qemu.user.userId, disk), false);
      await vm.change(disk);
    }
    assert.equal(await ownerOf(medium), 0);
  });
});

test("a guest writes to files that it cannot own: in an open directory, with a link, or with root_squash", async () => {
  const paths = ["nas/open/d.qcow2", "nas/open/e.raw", "nas/own/f.qcow2", "squashed/own/g.qcow2", "squashed/own/h.raw"];
  const disks = await Promise.all(paths.map((path) => emptyDisk(`/mnt/${path}`)));
  await shHere("cd /mnt/nas; ln own/f.qcow2 open/link; chown 2100000001 open/e.raw");
  await BareQemu.with(disks, null, async (vm) => {
    assert.equal(vm.output.filter((line) => line.includes("frees no space")).length, disks.length);
    assert.deepEqual(await Promise.all(disks.map(ownerOf)), [0, 0, 0, 65_534, 65_534]);
    for (const disk of disks) await vm.write(disk);
    await vm.mirror(disks[1]!, await emptyDisk("/mnt/squashed/own/i.qcow2"));
    for (const disk of disks.slice(-2)) await vm.change(disk);
  });
});

test("another id takes a disk at a boot, but not from a guest that runs or migrates", async () => {
  const disk = await emptyDisk("/mnt/nas/own/j.qcow2");
  await shHere(`chown 2100000001 ${disk.source}`);
  await BareQemu.with([disk], null, async (source) => {
    const refused = BareQemu.with([disk], null, async () => undefined);
    await assert.rejects(refused, /lock/);
    await BareQemu.with([disk], "defer", async (target) => {
      assert.equal(await ownerOf(disk), source.qemu.user.userId);
      await source.write(disk);
      const { qmp } = target.qemu;
      // Without `configure`, QEMU does not compare the UUIDs, which give the two their different ids.
      const uri = tcpUri("127.0.0.1", await listen(qmp, "127.0.0.1"));
      await transfer(source.qemu.qmp, { uri, downtimeMs: 60_000, bandwidthMibPerS: 0, ...CONTROL });
      const isLoaded = async () => (await qmp.execute<{ status: string }>("query-migrate")).status === "completed";
      await until("the target has the guest", isLoaded);
      for (const command of ["cont", "stop"]) await qmp.execute(command);
      await target.change(disk);
    });
  });
});

test("a stopped disk is copied and resized", async () => {
  const [from, to] = [await emptyDisk("/tmp/k.raw"), await emptyDisk("/mnt/nas/own/l.qcow2")];
  await BareQemu.with([from], null, (vm) => vm.write(from));
  await copyDisk({ kind: "disk", from, snapshot: null, sizeBytes: 16 * 1024 ** 2 }, to, CONTROL);
  await resizeDisk({ uuid: "", directory: null, isRunning: false, disks: [to], sizeBytes: 1024 ** 4, dryRun: false });
  await checkWritten(to);
  assert.equal(await ownerOf(to), 0);
});
