import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { ownPropertyOf } from "../../model/properties.ts";
import { groupProperties } from "../../model/properties/group.ts";
import type { ClusterState } from "./state.ts";

/**
 * Where the group ran last or was moved to (Windows: choice of a node "DefaultOwner"): as it is now, recorded or not;
 * null = nowhere yet.
 */
export function lastOwner(state: ClusterState, group: GroupRecord): NodeId | null {
  return state.tables.unrecorded.get(group.id)?.node ?? recordedOwner(group);
}

/** The same as far as the configuration knows. */
export function recordedOwner(group: GroupRecord): NodeId | null {
  const recorded = Number(ownPropertyOf(groupProperties, group.properties, "DefaultOwner") ?? -1);
  return recorded < 0 ? null : recorded;
}
