import { mkdir } from "node:fs/promises";
import { basename } from "node:path";
import type { FilesSource, SnapshotMethod } from "../../model/backups/contents.ts";
import { SNAPSHOT_PREFIX } from "../../model/backups/records.ts";
import { rbdImageOf } from "../../model/storage/rbd.ts";
import { hangSignal } from "../../platform/clock.ts";
import { run as runCeph } from "../storage/ceph/programs.ts";
import { mountsOf } from "../storage/mounts.ts";
import { cephRemove, cephSnapshots } from "../storage/pools/ceph.ts";
import { run, script } from "./programs.ts";

/** Opens and removes the snapshots from which backups read files. Errors are clauses. */

/** A snapshot is mounted under the same name each time, because restic compares only what has the same path. */
const MOUNTS = "/run/muster-backup";
const MOUNT_OPTIONS = { ext4: "ro,noload", xfs: "ro,norecovery,nouuid" } as const;
const CLEANUP_LIMIT_MS = 60_000;

export function isMountedSnapshot(path: string): boolean {
  return path.startsWith(`${MOUNTS}/`);
}

/** @returns its path; null = Ceph refuses it */
export async function snapshotCephfs(source: FilesSource, signal: AbortSignal): Promise<string | null> {
  await removeSnapshotsOfFiles(source);
  const path = `${source.directory}/.snap/${SNAPSHOT_PREFIX}`;
  return run({ command: ["mkdir", path] }, signal).then(
    () => path,
    () => (signal.throwIfAborted(), null),
  );
}

/** @param snapshot its `device` is null if it is in Ceph @returns where it is mounted */
export async function mountSnapshot(
  { shownAt }: FilesSource,
  method: Extract<SnapshotMethod, { kind: "disk" }>,
  snapshot: { readonly name: string; readonly device: string | null },
  signal: AbortSignal,
): Promise<string> {
  const device = snapshot.device ?? (await mapSnapshot(method.disk, snapshot.name));
  const path = `${MOUNTS}/${encodeURIComponent(method.disk.id)}/${basename(shownAt)}`;
  await mkdir(path, { recursive: true, mode: 0o700 });
  const options = `${MOUNT_OPTIONS[method.fileSystem]},nosuid,nodev,noexec`;
  await run({ command: ["mount", "--no-canonicalize", "-t", method.fileSystem, "-o", options, device, path] }, signal);
  return path;
}

async function mapSnapshot(disk: Parameters<typeof rbdImageOf>[0], name: string): Promise<string> {
  const image = rbdImageOf(disk);
  const options = `noshare,noudev,osd_request_timeout=${image.timeoutSeconds}`;
  return (await runCeph(image, "rbd", ["device", "map", "--options", options, `${image.path}@${name}`])).trim();
}

/** A device of Ceph is unmapped also if it was never mounted. */
const RELEASE = `for path; do umount --lazy "$path"; rmdir "$path" "\${path%/*}" || :; done
for device in /sys/bus/rbd/devices/*; do
  grep -qs ^${SNAPSHOT_PREFIX} "$device/current_snap" || continue
  echo "\${device##*/} force" > /sys/bus/rbd/remove_single_major || echo "\${device##*/} force" > /sys/bus/rbd/remove
done`;

/** Unmounts the snapshots of all backups on this node. None may be running. */
export async function releaseSnapshots(): Promise<void> {
  const paths = mountsOf("self").flatMap(({ path }) => (isMountedSnapshot(path) ? path : []));
  await run({ command: script(RELEASE, ...paths) }, hangSignal(CLEANUP_LIMIT_MS, "the disk of a snapshot"));
}

/** A pool of LVM erases its own, as soon as they are unmounted (core/backups/duties.ts). */
export async function removeSnapshotsOfFiles({ snapshot: method, directory }: FilesSource): Promise<void> {
  if (method.kind === "cephfs") {
    // A snapshot that another node has removed seems to exist until rmdir fails (findings/ceph-fuse-stale-snapshot.sh).
    const command = script('rmdir "$1" || [ ! -e "$1" ]', `${directory}/.snap/${SNAPSHOT_PREFIX}`);
    await run({ command }, hangSignal(CLEANUP_LIMIT_MS, directory));
  }
  if (method.kind !== "disk") return;
  await releaseSnapshots();
  const { id, settings } = method.disk;
  for (const { name } of method.copy === null ? await cephSnapshots({ id, settings }) : [])
    if (name.startsWith(SNAPSHOT_PREFIX)) await cephRemove({ id, settings, snapshot: name });
}
