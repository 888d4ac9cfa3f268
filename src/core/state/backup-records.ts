import { methodOf } from "../../model/backups/chains.ts";
import { recordKey } from "../../model/backups/inventory.ts";
import type { BackupRecord, TargetInventory } from "../../model/backups/inventory.ts";
import type { BackupTask } from "../../model/backups/records.ts";
import { backupTasks, lastingIdOf, targetOfWork } from "./backups.ts";
import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** Queries about the backups that must exist. */

const UNKNOWN = { missing: [], incomplete: [], unrecorded: [], attempts: [], renewed: [], isImported: false };

/** A target that release 0.5 has added has no row at first. */
export function inventoryOf(state: ClusterState, target: string): TargetInventory {
  return state.tables.backupInventories.get(target) ?? UNKNOWN;
}

/** The recorded backups of a target, newest first. Of release 0.5, the cluster knows only the last one of each task. */
export function recordsOf(state: ClusterState, target: string): BackupRecord[] {
  const { backupRecords } = state.tables;
  const rows = backupRecords.keys().flatMap((key) => (key.startsWith(`${target}/`) ? backupRecords.get(key)! : []));
  const ofTasks = (inventoryOf(state, target).isImported ? [] : backupTasks(state))
    .flatMap((task) => recordOfTask(state, task) ?? [])
    .filter((one) => one.target === target && !backupRecords.has(recordKey(one)));
  return [...rows, ...ofTasks].sort((one, other) => other.atWallMs - one.atWallMs);
}

/** The last backup of a task, without its snapshots; null = it has none. */
export function recordOfTask(state: ClusterState, { work, last, succeededAtWallMs }: BackupTask): BackupRecord | null {
  if (work.kind !== "backup" || last === undefined) return null;
  const role = work.role === null ? null : state.tables.groups.get(work.role)!;
  return {
    id: last.id,
    target: targetOfWork(state, work)!,
    clusterId: state.tables.cluster.get(ONLY)!.id,
    job: work.job,
    role: role && role.name,
    ...(role && { roleId: lastingIdOf(state, role) }),
    atWallMs: succeededAtWallMs!,
    consistency: last.consistency,
    sizeBytes: last.sizeBytes,
    ...(last.isPartial && { isPartial: true }),
    ...methodOf(last),
    snapshots: [],
  };
}
