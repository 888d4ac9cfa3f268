import type { GroupId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { isCoreRole } from "../../model/roles/core-roles.ts";
import { idOfInstance, roleOf } from "./instances.ts";
import { isStandby } from "./pairing.ts";
import { isFollowing, replicaSetOf } from "./replicas.ts";
import type { ClusterState } from "./state.ts";
import { wantsAnything } from "./wanted.ts";

/** Roles that have yet to take over from a service outside the cluster (model/take-over.ts). */

/**
 * So are the roles of a standby, whose addresses the first site may have.
 *
 * @param id of the role, of one of its instances, or of its primary
 */
export function isPrepared(state: ClusterState, id: GroupId): boolean {
  const { groups } = state.tables;
  const group = groups.get(id);
  const role = group && groups.get(roleOf(group));
  return role !== undefined && (role.isPrepared === true || (isStandby(state) && !isCoreRole(role.name)));
}

/** With those of its primary, and of the role for its readers. */
export function resourcesOfRole(state: ClusterState, role: GroupId): ResourceRecord[] {
  const { replicaSets, resources } = state.tables;
  return [role, idOfInstance(role, 0), ...(replicaSets.get(role)?.readers ?? [])]
    .flatMap((group) => state.resourceIdsOf(group))
    .map((id) => resources.get(id)!);
}

/** To be called when a command has changed the configuration. A role is no longer prepared once it is to serve. */
export function endPreparations(state: ClusterState): void {
  const { groups, resources } = state.tables;
  const changed = [
    ...groups.former.keys(),
    ...[...resources.former.keys()].flatMap((id) => resources.get(id)?.group ?? []),
  ];
  for (const id of new Set(changed)) {
    const role = groups.has(id) ? groups.get(roleOf(groups.get(id)!)) : undefined;
    if (role?.isPrepared !== true) continue;
    const { isPrepared: _, ...serving } = role;
    const set = replicaSetOf(state, role);
    if (wantsAnything(state, id) && (set === null || !isFollowing(set))) groups.put(role.id, serving);
  }
}
