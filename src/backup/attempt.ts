import { rm, writeFile } from "node:fs/promises";
import { manifestTags, partTags } from "../model/backups/catalogue.ts";
import { MANIFEST_FILE, MANIFEST_FORMAT } from "../model/backups/contents.ts";
import type { BackupManifest, BackupPart, BackupSource } from "../model/backups/contents.ts";
import { CONSISTENCIES, PROBLEM_LENGTH_MAX } from "../model/backups/records.ts";
import type { BackupJob, Consistency, LastBackup } from "../model/backups/records.ts";
import type { StoredBackup } from "../model/backups/views.ts";
import { captureMariadb, capturePostgresql } from "./databases.ts";
import { captureFiles } from "./files.ts";
import { captureGuest } from "./guests.ts";
import { Hooks } from "./hooks.ts";
import type { Capture, Reading } from "./reading.ts";
import type { Repository, SnapshotOptions } from "./repository.ts";

/** One attempt to back up a role, or the cluster's configuration. */

export interface Attempt extends Pick<Reading, "signal" | "spool" | "snapshotDisk"> {
  readonly repository: Repository;
  readonly backup: Pick<StoredBackup, "id" | "clusterId" | "job" | "role" | "atWallMs">;
  readonly clusterName: string;
  readonly hooks: Pick<BackupJob, "before" | "after">;
  readonly sources: readonly BackupSource[];
  readonly settings: Pick<BackupManifest, "role" | "cluster" | "rolesWithData">;
  readonly onProgress: (readBytes: number) => void;
  /** A snapshot could not be removed. */
  readonly onLeftover: () => void;
}

/**
 * The target is tried before the role is touched, and the manifest is stored last, when each source has checked what
 * was read from it.
 *
 * @throws Error, as a clause; RepositoryLocked; the reason of the signal
 */
export async function makeBackup(attempt: Attempt): Promise<LastBackup> {
  const { repository, backup, clusterName: host, spool, signal } = attempt;
  await repository.probe();
  const parts: BackupPart[] = [];
  const notes: string[] = [];
  const undos: (() => Promise<unknown>)[] = [];
  let [sizeBytes, addedBytes] = [0, 0];
  const store: Reading["store"] = async (part, save) => {
    const onProgress = (bytes: number): void => attempt.onProgress(sizeBytes + bytes);
    const stored = await save({ host, tags: partTags(backup, parts.length), onProgress } satisfies SnapshotOptions);
    parts.push({ ...part, sizeBytes: stored.sizeBytes });
    [sizeBytes, addedBytes] = [sizeBytes + stored.sizeBytes, addedBytes + stored.addedBytes];
    return stored.sizeBytes;
  };
  const reading: Reading = {
    ...attempt,
    id: backup.id,
    store,
    note: (text) => void notes.push(text),
    defer: (undo) => void undos.push(undo),
  };
  let consistency: Consistency;
  try {
    consistency = await readSources(attempt, reading);
  } finally {
    for (const undo of undos.reverse()) await undo().catch(attempt.onLeftover);
  }
  signal.throwIfAborted();
  const manifest: BackupManifest = { format: MANIFEST_FORMAT, consistency, notes, parts, ...attempt.settings };
  const path = `${spool}/${MANIFEST_FILE}`;
  // From a stream, restic would store half of it if this process died.
  await writeFile(path, JSON.stringify(manifest, null, 2), { mode: 0o600 });
  if (parts.length === 0) sizeBytes = JSON.stringify(manifest).length;
  const tags = manifestTags({ ...backup, consistency, sizeBytes }, parts.length);
  addedBytes += (await repository.storePath(path, { host, tags }).finally(() => rm(path))).addedBytes;
  return { id: backup.id, consistency, sizeBytes, addedBytes, note: notes.join(" ").slice(0, PROBLEM_LENGTH_MAX) };
}

async function readSources({ sources, hooks, backup, signal }: Attempt, reading: Reading): Promise<Consistency> {
  if (backup.role === null) return "application";
  const commands = new Hooks(hooks, { MUSTER_ROLE: backup.role, MUSTER_BACKUP: backup.id });
  try {
    await commands.before(signal);
    const captures: Capture[] = [];
    for (const source of sources) captures.push(...(await capture(source, reading)));
    if (captures.length > 1) reading.note("Each of its disks and databases is from an instant of its own.");
    // A role that the first command has paused must not wait for the target.
    if (captures.every(({ isFixed }) => isFixed)) await commands.after();
    for (const one of captures) await one.store();
    await commands.after();
    return CONSISTENCIES[Math.max(0, ...captures.map(({ consistency }) => CONSISTENCIES.indexOf(consistency)))]!;
  } finally {
    await commands.after().catch(() => undefined);
  }
}

async function capture(source: BackupSource, reading: Reading): Promise<Capture[]> {
  switch (source.kind) {
    case "files":
      return captureFiles(source, reading);
    case "guest":
      return [await captureGuest(source, reading)];
    case "postgresql":
      return [capturePostgresql(source, reading)];
    case "mariadb":
      return [await captureMariadb(source, reading)];
  }
}
