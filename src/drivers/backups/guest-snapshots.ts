import { dirname } from "node:path";
import { savedDisksOf } from "../../model/backups/contents.ts";
import type { GuestSource } from "../../model/backups/contents.ts";
import { SNAPSHOT_PREFIX } from "../../model/backups/records.ts";
import type { JobControl } from "../../model/operations.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk, VmSpec } from "../../model/vms/spec.ts";
import { changeSnapshot, listSnapshots } from "../qemu/disk-changes.ts";
import { Pins } from "../qemu/pins.ts";
import { pinDisk } from "../qemu/vm-files.ts";
import { spaceOfPool } from "../storage/ceph/programs.ts";
import { mountOfPath, mountsOf } from "../storage/mounts.ts";
import type { Mount } from "../storage/mounts.ts";
import { isCephFuseMount } from "../storage/volumes/cephfs/fuse.ts";
import { changesOf } from "./changed-extents.ts";
import { spaceAt } from "./space.ts";

/** The snapshots that backups take of a guest's disks, and keep. Errors are clauses. */

/** A snapshot is never cancelled. */
export const UNCANCELLED: JobControl = { signal: new AbortController().signal, progress: () => undefined };

/** File systems on which every QEMU that can open a file sees the locks of the others. */
const WITH_LOCKS = /^(ext[234]|xfs|btrfs|zfs|f2fs|tmpfs|overlay|nfs4?|ceph)$/;
const LOCAL_LOCKS = /(^|,)(nolock|local_lock=(all|posix))(,|$)/;

/** The guest's disks that support snapshots: its qcow2 files and RBD images. */
export function disksWithSnapshots(spec: VmSpec): VmDisk[] {
  return savedDisksOf(spec).filter(
    ({ media, kind, format }) => media === "disk" && (kind === "rbd" || format === "qcow2"),
  );
}

/** Whether a lock on the file keeps the QEMU of any node from opening it. */
export function hasSharedLocks(path: string, mounts: readonly Mount[] = mountsOf("self")): boolean {
  const mount = mountOfPath(path, mounts, "root");
  if (mount === undefined || path.startsWith("/dev/")) return false;
  return isCephFuseMount(mount) || (WITH_LOCKS.test(mount.type) && !LOCAL_LOCKS.test(mount.options));
}

/**
 * The disks whose snapshots may be changed now. A guest that is off can be started on any node at any moment, and only
 * the lock of `qemu-img` then keeps the two from writing to one file.
 */
export function changeableDisksOf({ spec, isRunning }: GuestSource): VmDisk[] {
  return disksWithSnapshots(spec).filter(({ kind, source }) => isRunning || kind === "rbd" || hasSharedLocks(source));
}

/** The last removal for each guest, by its UUID. Two at once would try to delete the same snapshot. */
const removals = new Map<string, Promise<unknown>>();

/**
 * Removes snapshots of backups, which have a reserved name.
 *
 * @param isLeftOver is asked after the snapshots are listed, so that it knows of any attempt that has taken one
 */
export function removeSnapshotsOfGuest(
  source: GuestSource,
  isLeftOver: (name: string, disk: string) => boolean,
): Promise<void> {
  const { uuid, stateDirectory: directory } = source.spec;
  const vm = { uuid, isRunning: source.isRunning, directory };
  const remove = async (): Promise<void> => {
    for (const disk of changeableDisksOf(source))
      for (const { name } of await listSnapshots({ ...vm, disks: [disk] }))
        if (name.startsWith(SNAPSHOT_PREFIX) && isLeftOver(name, disk.name))
          await changeSnapshot({ ...vm, disks: [disk], action: "delete", name }, UNCANCELLED);
  };
  const removal = (removals.get(uuid) ?? Promise.resolve()).then(remove, remove);
  removals.set(uuid, removal);
  return removal.finally(() => removals.get(uuid) === removal && removals.delete(uuid));
}

/** The data that the disks no longer have, and that this snapshot keeps; null = no disk has it. */
export function bytesOfSnapshot(disks: readonly VmDisk[], name: string, signal: AbortSignal): Promise<number | null> {
  return Pins.with(signal, async (pins) => {
    let bytes: number | null = null;
    for (const disk of disks) {
      const file = disk.kind === "file" ? await pinDisk(pins, disk) : null;
      const { from, formerBytes } = await changesOf({ disk, file }, { from: name, to: null }, signal);
      if (from !== null) bytes = (bytes ?? 0) + formerBytes;
    }
    return bytes;
  });
}

/** @returns a function that names the file system or the pool of Ceph that has a disk. It cannot hang */
export function storageNamer(mounts: readonly Mount[] = mountsOf("self")): (disk: VmDisk) => string {
  return (disk) =>
    disk.kind === "rbd"
      ? `rbd:${rbdDiskOf(disk).pool}`
      : (mountOfPath(disk.source, mounts, "root")?.path ?? disk.source);
}

/** Of that storage; null = not known. */
export async function spaceBeside(disk: VmDisk, signal: AbortSignal) {
  return disk.kind === "rbd" ? spaceOfPool(rbdDiskOf(disk)) : spaceAt(dirname(disk.source), signal);
}
