import type { ResourceRecord } from "../../model/objects.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { levelOf } from "./level.ts";
import { isClusterStopped } from "./shutdown.ts";
import type { ClusterState } from "./state.ts";
import { resourceWantedOnline } from "./wanted.ts";

/**
 * Whether the stop of a scheduled task lets its run finish. That is so for a planned stop or move, during which the
 * rest of the role keeps serving. A failed role must not wait, and a node that shuts down has no time to. Reads only.
 */
export function letsRunFinish(state: ClusterState, resource: ResourceRecord): boolean {
  const { groupRuntime, nodeRuntime, resourceRuntime } = state.tables;
  const row = groupRuntime.get(resource.group);
  // Below level 8, the rest of the role would be offline during the wait.
  if (traitsOf(resource.type).runsOnSchedule !== true || row?.owner == null || levelOf(state) < 8) return false;
  if (row.ignoreLocked || row.moveKind === "failover" || state.tables.preempted.has(resource.group)) return false;
  // What depends on the task stops before it, and would be offline during the wait.
  if (state.dependentIdsOf(resource.id).length > 0) return false;
  if (isClusterStopped(state) || nodeRuntime.get(String(row.owner))?.leaving === true) return false;
  const group = state.tables.groups.get(resource.group)!;
  return !state.someResourceOf(resource.group, (id) => {
    const own = resourceRuntime.get(id);
    // A resource that fails during a move counts as offline.
    const hasFailedSince = row.movingTo !== null && own?.state === "Offline" && own.reason.rule === "ended";
    return own?.state === "Failed" || (hasFailedSince && resourceWantedOnline(group, state.tables.resources.get(id)!));
  });
}
