import type { ChainPlan } from "../../model/backups/chains.ts";
import { isDamaged, recordKey } from "../../model/backups/inventory.ts";
import { snapshotNameOf } from "../../model/backups/records.ts";
import type { BackupTask, BackupWork } from "../../model/backups/records.ts";
import type { GroupId } from "../../model/identifiers.ts";
import { USE_PERCENT } from "../../model/pools/records.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { inventoryOf } from "../state/backup-records.ts";
import { backupJobs, findBackupJob, taskOf } from "../state/backups.ts";
import { replicatedDisk } from "../state/disk-copies.ts";
import { allPools, pooledDisk } from "../state/pools.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf } from "../state/vms.ts";
import { siteOfRole } from "./duties.ts";
import { hasFiles, shownPlaceOf } from "./sources.ts";

/** Which backup of a guest continues which, and which snapshots its disks keep for that. */

export function chainPlanOf(state: ClusterState, work: Extract<BackupWork, { kind: "backup" }>): ChainPlan {
  const { target, alwaysFull } = findBackupJob(state, work.job);
  if (alwaysFull === true) return { keepsSnapshot: false, parent: "optedOut" };
  return { keepsSnapshot: true, parent: parentOf(state, taskOf(state, work), target) };
}

/** Only the cluster's own record names a parent: the newest snapshot in a target may be a wrong one. */
function parentOf(state: ClusterState, { chain, whyNoChain }: BackupTask, target: string): ChainPlan["parent"] {
  if (chain === undefined) return whyNoChain ?? "first";
  if (isDamaged(inventoryOf(state, target))) return "damaged";
  const { backup, disks } = chain;
  const { snapshots = [] } = state.tables.backupRecords.get(recordKey({ target, id: backup })) ?? {};
  const isDeleted = state.tables.backupTargets.get(target)!.deletions?.includes(backup) === true;
  if (isDeleted || disks.some(({ part }) => snapshots[part] === undefined)) return "parentGone";
  return { backup, disks: disks.map((one) => ({ ...one, resticId: snapshots[one.part]! })) };
}

/** The tasks that back the role up, one for each job. */
export function backupTasksOf(state: ClusterState, role: GroupId): BackupTask[] {
  return backupJobs(state).map(({ name: job }) => taskOf(state, { kind: "backup", job, role }));
}

/** The names of the snapshots that a job keeps in the guest, or is reading. All others of backups are left over. */
export function wantedSnapshotsOf(state: ClusterState, role: GroupId): string[] {
  const ids = backupTasksOf(state, role).flatMap(({ chain, claim }) => [chain?.backup, claim?.id]);
  return ids.flatMap((id) => (id === undefined ? [] : snapshotNameOf(id)));
}

/** The node that manages a guest's snapshots; null = none can now, or the role is not a guest. */
export function siteOfGuest(state: ClusterState, role: GroupId): string | null {
  const { groupRuntime, nodes, resourceRuntime } = state.tables;
  const guest = vmOf(state, role);
  if (guest === undefined) return null;
  // A running guest writes to its disks even while an operation keeps its backups waiting.
  if (resourceRuntime.get(guest.id)?.state === "Online")
    return nodes.get(String(groupRuntime.get(role)?.owner))?.name ?? null;
  const site = siteOfRole(state, role);
  return "node" in site ? site.node : null;
}

/** Whether the path is in a pool that has reached its warning on any node. Its file system cannot show that. */
export function isInFullPool(state: ClusterState, path: string): boolean {
  const full = allPools(state).filter(({ members }) =>
    members.some(({ report }) => report && 100 * report.usedBytes >= USE_PERCENT.warning * report.capacityBytes),
  );
  const { resources } = state.tables;
  return (full.length === 0 ? [] : resources.keys()).some((id) => {
    const resource = resources.get(id)!;
    if (!hasFiles(resource) || !isAtOrBelow(path, shownPlaceOf(state, resource))) return false;
    const pool = pooledDisk(state, replicatedDisk(state, resource))?.pool;
    return full.some(({ name }) => name === pool?.name);
  });
}
