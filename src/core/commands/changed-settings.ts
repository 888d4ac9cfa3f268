import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import type { StepContext } from "../context/context.ts";
import { retryAfterChange } from "../roles/repairs.ts";
import { sortedText } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * To be called when a command has changed the configuration, including that of further instances.
 *
 * @returns the reaction that tries the failed resources of the changed roles again, since the change may be the repair
 */
export function followChangedSettings(state: ClusterState): (context: StepContext) => void {
  const { groups, resources } = state.tables;
  const changed = new Set<GroupId>();
  for (const [id, before] of groups.former) {
    const after = groups.get(id);
    if (before && after && settingsOfRole(before) !== settingsOfRole(after)) changed.add(id);
  }
  for (const [id, before] of resources.former) {
    const after = resources.get(id);
    if (before && after && settingsOfResource(before) !== settingsOfResource(after)) changed.add(after.group);
  }
  return (context) => {
    for (const id of sortedText([...changed])) retryAfterChange(context, id);
  };
}

function settingsOfRole({ properties, preferredOwners }: GroupRecord): string {
  return JSON.stringify([withoutState(properties), preferredOwners]);
}

function settingsOfResource({ properties, privateProperties, dependencies, possibleOwners }: ResourceRecord): string {
  return JSON.stringify([withoutState(properties), privateProperties, dependencies, possibleOwners]);
}

/** Starts, stops, holds and the last owner are stored as properties too, and repair nothing. */
const STATE = ["PersistentState", "OnHold", "DefaultOwner"];

function withoutState(properties: PropertyBag): unknown {
  return Object.entries(properties).filter(([name]) => !STATE.includes(name));
}
