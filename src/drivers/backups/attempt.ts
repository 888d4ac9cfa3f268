import { rm, writeFile } from "node:fs/promises";
import { MANIFEST_FILE, MANIFEST_FORMATS } from "../../model/backup-manifest.ts";
import type { BackupManifest } from "../../model/backup-manifest.ts";
import { manifestTags, partTags } from "../../model/backups/catalogue.ts";
import type { BackupChain, BackupMethod } from "../../model/backups/chains.ts";
import type { BackupPart, BackupSource, FilesSource } from "../../model/backups/contents.ts";
import { CONSISTENCIES, PROBLEM_LENGTH_MAX } from "../../model/backups/records.ts";
import type { BackupJob, Consistency, LastBackup } from "../../model/backups/records.ts";
import type { StoredBackup } from "../../model/backups/views.ts";
import { storeBelongings } from "./belongings.ts";
import type { NodeBelongings } from "./belongings.ts";
import { captureMariadb, capturePostgresql } from "./databases.ts";
import { captureFiles } from "./files.ts";
import { captureGuest } from "./guests.ts";
import { Hooks } from "./hooks.ts";
import { noteOnOmissions, omissionsOf } from "./omissions.ts";
import { shownPath } from "./path-lists.ts";
import type { Capture, Reading } from "./reading.ts";
import type { Repository, SnapshotOptions, Stored } from "./repository.ts";

/** One attempt to back up a role, or the cluster's configuration. */

export interface Attempt extends Pick<Reading, "signal" | "spool" | "snapshotDisk" | "chains" | "parentOfFiles"> {
  readonly repository: Repository;
  readonly backup: Pick<
    StoredBackup,
    "id" | "clusterId" | "job" | "role" | "atWallMs" | "roleId" | "run" | "clusterName"
  >;
  readonly clusterName: string;
  readonly hooks: Pick<BackupJob, "before" | "after">;
  readonly sources: readonly BackupSource[];
  readonly settings: Pick<
    BackupManifest,
    "role" | "cluster" | "rolesWithData" | "checkpoints" | "types" | "generation"
  >;
  readonly belongings?: NodeBelongings;
  readonly onProgress: (readBytes: number) => void;
  /** A snapshot could not be removed. */
  readonly onLeftover: () => void;
}

export interface MadeBackup extends LastBackup {
  readonly isPartial?: true;
  /** The full ids of restic's snapshots: the parts, and then the manifest. */
  readonly snapshots: string[];
  readonly chain?: BackupChain;
}

/**
 * The target is tried before the role is touched, and the manifest is stored last, when each source has checked what
 * was read from it.
 *
 * @throws Error, as a clause; RepositoryLocked; ChainBroken; the reason of the signal
 */
export async function makeBackup(attempt: Attempt): Promise<MadeBackup> {
  const conclusions: Parameters<Reading["conclude"]>[0][] = [];
  let made: MadeBackup | undefined;
  try {
    return (made = await storeAll(attempt, (finish) => void conclusions.push(finish)));
  } finally {
    for (const finish of conclusions) await finish(made !== undefined).catch(attempt.onLeftover);
  }
}

async function storeAll(attempt: Attempt, conclude: Reading["conclude"]): Promise<MadeBackup> {
  const { repository, backup, clusterName: host, spool, signal } = attempt;
  await repository.probe();
  const parts: BackupPart[] = [];
  const snapshots: string[] = [];
  const notes: string[] = [];
  const undos: (() => Promise<unknown>)[] = [];
  let sizeBytes = 0;
  let addedBytes = 0;
  let ofGuest: BackupMethod & Pick<MadeBackup, "chain"> = {};
  const files = { count: 0, readCount: 0 };
  const store: Reading["store"] = async (part, save, mounts = []) => {
    const onProgress = (bytes: number): void => attempt.onProgress(sizeBytes + bytes);
    const stored = await save({ host, tags: partTags(backup, parts.length), onProgress } satisfies SnapshotOptions);
    if (part.kind !== "files" || stored.unread.includes(part.name)) requireWhole(stored);
    const ofFiles = part.kind === "files" && { fileCount: stored.fileCount, ...omissionsOf(stored, mounts) };
    parts.push({ sizeBytes: stored.sizeBytes, ...part, ...ofFiles });
    snapshots.push(stored.snapshot);
    if (part.kind === "files") {
      files.count += stored.fileCount;
      files.readCount += stored.fileCount - (stored.unchangedCount ?? 0);
    }
    sizeBytes = sizeBytes + stored.sizeBytes;
    addedBytes = addedBytes + stored.addedBytes;
    return { position: parts.length - 1, sizeBytes: stored.sizeBytes };
  };
  const reading: Reading = {
    ...attempt,
    id: backup.id,
    atWallMs: backup.atWallMs,
    store,
    note: (text) => void notes.push(text),
    defer: (undo) => void undos.push(undo),
    conclude,
    describeGuest: (method, chain) => (ofGuest = { ...method, ...(chain && { chain }) }),
  };
  let consistency: Consistency;
  try {
    consistency = await readSources(attempt, reading);
  } finally {
    for (const undo of undos.reverse()) await undo().catch(attempt.onLeftover);
  }
  if (attempt.belongings !== undefined) await storeBelongings(attempt.belongings, reading);
  signal.throwIfAborted();
  const lack = noteOnOmissions(parts);
  // The note about omissions comes first, because the cluster keeps only the beginning of the notes.
  if (lack !== null) notes.unshift(lack);
  const partial = lack !== null && ({ isPartial: true } as const);
  const format = MANIFEST_FORMATS[parts.some(({ increments }) => increments) ? "withIncrements" : "plain"];
  const hasRunningGuest = attempt.sources.some((one) => one.kind === "guest" && one.isRunning);
  const frozen = hasRunningGuest && consistency === "application" && ({ wasFrozen: true } as const);
  const manifest: BackupManifest = { format, consistency, ...frozen, notes, parts, ...attempt.settings };
  const path = `${spool}/${MANIFEST_FILE}`;
  // From a stream, restic would store half of it if this process died.
  await writeFile(path, JSON.stringify(manifest, null, 2), { mode: 0o600 });
  if (parts.length === 0) sizeBytes = JSON.stringify(manifest).length;
  const tags = manifestTags({ ...backup, ...partial, ...ofGuest, consistency, sizeBytes }, parts.length);
  const last = await repository.storePath(path, { host, tags }).finally(() => rm(path));
  requireWhole(last);
  return {
    id: backup.id,
    consistency,
    sizeBytes,
    addedBytes: addedBytes + last.addedBytes,
    note: notes.join(" ").slice(0, PROBLEM_LENGTH_MAX),
    ...partial,
    ...(parts.some(({ torn }) => torn) && { isTorn: true }),
    ...ofGuest,
    ...(files.count > 0 && { files }),
    snapshots: await fullIdsOf(repository, [...snapshots, last.snapshot]),
  };
}

function requireWhole({ unread: [first] }: Stored): void {
  if (first !== undefined) throw new Error(`restic could not read ${shownPath(first)}`);
}

/** Anyone with the password could add a snapshot with the same short id. */
async function fullIdsOf(repository: Repository, snapshots: string[]): Promise<string[]> {
  if (snapshots.every((id) => id.length === 64)) return snapshots;
  const all = await repository.idsOf("snapshots");
  return snapshots.map((short) => {
    const found = all.filter((id) => id.startsWith(short));
    if (found.length !== 1) throw new Error(`the target has ${found.length} snapshots with the id ${short}`);
    return found[0]!;
  });
}

async function readSources({ sources, hooks, backup, signal }: Attempt, reading: Reading): Promise<Consistency> {
  if (backup.role === null) return "application";
  const commands = new Hooks(hooks, { MUSTER_ROLE: backup.role, MUSTER_BACKUP: backup.id });
  try {
    await commands.before(signal);
    const captures: Capture[] = [];
    // The disks are captured together, where the first of them has its turn.
    const disks = sources.filter((source) => source.kind === "files");
    let ofDisks: Map<FilesSource, Capture> | undefined;
    for (const source of sources) {
      if (source.kind === "files") ofDisks ??= await captureFiles(disks, reading);
      const one = source.kind === "files" ? ofDisks!.get(source) : await capture(source, reading);
      if (one !== undefined) captures.push(one);
    }
    if (captures.length > 1 && sources.length > disks.length)
      reading.note("Each of its guests and databases is from an instant of its own.");
    // A role that the first command has paused must not wait for the target.
    if (captures.every(({ isFixed }) => isFixed)) await commands.after();
    for (const one of captures) await one.store();
    await commands.after();
    return CONSISTENCIES[Math.max(0, ...captures.map(({ consistency }) => CONSISTENCIES.indexOf(consistency)))]!;
  } finally {
    await commands.after().catch(() => undefined);
  }
}

async function capture(source: Exclude<BackupSource, FilesSource>, reading: Reading): Promise<Capture> {
  switch (source.kind) {
    case "guest":
      return captureGuest(source, reading);
    case "postgresql":
      return capturePostgresql(source, reading);
    case "mariadb":
      return captureMariadb(source, reading);
  }
}
