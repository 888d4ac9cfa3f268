import { invalid } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { groupProperties, propertyOf } from "../../model/properties.ts";
import { roleOf } from "./instances.ts";
import { findResource, withProperty } from "./resolve.ts";
import type { ClusterState } from "./state.ts";

/** The part of the key-value store that belongs to the programs of a role. */

function statedPrefixOf({ properties }: GroupRecord): string {
  return String(propertyOf(groupProperties, properties, "KeyPrefix"));
}

/** null = another role has stated that prefix or a part of it, as one does that had this name before. */
function keyPrefixOf({ tables: { groups } }: ClusterState, role: GroupRecord): string | null {
  if (statedPrefixOf(role) !== "") return statedPrefixOf(role);
  const usual = `${role.name}/`;
  return groups.keys().some((id) => statedPrefixOf(groups.get(id)!).startsWith(usual)) ? null : usual;
}

/** @throws MusterError */
export function keyPrefixOfRole(state: ClusterState, resource: string): string {
  const { groups } = state.tables;
  const prefix = keyPrefixOf(state, groups.get(roleOf(groups.get(findResource(state, resource).group)!))!);
  if (prefix === null) throw invalid("resource", "another role has the prefix of its role. Set KeyPrefix for it");
  return prefix;
}

/** @returns null unless the resource's role is on this node */
export function keysOfResource(state: ClusterState, resource: string, node: NodeId) {
  const { resources, groups, groupRuntime } = state.tables;
  const group = groups.get(resources.get(resource)?.group ?? "");
  if (group === undefined || groupRuntime.get(group.id)?.owner !== node) return null;
  const role = groups.get(roleOf(group))!;
  return { role: role.name, prefix: keyPrefixOf(state, role) };
}

export function hasKeys(state: ClusterState, prefix: string): boolean {
  return state.tables.keys.keys().some((key) => key.startsWith(prefix));
}

/** A role that has keys keeps them under its new name. */
export function withFormerKeyPrefix(state: ClusterState, before: GroupRecord, after: GroupRecord): GroupRecord {
  if (before.name === after.name || statedPrefixOf(after) !== "" || statedPrefixOf(before) !== "") return after;
  const prefix = keyPrefixOf(state, before);
  if (prefix === null || !hasKeys(state, prefix)) return after;
  return { ...after, properties: withProperty(groupProperties, after.properties, "KeyPrefix", prefix) };
}
