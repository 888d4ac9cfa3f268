import type { GroupId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { idOfInstance, roleOf } from "./instances.ts";
import { isFollowing, replicaSetOf } from "./replicas.ts";
import type { ClusterState } from "./state.ts";
import { wantsAnything } from "./wanted.ts";

/** Roles that have yet to take over from a service outside the cluster (model/take-over.ts). */

/** @param id of the role, of one of its instances, or of its primary */
export function isPrepared({ tables: { groups } }: ClusterState, id: GroupId): boolean {
  const group = groups.get(id);
  return group !== undefined && groups.get(roleOf(group))?.isPrepared === true;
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
    if (!isPrepared(state, id)) continue;
    const role = groups.get(roleOf(groups.get(id)!))!;
    const { isPrepared: _, ...serving } = role;
    const set = replicaSetOf(state, role);
    if (wantsAnything(state, id) && (set === null || !isFollowing(set))) groups.put(role.id, serving);
  }
}
