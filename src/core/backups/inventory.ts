import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import type { ListedBackup } from "../../model/backups/views.ts";
import { rolesByLastingId } from "../state/backups.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";

/** Compares what a target has with what the cluster knows. */

export function describeBackups(state: ClusterState, catalogue: readonly CatalogueEntry[]): ListedBackup[] {
  const [roles, clusterId] = [rolesByLastingId(state), state.tables.cluster.get(ONLY)!.id];
  return catalogue.flatMap(({ backup }): ListedBackup[] => {
    if (backup === null) return [];
    const role = roles.get(backup.roleId ?? "");
    const isCertain = backup.role === null || backup.roleId !== undefined;
    const ownership = backup.clusterId === clusterId ? (isCertain ? "own" : "doubtful") : "inherited";
    const known = { roleNow: role?.name ?? backup.role, hasRole: role !== undefined };
    return [{ ...backup, ...known, ownership, state: backup.isPartial ? "partial" : "whole" }];
  });
}
