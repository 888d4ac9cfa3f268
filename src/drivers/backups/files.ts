import { readFileSync } from "node:fs";
import { mkdir, mkdtemp } from "node:fs/promises";
import { basename } from "node:path";
import type { FilesSource } from "../../model/backups/contents.ts";
import { SNAPSHOT_PREFIX, snapshotNameOf } from "../../model/backups/records.ts";
import { RESTORE_MARK } from "../../model/backups/replacements.ts";
import { EXPORTS_FILE } from "../../model/file-servers/settings.ts";
import { rbdImageOf } from "../../model/storage/rbd.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { hangSignal } from "../../platform/clock.ts";
import { run as runCeph } from "../storage/ceph/programs.ts";
import { mountsBelow, mountsOf, mountsOn, withoutLinks } from "../storage/mounts.ts";
import { cephRemove, cephSnapshots } from "../storage/pools/ceph.ts";
import { isCephFuseMount } from "../storage/volumes/cephfs/fuse.ts";
import type { Tree } from "./find.ts";
import { findRawLinks } from "./link-targets.ts";
import { copyOfOneInstant, databasesChangedSince, hasLiveDatabase } from "./live-databases.ts";
import { isCovered, LISTED_PATHS_MAX, shownPath } from "./path-lists.ts";
import { run, script } from "./programs.ts";
import type { Capture, Reading, StoredPart } from "./reading.ts";
import { literalPattern } from "./repository.ts";
import type { SnapshotOptions } from "./repository.ts";
import { spaceAt } from "./space.ts";
import { planFiles } from "./unchanged-files.ts";

/** Backs up the files of a disk or volume. Errors are clauses. */

/** A snapshot is mounted under the same name each time, because restic compares only what has the same path. */
const MOUNTS = "/run/muster-backup";
const MOUNT_OPTIONS = { ext4: "ro,noload", xfs: "ro,norecovery,nouuid" } as const;
const CLEANUP_LIMIT_MS = 60_000;
const REMOVAL_LIMIT_MS = 600_000;
/** The files with which Muster checks, serves and restores a disk: exact names at its top. */
export const OWN_FILES: readonly string[] = [".muster-check", ".muster-nfs", EXPORTS_FILE, RESTORE_MARK];

export { mountsBelow };

const HAS_OTHER_FILES = `shopt -s dotglob nullglob; cd "$1"; shift
for name in *; do
  for excluded; do [ "$name" != "$excluded" ] || continue 2; done
  echo "$name"; exit
done`;

/** The name of an entry of the directory that is neither Muster's own nor excluded; "" = it has none. */
export async function anyFileIn(directory: string, excluded: readonly string[], signal: AbortSignal): Promise<string> {
  return (await run({ command: script(HAS_OTHER_FILES, directory, ...OWN_FILES, ...excluded) }, signal)).slice(0, -1);
}

/** "major:minor" of what is mounted there. @throws Error, because the empty directory below would be taken for it */
export function mountAt(directory: string): string {
  const mount = mountsOn(directory).at(-1);
  // A volume that is not mounted has an empty tmpfs in its place.
  if (mount === undefined || mount.type === "tmpfs") throw new Error(`${directory} is not mounted`);
  return mount.number;
}

/** The size of the disk that is mounted there. */
export function diskBytesAt(directory: string): number {
  return 512 * Number(readFileSync(`/sys/dev/block/${mountAt(directory)}/size`, "utf8"));
}

/** @returns nothing if the disk holds only a guest or a database, which is then not frozen for nothing */
export async function captureFiles(source: FilesSource, reading: Reading): Promise<Capture[]> {
  const { resource, directory, shownAt, excluded } = source;
  const { repository, signal } = reading;
  const mount = mountAt(directory);
  const holdsOthers = excluded.some((path) => path !== "lost+found");
  const mounts = omittedMountsOf(source, reading);
  if (holdsOthers && mounts.length === 0 && (await anyFileIn(directory, excluded, signal)) === "") return [];
  // restic would store a link itself. --one-file-system does not stop at a bind mount of the same file system.
  const unwanted = [...OWN_FILES, ...excluded];
  const covered = mountsBelow(directory).filter((one) => mounts.includes(one));
  const live = { path: withoutLinks(directory), excluded: [...unwanted, ...covered] };
  const taken = await takeSnapshot(source, reading);
  const { path: snapshot = null, why } =
    taken.why === undefined ? taken : await copyToNode(source, live, taken.why, reading);
  if (why !== undefined) reading.note(`${shownAt} was read without a snapshot: ${why}.`);
  const tree = snapshot === null ? live : { path: snapshot, excluded: unwanted };
  const { path } = tree;
  const patterns = tree.excluded.map((one) => literalPattern(`${path}/${one}`));
  const store = async (): Promise<void> => {
    const { usedBytes, freeBytes = Infinity } = (await spaceAt(taken.path ?? directory, signal)) ?? {};
    const place = { resource, name: basename(path), shownAt };
    const now = {
      ...place,
      tree,
      atWallMs: reading.atWallMs,
      hasUnstableInodes: snapshot !== null && isCephFuse(source),
    };
    const { comparison, ...lastRead } = await planFiles(repository, reading.parentOfFiles, now);
    const { links = [], lost = [] } = (await repository.keepsRawLinks()) ? {} : await findRawLinks(tree, signal);
    const save = async (options: SnapshotOptions): Promise<StoredPart> => {
      const beganAtWallMs = Date.now();
      const stored = await repository.storePath(path, { ...options, comparison }, patterns, snapshot === null);
      const torn = snapshot === null ? await databasesChangedSince(live, beganAtWallMs, signal) : [];
      const unread = [...stored.unread, ...lost.map((one) => `${place.name}/${one}`)];
      return {
        ...stored,
        unread,
        unreadCount: stored.unreadCount + lost.length,
        torn: torn.slice(0, LISTED_PATHS_MAX),
      };
    };
    const part = {
      kind: "files",
      ...place,
      usedBytes,
      excluded,
      ...lastRead,
      ...(links.length > 0 && { links }),
    } as const;
    const { sizeBytes } = await reading.store(part, save, mounts);
    const added = snapshot === null ? omittedMountsOf(source, reading).find((one) => !mounts.includes(one)) : undefined;
    if (added !== undefined) throw new Error(`${shownPath(`${shownAt}/${added}`)} was mounted meanwhile`);
    if (sizeBytes > Math.max(usedBytes ?? 0, freeBytes) && !(await repository.restoresHoles()))
      reading.note(
        `A restore of ${shownAt} needs restic 0.15 or later: this one fills the holes of sparse files, ` +
          `and would need ${roundedSize(sizeBytes)} where ${roundedSize(freeBytes)} are free.`,
      );
    if (mountAt(directory) !== mount) throw new Error(`${directory} was mounted again meanwhile`);
    if (path.startsWith(MOUNTS)) mountAt(path);
  };
  return [{ consistency: snapshot === null ? "none" : "crash", isFixed: snapshot !== null, store }];
}

/** ceph-fuse gives the files of each snapshot other inode numbers. The kernel's client keeps them. */
function isCephFuse({ snapshot, directory }: FilesSource): boolean {
  const mount = mountsOn(directory).at(-1);
  return snapshot.kind === "cephfs" && mount !== undefined && isCephFuseMount(mount);
}

/** Users of a volume see the mounts below another directory than the one that is read. */
function omittedMountsOf({ directory, shownAt, excluded }: FilesSource, { sources }: Reading): string[] {
  const disks = sources.flatMap((one) => (one.kind === "files" ? withoutLinks(one.directory) : []));
  const mounts = [withoutLinks(directory), withoutLinks(shownAt)].flatMap((top) =>
    mountsBelow(top).filter((one) => !disks.includes(`${top}/${one}`)),
  );
  const unwanted = new Set([...OWN_FILES, ...excluded]);
  return [...new Set(mounts)].filter((one) => !isCovered(one, unwanted));
}

/** The directory with the files as of one instant, or why there is none, as a clause. */
type Instant = { readonly path: string; readonly why?: never } | { readonly path?: never; readonly why: string };

/** Takes the place of a snapshot, for a disk with a database that is in use. */
async function copyToNode(
  { snapshot: method }: FilesSource,
  live: Tree,
  why: string,
  reading: Reading,
): Promise<Instant> {
  const { signal } = reading;
  if (method.kind !== "none" || !(await hasLiveDatabase(live, signal))) return { why };
  const directory = await mkdtemp(`${reading.spool}/files-`);
  const remove = () => run({ command: ["rm", "-rf", directory] }, hangSignal(REMOVAL_LIMIT_MS));
  reading.defer(remove);
  try {
    return { path: await copyOfOneInstant(live, { id: method.diskId, number: mountAt(live.path) }, directory, signal) };
  } catch (error) {
    signal.throwIfAborted();
    await remove();
    return { why: `${why}, and it could not be copied to the node, because ${(error as Error).message}` };
  }
}

async function takeSnapshot(source: FilesSource, reading: Reading): Promise<Instant> {
  const { snapshot: method, directory, shownAt } = source;
  const { signal } = reading;
  if (method.kind === "none") return { why: method.why };
  reading.defer(() => removeSnapshotsOfFiles(source));
  if (method.kind === "cephfs") {
    await removeSnapshotsOfFiles(source);
    const path = `${directory}/.snap/${SNAPSHOT_PREFIX}`;
    return run({ command: ["mkdir", path] }, signal).then(
      () => ({ path }),
      () => (signal.throwIfAborted(), { why: "Ceph refuses it. Its user needs the capability 'rws'" }),
    );
  }
  const name = snapshotNameOf(reading.id);
  const device = (await reading.snapshotDisk(source, name)) ?? (await mapSnapshot(method.disk, name));
  const path = `${MOUNTS}/${encodeURIComponent(method.disk.id)}/${basename(shownAt)}`;
  await mkdir(path, { recursive: true, mode: 0o700 });
  const options = `${MOUNT_OPTIONS[method.fileSystem]},nosuid,nodev,noexec`;
  await run({ command: ["mount", "--no-canonicalize", "-t", method.fileSystem, "-o", options, device, path] }, signal);
  return { path };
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
  const paths = mountsOf("self").flatMap(({ path }) => (path.startsWith(`${MOUNTS}/`) ? path : []));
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
