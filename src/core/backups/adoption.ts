import type { BackupRecord } from "../../model/backups/inventory.ts";
import type { StoredBackup } from "../../model/backups/views.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { inventoryOf } from "../state/backup-records.ts";
import type { ClusterState } from "../state/state.ts";
import { recordOfEntry } from "./attribution.ts";
import { matchRecords } from "./inventory.ts";
import type { Listing } from "./inventory.ts";

/** Which backups `backup target adopt` makes this cluster's own. */

/** The clocks of two clusters may differ by this much. A later date is wrong or forged. */
export const CLOCK_TOLERANCE_MS = 3_600_000;

export interface Adoption {
  /** Oldest first, and all of one cluster. */
  readonly records: readonly BackupRecord[];
  /** A sentence for each backup that is left out. */
  readonly refusals: readonly string[];
}

/** The ids of the clusters that have this id, or had this name at one of the backups. */
export function clustersNamed(backups: readonly StoredBackup[], name: string): Set<string> {
  const named = backups.filter(({ clusterId, clusterName = "" }) => clusterId === name || same(clusterName, name));
  return new Set(named.map(({ clusterId }) => clusterId));
}

/**
 * The complete backups without a record, and those whose snapshots have new ids, as after `restic copy`.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT unless it is clear whose backups are meant
 */
export function adoptionFrom(
  state: ClusterState,
  listing: Listing,
  { fromCluster, nowWallMs }: { readonly fromCluster: string | undefined; readonly nowWallMs: number },
): Adoption {
  const { recorded, others } = matchRecords(state, listing);
  const { attempts } = inventoryOf(state, listing.target);
  const stored = listing.catalogue.flatMap(({ backup }) => backup ?? []);
  const named = fromCluster === undefined ? null : clustersNamed(stored, fromCluster);
  if (named?.size === 0)
    throw invalid("--from-cluster", `no backup is of a cluster '${fromCluster}'. See: muster backup list`);
  const candidates = [
    ...others.flatMap((entry) =>
      entry.backup && !attempts.includes(entry.id) ? { entry, record: recordOfEntry(entry) } : [],
    ),
    ...recorded.flatMap(({ record, entry, isPresent }) =>
      !isPresent && entry?.backup ? { entry, record: { ...record, snapshots: entry.snapshots } } : [],
    ),
  ].filter(({ entry }) => named?.has(entry.clusterId) ?? true);
  const clusters = new Map(candidates.map(({ record }) => [record.clusterId, record.clusterName ?? "no name"]));
  const choices = [...clusters].map(([id, name]) => `${id} (${name})`).join(", ");
  if (clusters.size > 1) throw invalid("--from-cluster", `several clusters have backups there. Give one of ${choices}`);
  const taken = new Map(recorded.map(({ record }) => [record.id, record.clusterId]));
  const reasons = candidates.map(({ entry: { id, clusterId, surplus }, record }) => {
    if (record.atWallMs > nowWallMs + CLOCK_TOLERANCE_MS) return "its date is in the future";
    if (surplus !== undefined) return "several snapshots claim to be the same part of it";
    return (taken.get(id) ?? clusterId) === clusterId ? null : "another backup has the same id";
  });
  return {
    records: candidates
      .flatMap(({ record }, at) => (reasons[at] ? [] : record))
      .sort((one, other) => one.atWallMs - other.atWallMs),
    refusals: candidates.flatMap(({ record }, at) =>
      reasons[at] ? `Backup ${record.id} is left out: ${reasons[at]}.` : [],
    ),
  };
}
