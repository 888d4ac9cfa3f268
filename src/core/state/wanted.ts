import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf, ownPropertyOf } from "../../model/properties.ts";
import { resourceProperties } from "../../model/properties/resource.ts";
import type { ClusterState } from "./state.ts";

/** The desired state, from the configuration alone (Windows: group properties "Meaning of PersistentState"). */

export function groupWantedOnline(group: GroupRecord): boolean {
  return numberPropertyOf(groupProperties, group.properties, "PersistentState") === 1;
}

/** Whether the cluster is to run the resource now. At a site that does not serve, its setting does not count. */
export function resourceWantedOnline(group: GroupRecord, resource: ResourceRecord): boolean {
  const { atRest, isIncomplete } = resource;
  return atRest === undefined ? isSetToOnline(group, resource) : atRest === "online" && isIncomplete !== true;
}

/** A resource's own desired state takes precedence over its group's. An incomplete resource is never wanted online. */
export function isSetToOnline(group: GroupRecord, resource: ResourceRecord): boolean {
  if (resource.isIncomplete === true) return false;
  const own = ownPropertyOf(resourceProperties, resource.properties, "PersistentState");
  return own === undefined ? groupWantedOnline(group) : own === 1;
}

/** True when anything of the group is set to online; an empty group has only its own desired state. */
export function wantsAnything(state: ClusterState, id: GroupId): boolean {
  const group = state.tables.groups.get(id);
  if (group === undefined) return false;
  if (state.resourceCountOf(id) === 0) return groupWantedOnline(group);
  return state.someResourceOf(id, (resource) =>
    resourceWantedOnline(group, state.tables.resources.get(resource) as ResourceRecord),
  );
}
