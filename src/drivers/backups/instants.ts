import { mkdtemp } from "node:fs/promises";
import { join, relative } from "node:path";
import type { FilesSource } from "../../model/backups/contents.ts";
import { snapshotNameOf } from "../../model/backups/records.ts";
import { hangSignal } from "../../platform/clock.ts";
import { frozenTogether, whileFrozen } from "../storage/freeze.ts";
import type { Freezer } from "../storage/freeze.ts";
import { mountSnapshot, removeSnapshotsOfFiles, snapshotCephfs } from "./disk-snapshots.ts";
import type { Tree } from "./find.ts";
import { beginCopy, databasesChangedSince, hasChangedSince, hasLiveDatabase } from "./live-databases.ts";
import { run } from "./programs.ts";
import type { Reading } from "./reading.ts";

/**
 * Gives a backup the files of all disks of a role as of one instant, because a database can have its data on one and
 * its log on another. Where that fails, it finds the databases that may be torn. Errors are clauses.
 */

const REMOVAL_LIMIT_MS = 600_000;

export interface Disk {
  readonly source: FilesSource;
  /** "major:minor" of its device. */
  readonly mount: string;
  /** The relative paths of the mounts that its backup lacks. */
  readonly mounts: readonly string[];
  readonly live: Tree;
}

/** The directory with the files as of one instant, or why there is none, as a clause. */
type Fixed =
  | { readonly path: string; readonly why?: never; readonly isCopy?: true }
  | { readonly path?: never; readonly why: string; readonly isCopy?: never };

export type Instant = Fixed & {
  /** To be called after the read. @returns paths relative to the disk, which may lead to another one */
  findTorn(readSinceWallMs: number): Promise<string[]>;
};

/** Fixes the files of a disk while it is frozen. */
type Task = (freeze: Freezer, isAlone: boolean) => Promise<Fixed>;

export async function fixInstants(disks: readonly Disk[], reading: Reading): Promise<Instant[]> {
  const { signal } = reading;
  let hasDatabase = false;
  if (disks.some(({ source }) => source.snapshot.kind === "none"))
    for (const { live } of disks) hasDatabase ||= await hasLiveDatabase(live, signal);
  const plans: (Task | Fixed)[] = [];
  const beganAtWallMs = Date.now();
  for (const disk of disks) plans.push(await planFor(disk, hasDatabase, reading));
  const hasEarlySnapshot = disks.some(({ source }) => source.snapshot.kind === "cephfs");
  const sinceWallMs = hasEarlySnapshot ? beganAtWallMs : Date.now();
  const tasks = plans.filter((plan) => typeof plan === "function");
  const { fixed, isJoint } = await runTasks(tasks, signal);
  const all = plans.map((plan) => (typeof plan === "function" ? fixed[tasks.indexOf(plan)]! : plan));
  const isApart = (at: number): boolean => !isJoint || typeof plans[at] !== "function" || all[at]!.path === undefined;
  if (disks.length > 1 && disks.some((_, at) => isApart(at))) reading.note("Its disks are not from the same instant.");
  return disks.map((disk, at) => ({
    ...all[at]!,
    async findTorn(readSinceWallMs) {
      if (disks.length > 1) return isApart(at) ? tornAcross(disk, disks, sinceWallMs, signal) : [];
      return all[at]!.path === undefined ? databasesChangedSince(disk.live, readSinceWallMs, signal) : [];
    },
  }));
}

/** Disks that cannot be frozen together are frozen one by one: most roles can still use such a backup. */
async function runTasks(tasks: readonly Task[], signal: AbortSignal): Promise<{ fixed: Fixed[]; isJoint: boolean }> {
  if (tasks.length <= 1)
    return { fixed: await Promise.all(tasks.map((task) => task(whileFrozen, true))), isJoint: true };
  const { results, isJoint } = await frozenTogether(tasks.map((task) => (freeze) => task(freeze, false)));
  const fixed: Fixed[] = [];
  for (const [at, result] of results.entries()) {
    signal.throwIfAborted();
    if (isJoint && result.status === "rejected") throw result.reason;
    const isFinal = result.status === "fulfilled" && (isJoint || result.value.path !== undefined);
    fixed.push(isFinal ? result.value : await tasks[at]!(whileFrozen, true));
  }
  return { fixed, isJoint };
}

/** Any file that has changed on a disk of another instant may belong to a database that has changed on any disk. */
async function tornAcross(disk: Disk, disks: readonly Disk[], sinceWallMs: number, signal: AbortSignal) {
  if (!(await hasChangedSince(disk.live, sinceWallMs, signal))) return [];
  const torn: string[] = [];
  for (const { live, source } of disks)
    for (const path of await databasesChangedSince(live, sinceWallMs, signal))
      torn.push(relative(disk.source.shownAt, join(source.shownAt, path)) || ".");
  return torn;
}

/** @param hasDatabase a disk of the role has a database that is in use */
async function planFor(disk: Disk, hasDatabase: boolean, reading: Reading): Promise<Task | Fixed> {
  const { source } = disk;
  const { snapshot: method } = source;
  if (method.kind === "none") return hasDatabase ? copyToNode(disk, method, reading) : { why: method.why };
  reading.defer(() => removeSnapshotsOfFiles(source));
  if (method.kind === "cephfs") {
    const path = await snapshotCephfs(source, reading.signal);
    return path === null ? { why: "Ceph refuses it. Its user needs the capability 'rws'" } : { path };
  }
  const name = snapshotNameOf(reading.id);
  return async (freeze) => {
    const device = await reading.snapshotDisk(source, name, freeze);
    return { path: await mountSnapshot(source, method, { name, device }, reading.signal) };
  };
}

/** Takes the place of a snapshot. */
async function copyToNode(
  { live, mount }: Disk,
  { diskId, why }: { readonly diskId: string; readonly why: string },
  reading: Reading,
): Promise<Task | Fixed> {
  const { signal } = reading;
  const directory = await mkdtemp(`${reading.spool}/files-`);
  const remove = () => run({ command: ["rm", "-rf", directory] }, hangSignal(REMOVAL_LIMIT_MS));
  reading.defer(remove);
  const failure = ({ message }: Error): Fixed => {
    signal.throwIfAborted();
    return { why: `${why}, and it could not be copied to the node, because ${message}` };
  };
  try {
    const { path, finish } = await beginCopy(live, { id: diskId, number: mount }, directory, signal);
    return (freeze, isAlone) => finish(freeze, isAlone).then(() => ({ path, isCopy: true }), failure);
  } catch (error) {
    await remove();
    return failure(error as Error);
  }
}
