import type { ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import type { ResourceEntry, RoleSettings } from "../../model/cluster-file/entries.ts";
import { findProperty } from "../../model/commands/property-syntax.ts";
import { groupProperties } from "../../model/properties.ts";
import { outlivesRole, traitsOf } from "../../model/resource-types.ts";
import { clausesOf } from "../documents/changes.ts";
import { bagWithUnits } from "../documents/units.ts";
import { changedProperties, isSame } from "../documents/values.ts";
import type { ClusterState } from "../state/state.ts";
import { namesInRole, only, renamedNeeds, tableOf, unexportedOf, without } from "./implied.ts";
import type { Implied } from "./implied.ts";
import { compact, hasKeys } from "./planner.ts";

/**
 * How a role differs from what its options imply: the rest of its entry in an export.
 *
 * @returns null if the options do not fit, because they would create something that the role lacks
 */
export function residueOf(state: ClusterState, implied: Implied, present: RoleDocument): RoleSettings | null {
  const names = namesInRole(implied.role, present);
  const own = present.resources ?? {};
  if (implied.role.instances !== present.instances) return null;
  const resources: Record<string, ResourceEntry> = {};
  let properties = bagWithUnits(
    groupProperties,
    changedProperties(groupProperties, implied.role.properties, present.properties) ?? {},
  );
  for (const [usual, resource] of Object.entries(implied.role.resources!)) {
    const name = names.get(usual)!;
    if (own[name]?.type !== resource.type) return null;
    const entry = differenceOf(state, { ...resource, needs: renamedNeeds(resource.needs, names) }, own[name]);
    const ofEntry = Object.keys(entry.properties!).filter(
      (key) => usual === implied.workload && findProperty(key, groupProperties) === undefined,
    );
    properties = { ...properties, ...only(entry.properties, ofEntry) };
    const rest = compact({ ...entry, properties: without(entry.properties, ofEntry) });
    if (name !== usual || hasKeys(rest)) resources[name] = { ...(name !== usual && { renamedFrom: usual }), ...rest };
  }
  for (const [name, resource] of Object.entries(own))
    if (![...names.values()].includes(name))
      resources[name] = outlivesRole(resource.type)
        ? compact(differenceOf(state, { type: resource.type }, resource))
        : compact({
            ...resource,
            properties: bagWithUnits(tableOf(state, resource.type), resource.properties ?? {}),
          });
  const { online, preferredOwners, startsAfter } = present;
  return compact({ online, preferredOwners, startsAfter, properties, resources });
}

function differenceOf(state: ClusterState, implied: ResourceDocument, present: ResourceDocument): ResourceEntry {
  const { type, online, incomplete, checkpoints, needs = "" } = present;
  const table = tableOf(state, type);
  const changed = changedProperties(table, implied.properties, present.properties);
  const hasOwners = !traitsOf(type).ownersFollowData || !isSame(implied.possibleOwners, present.possibleOwners);
  return {
    online,
    incomplete,
    checkpoints,
    ...(implied.primary !== present.primary && { primary: (present.primary ?? false) as true }),
    ...(!isSame(clausesOf(implied.needs ?? ""), clausesOf(needs)) && { needs }),
    ...(hasOwners && { possibleOwners: present.possibleOwners }),
    properties: bagWithUnits(table, without(changed, unexportedOf(state, type))),
  };
}
