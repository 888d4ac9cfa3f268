import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import { isDamaged } from "../../model/backups/inventory.ts";
import { inventoryOf, recordsOf } from "../state/backup-records.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * The backup from which the next one of a role takes its unchanged files: the role's newest in the target, by any job.
 * restic would choose by host and path, which other roles and clusters can share, and which a rename changes.
 *
 * @param roleId its lasting id
 * @returns null if everything must be read. In a damaged target, that stores the data that a repair has given up
 */
export function parentOfFiles(state: ClusterState, target: string, roleId: string): CatalogueEntry | null {
  if (isDamaged(inventoryOf(state, target))) return null;
  const backup = recordsOf(state, target).find((one) => one.roleId === roleId && one.snapshots.length > 0);
  return backup ? { id: backup.id, clusterId: backup.clusterId, backup, snapshots: backup.snapshots } : null;
}
