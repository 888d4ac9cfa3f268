import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import { REPORTED_MAX } from "../../model/backups/inventory.ts";
import { inventoryOf } from "../state/backup-records.ts";
import { findBackupTarget } from "../state/backups.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { matchRecords } from "./inventory.ts";
import type { Listing } from "./inventory.ts";
import { expiredRecords, mayExpire, seriesOf } from "./retention.ts";

/** What a cleanup removes from a target. */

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
    return { entries: [], ids: gone.slice(0, REPORTED_MAX) };
  }
  const expires = isSound && mayExpire(state, name);
  const present = recorded.flatMap(({ record, isPresent }) => (isPresent ? record : []));
  const expired = new Set(expiredRecords(state, name, present));
  const due = recorded.filter(({ record, isPresent }) => record.expiredBy && (!isPresent || expired.has(record)));
  const ids = [...new Set([...deletions, ...(expires ? due : []).map((one) => one.record.id)])].slice(0, REPORTED_MAX);
  const { attempts } = inventoryOf(state, name);
  const kept = present.filter(({ id, isPartial }) => !isPartial && !ids.includes(id));
  const isLeftover = ({ id, clusterId, backup }: CatalogueEntry): boolean =>
    clusterId === state.tables.cluster.get(ONLY)!.id &&
    (backup === null ||
      (attempts.includes(id) &&
        kept.some((one) => seriesOf(one) === seriesOf(backup) && one.atWallMs > backup.atWallMs)));
  const isDeleted = ({ id }: CatalogueEntry): boolean =>
    ids.includes(id) && !recorded.some(({ record }) => record.id === id);
  return {
    ids,
    entries: [
      ...recorded.flatMap(({ record, entry }) => (entry && ids.includes(record.id) ? entry : [])),
      ...others.filter((entry) => isDeleted(entry) || (expires && isLeftover(entry))),
    ],
  };
}
