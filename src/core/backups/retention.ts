import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import { DAY_MS } from "../../model/backups/records.ts";
import type { Retention } from "../../model/backups/records.ts";
import type { StoredBackup } from "../../model/backups/views.ts";
import { utcText } from "../../model/utc-text.ts";
import { backupTasks, findBackupTarget, taskOf } from "../state/backups.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";

/** Which backups a cleanup removes. Days, weeks and months are those of UTC, and count only if they have a backup. */

const dayOf = ({ atWallMs }: StoredBackup): number => Math.floor(atWallMs / DAY_MS);

const PERIODS: Readonly<Record<keyof Retention, (backup: StoredBackup) => string | number>> = {
  keepLast: ({ id }) => id,
  keepDaily: dayOf,
  // Day 0 was a Thursday, and weeks begin on Monday.
  keepWeekly: (backup) => Math.floor((dayOf(backup) + 3) / 7),
  keepMonthly: ({ atWallMs }) => utcText(atWallMs).slice(0, "YYYY-MM".length),
};

/** @param backups those of one role by one job. @returns the ones that no rule keeps; never the newest */
export function expiredBackups(backups: readonly StoredBackup[], retention: Retention): StoredBackup[] {
  const sorted = backups.toSorted((one, other) => other.atWallMs - one.atWallMs);
  // A backup that is made by hand after an accident must not displace that of the night before.
  const recent = sorted.filter((one) => retention.keepDaily > 0 && sorted[0]!.atWallMs - one.atWallMs < DAY_MS);
  const kept = new Set([sorted[0], ...recent]);
  for (const [rule, periodOf] of Object.entries(PERIODS))
    for (const [newest] of [...Map.groupBy(sorted, periodOf).values()].slice(0, retention[rule as keyof Retention]))
      kept.add(newest);
  return sorted.filter((one) => !kept.has(one));
}

/**
 * What a cleanup of the target removes: what an administrator has deleted, and of this cluster's own backups the
 * incomplete and the expired ones. The backups of a job that no longer exists stay.
 */
export function entriesToRemove(
  state: ClusterState,
  target: string,
  catalogue: readonly CatalogueEntry[],
): CatalogueEntry[] {
  const { deletions = [] } = findBackupTarget(state, target);
  const own = catalogue.filter(({ clusterId }) => clusterId === state.tables.cluster.get(ONLY)!.id);
  const complete = own.flatMap(({ id, backup }) => (backup === null || deletions.includes(id) ? [] : backup));
  const expired = [...Map.groupBy(complete, ({ job, role }) => JSON.stringify([job, role])).values()].flatMap((all) => {
    const job = state.tables.backupJobs.get(all[0]!.job);
    return job?.target === target ? expiredBackups(all, job).map(({ id }) => id) : [];
  });
  // A clock that was wrong may have dated older backups after these.
  const latest = new Set(backupTasks(state).map(({ last }) => last?.id));
  // An older backup may be the only one that can still be read.
  const mayBeDamaged = taskOf(state, { kind: "verification", target }).failure !== undefined;
  const isDue = ({ id, backup }: CatalogueEntry): boolean =>
    !mayBeDamaged && !latest.has(id) && (backup === null || expired.includes(id));
  return catalogue.filter((entry) => deletions.includes(entry.id) || (own.includes(entry) && isDue(entry)));
}
