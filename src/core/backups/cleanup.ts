import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import { REMOVED_MAX } from "../../model/backups/inventory.ts";
import { DAY_MS } from "../../model/backups/records.ts";
import type { BackupJobRecord, BackupTask } from "../../model/backups/records.ts";
import { inventoryOf } from "../state/backup-records.ts";
import { backupTasks, findBackupTarget, targetOfWork, taskOf } from "../state/backups.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { matchRecords } from "./inventory.ts";
import type { Listing } from "./inventory.ts";
import { expiredRecords, mayExpire, seriesOf } from "./retention.ts";

/** When a target is cleaned up, and what that removes. */

/**
 * Whether the cleanup can follow the job's next run instead of this one, and still be within a day of the last. It
 * checks and prunes the whole repository while no backup can be made, which is too much for every hour.
 */
export function mayDeferCleanup(state: ClusterState, job: BackupJobRecord, nowWallMs: number): boolean {
  const { succeededAtWallMs = Infinity, failure } = taskOf(state, { kind: "cleanup", target: job.target });
  // A time in the future comes from a clock that was wrong.
  if (job.nextAtWallMs === null || succeededAtWallMs > nowWallMs) return false;
  const isInTime = Math.max(job.nextAtWallMs, nowWallMs) <= succeededAtWallMs + DAY_MS;
  return isInTime && failure === undefined && mayExpire(state, job.target);
}

/**
 * A cleanup that was deferred has had its day of waiting behind the backups.
 *
 * @returns when the last one began, if backups have followed it and no other is due; otherwise undefined
 */
export function cleanupOwedSince(state: ClusterState, target: string): number | undefined {
  const { succeededAtWallMs: cleanedAtWallMs, dueSinceWallMs } = taskOf(state, { kind: "cleanup", target });
  if (cleanedAtWallMs === undefined || dueSinceWallMs !== undefined) return undefined;
  const isLater = ({ work, succeededAtWallMs = 0 }: BackupTask): boolean =>
    work.kind === "backup" && targetOfWork(state, work) === target && succeededAtWallMs > cleanedAtWallMs;
  return backupTasks(state).some(isLater) ? cleanedAtWallMs : undefined;
}

export interface Removal {
  readonly entries: readonly CatalogueEntry[];
  /** The ids that the cluster forgets afterwards. Some may be gone already. */
  readonly ids: readonly string[];
}

/**
 * What an administrator has deleted, what has expired, and what this cluster's failed attempts have left. From an
 * append-only target it removes nothing, and only forgets what the server has removed.
 *
 * @param isSound false = only what an administrator has deleted
 */
export function removalFrom(state: ClusterState, listing: Listing, isSound: boolean): Removal {
  const { deletions = [], appendOnly = false, name } = findBackupTarget(state, listing.target);
  const { recorded, others } = matchRecords(state, listing);
  if (appendOnly) {
    const gone = recorded.flatMap((one) => (isSound && !one.isPresent && one.mayBeAbsent ? one.record.id : []));
    return { entries: [], ids: gone.slice(0, REMOVED_MAX) };
  }
  const expires = isSound && mayExpire(state, name);
  const present = recorded.flatMap(({ record, isPresent }) => (isPresent ? record : []));
  const expired = new Set(expiredRecords(state, name, present));
  const due = recorded.filter(({ record, isPresent }) => record.expiredBy && (!isPresent || expired.has(record)));
  const ids = [...new Set([...deletions, ...(expires ? due : []).map((one) => one.record.id)])].slice(0, REMOVED_MAX);
  const { attempts } = inventoryOf(state, name);
  const removed = new Set(ids);
  const known = new Set(recorded.map(({ record }) => record.id));
  const kept = present.filter(({ id, isPartial }) => !isPartial && !removed.has(id));
  const isLeftover = ({ id, clusterId, backup }: CatalogueEntry): boolean =>
    clusterId === state.tables.cluster.get(ONLY)!.id &&
    (backup === null ||
      (attempts.includes(id) &&
        kept.some((one) => seriesOf(one) === seriesOf(backup) && one.atWallMs > backup.atWallMs)));
  const isDeleted = ({ id }: CatalogueEntry): boolean => removed.has(id) && !known.has(id);
  return {
    ids,
    entries: [
      ...recorded.flatMap(({ record, entry }) => (entry && removed.has(record.id) ? entry : [])),
      ...others.filter((entry) => isDeleted(entry) || (expires && isLeftover(entry))),
    ],
  };
}
