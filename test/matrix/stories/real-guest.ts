import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { install } from "../../../scripts/testing/packages.ts";
import { HOST_PROGRAMS, QEMU_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { CEPH_POOL } from "../../../src/lab/kernel/ceph.ts";
import type { KernelOptions } from "../../../src/lab/kernel/options.ts";
import type { Lab } from "../../../src/lab/lab.ts";
import type { VmView } from "../../../src/model/vms/requests.ts";
import { SharedDisk } from "../../lab/support/shared-disk.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ask } from "../../storage/rounds/commands.ts";
import { shWith } from "../../support/sh.ts";
import { GuestFiles } from "../../vms/support/guest-files.ts";
import { bootableGuest } from "../../vms/support/guest.ts";
import { BRIDGE, connectBridge, NETWORKS, VmSite } from "../../vms/support/site.ts";
import { VOLUME } from "../../volumes/rig.ts";
import { mount, PATH, SERVERS, startServer } from "./file-servers.ts";
import type { FileServer } from "./file-servers.ts";
import { formCluster, report, VM } from "./migration-rounds.ts";

/**
 * A Linux guest on each kind of storage that `vm create` accepts, except a pool, which the tutorial has. It boots from
 * its disk, makes a file system, writes and trims. Its disk grows, and it is moved, backed up and restored, and
 * that is undone.
 */

const ADDRESS = "10.79.0.100";
const TIMEOUT = "--timeout 5m";
const sh = shWith({ limitMs: 360_000, stopsAtError: true });

interface Place {
  readonly lab: Lab;
  /** A directory that all nodes have, for the backups. */
  readonly shared: string;
}

interface Storage {
  /** Options of `vm create`. */
  readonly options: string;
  readonly migration: "live" | "quick";
  /** Its disk is a block device, which has the image already. */
  readonly isDevice?: boolean;
}

async function runGuest({ lab, shared }: Place, { options, migration, isDevice = false }: Storage): Promise<void> {
  const [host, files] = [lab.host("n1"), new GuestFiles(lab.client, ADDRESS)];
  const muster = (line: string): Promise<void> => sh(host, `muster ${line}`).then(() => report(line));
  const use = async (bootId: string): Promise<void> => {
    await files.write();
    await files.trim();
    await files.verify();
    assert.equal(await files.guest.bootId(), bootId, "the guest was restarted");
    report(`the guest has its ${files.acknowledged.length} files`);
  };
  const image = isDevice ? "" : `--image ${await bootableGuest(ADDRESS)} --size 120M`;
  await muster(`vm create ${VM} ${options} ${image} --memory 160M --bridge ${BRIDGE} ${TIMEOUT}`);
  const bootId = await files.untilBooted();
  await use(bootId);
  if (!isDevice) await muster(`vm resize ${VM} --size 128M`);
  const target = (await ask<VmView>(host, `/v1/machines/${VM}`))!.ownerNode === "n1" ? "n2" : "n1";
  await files.writeDuring(() => muster(`role move ${VM} --to ${target} --migration ${migration} ${TIMEOUT}`));
  await use(bootId);

  await muster(`backup target add vault ${shared}/vault`);
  await muster(`backup job add nightly --roles ${VM} --at 02:00`);
  const saved = await files.stored();
  await muster(`backup run ${TIMEOUT}`);
  await use(bootId);
  const beforeRestore = [...files.acknowledged];
  const restoring = muster(`backup restore ${VM} --in-place ${TIMEOUT}`);
  if (isDevice) {
    await assert.rejects(restoring, /is a device/);
    await muster(`vm stop ${VM} --turn-off`);
    await muster(`vm start ${VM}`);
    return use(await files.untilBooted(bootId));
  }
  await restoring;
  const restoredId = await files.untilBooted(bootId);
  files.acknowledged = saved;
  await files.verify();
  assert.deepEqual(await files.stored(), saved, "the guest has files from after its backup");
  await use(restoredId);
  await muster(`backup undo ${VM} ${TIMEOUT}`);
  files.acknowledged = beforeRestore;
  await use(await files.untilBooted(restoredId));
  await muster(`backup discard ${VM}`);
}

/** Two nodes with their own kernels. */
async function withKernels(more: string[], options: KernelOptions, body: (place: Place) => Promise<void>) {
  const shared = mkdtempSync(join(tmpdir(), "muster-guest-"));
  const kernel = { disks: [2 * 1024 ** 3], memoryMb: 2_048, needsGate: true, ...options };
  const logs = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/output/*.log"];
  await withLab({ hosts: ["n1", "n2", ...more], networks: NETWORKS, visible: [shared], kernel, logs }, async (lab) => {
    for (const name of ["n1", "n2"]) {
      await sh(lab.host(name), "modprobe tun");
      await connectBridge(lab.host(name));
    }
    await formCluster(lab);
    await body({ lab, shared });
  }).finally(() => rmSync(shared, { recursive: true, force: true }));
}

function onFileServer(server: FileServer): Promise<void> {
  return withKernels(["nas"], {}, async (place) => {
    await startServer(place.lab, server);
    for (const name of ["n1", "n2"]) await mount(place.lab, server, place.lab.host(name), server.options.fit);
    await runGuest(place, { options: `--path ${PATH}`, migration: "live" });
  });
}

function onCeph(options: string): Promise<void> {
  install(["ceph-mon", "ceph-osd", "ceph-mds", "ceph-fuse"]);
  return VmSite.with({ profile: "slow" }, (site) => runGuest(site, { options, migration: "live" }));
}

/** @param hasSystemd each host then has its own /dev, so that its mount does not keep the others' devices busy */
function onDevice(hasSystemd: boolean, prepare: (site: VmSite, disk: SharedDisk) => Promise<Storage>): Promise<void> {
  return VmSite.with({ hasCeph: false, hasSystemd, profile: "slow" }, async (site) => {
    const disk = new SharedDisk(`${site.shared}/disk`, 1024 ** 3);
    try {
      await runGuest(site, await prepare(site, disk));
    } finally {
      disk.close();
    }
  });
}

const CASES: Readonly<Record<string, () => Promise<void>>> = {
  "nfs-volume": () =>
    withKernels([], { storage: "iscsi" }, async (place) => {
      const add = `muster disk add ${VOLUME} ${place.lab.storage!.disks[0]!.device} ${TIMEOUT}`;
      await sh(place.lab.host("n1"), `${add}; muster volume add ${VOLUME} ${TIMEOUT}`);
      await runGuest(place, { options: `--volume ${VOLUME}`, migration: "live" });
    }),
  "cephfs-volume": () => onCeph(`--volume ${VOLUME}`),
  rbd: () => onCeph(`--rbd ${CEPH_POOL}`),
  "own-nfs": () => onFileServer(SERVERS.nfs),
  "squashed-nfs": () =>
    onFileServer({ ...SERVERS.nfs, start: `chown nobody /srv/nas; ${SERVERS.nfs.start.replace("no_root", "root")}` }),
  "own-smb": () => onFileServer(SERVERS.smb),
  "cluster-disk": () =>
    onDevice(true, async (site, disk) => {
      for (const host of site.lab.hosts) await disk.attach(host);
      await site.muster("disk", "add", "store", disk.id);
      return { options: "--cluster-disk store", migration: "quick" };
    }),
  path: () =>
    VmSite.with({ hasCeph: false, profile: "slow" }, (site) =>
      runGuest(site, { options: `--path ${site.shared}`, migration: "quick" }),
    ),
  device: () =>
    onDevice(false, async (site, disk) => {
      const device = await disk.attach(site.lab.host("n1"));
      await sh(site.lab.host("n1"), `qemu-img convert -O qcow2 ${await bootableGuest(ADDRESS)} ${device}`);
      return { options: `--path ${site.shared} --disk ${device},format=qcow2`, migration: "quick", isDevice: true };
    }),
};

const run = CASES[process.argv[2] ?? ""];
if (run === undefined) {
  console.log(`Usage: real-guest.ts ${Object.keys(CASES).join("|")}`);
  process.exit(2);
}
install([
  ...HOST_PROGRAMS,
  ...QEMU_PROGRAMS,
  ..."restic nbdcopy modprobe mkfs.ext4 curl smbd systemctl dbus-daemon".split(" "),
]);
await run();
