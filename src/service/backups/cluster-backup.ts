import { describeBackup, ONLY } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { BACKUP_FORMAT } from "../../model/cluster-backup.ts";
import type { ClusterBackup } from "../../model/cluster-backup.ts";
import { version } from "../../model/version.ts";

/** A backup of the cluster's configuration, with its secrets encrypted. */
export function backupOf(state: ClusterState): ClusterBackup {
  const { id: clusterId } = state.tables.cluster.get(ONLY)!;
  return { format: BACKUP_FORMAT, version, clusterId, madeAt: new Date().toISOString(), ...describeBackup(state) };
}
