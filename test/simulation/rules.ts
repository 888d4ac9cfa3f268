import type { ClusterState } from "../../src/core/index.ts";
import type { NodeId } from "../../src/model/identifiers.ts";
import type { GroupRecord } from "../../src/model/objects.ts";
import { UNSET } from "../../src/model/states.ts";

/** A second, minimal statement of the placement rules, against which the core's decisions are checked. */

/** Whether anything of the role is set to online. */
export function wantsOnline(state: ClusterState, group: GroupRecord): boolean {
  const resources = resourcesOf(state, group);
  const own = group.properties["PersistentState"] === 1;
  if (resources.length === 0) return own;
  return resources.some(({ properties }) =>
    properties["PersistentState"] === undefined ? own : properties["PersistentState"] === 1,
  );
}

export function resourcesOf(state: ClusterState, group: GroupRecord) {
  return state.tables.resources
    .keys()
    .map((key) => state.tables.resources.get(key)!)
    .filter((resource) => resource.group === group.id);
}

/** A node that takes roles now. */
export function takesRoles(state: ClusterState, node: NodeId): boolean {
  const row = state.tables.nodeRuntime.get(String(node));
  const record = state.tables.nodes.get(String(node));
  return (
    row !== undefined &&
    record !== undefined &&
    row.state === "Up" &&
    row.inventoryKnown &&
    !row.leaving &&
    !record.paused
  );
}

/** Another instance of the same role that has the node, or goes there; undefined = none. */
export function otherInstanceOn(state: ClusterState, group: GroupRecord, node: NodeId): GroupRecord | undefined {
  if (isOfPrimary(group)) return undefined;
  return instancesOf(state, group).find((other) => {
    const row = state.tables.groupRuntime.get(other.id);
    return other.id !== group.id && (row?.owner === node || row?.movingTo === node);
  });
}

/** It has what only the primary of a role has. */
export function isOfPrimary(group: GroupRecord): boolean {
  return group.instance?.number === 0;
}

/** Whether there is an instance of its role on that node, and all that it is to have there is online. */
export function isServed(state: ClusterState, group: GroupRecord, node: NodeId | null): boolean {
  return instancesOf(state, group).some((one) => {
    const isHere = node !== null && state.tables.groupRuntime.get(one.id)?.owner === node;
    const wanted = resourcesOf(state, one).filter(({ properties }) => properties["PersistentState"] !== 0);
    return isHere && wanted.every(({ id }) => state.tables.resourceRuntime.get(id)?.state === "Online");
  });
}

/** The score of the instance on the node; -1 = it has no number; null = its role has no ScoreCommand. */
export function scoreOn(state: ClusterState, group: GroupRecord, node: NodeId): number | null {
  const instance = instancesOf(state, group).find(({ id }) => state.tables.groupRuntime.get(id)?.owner === node);
  const scored = (instance === undefined ? [] : resourcesOf(state, instance)).find(
    ({ properties }) => properties["ScoreCommand"] !== undefined && properties["PersistentState"] !== 0,
  );
  if (scored === undefined) return null;
  const value = state.tables.resourceRuntime.get(scored.id)?.score?.value;
  return typeof value === "number" ? value : -1;
}

function instancesOf(state: ClusterState, group: GroupRecord): readonly GroupRecord[] {
  const role = group.instance?.of ?? group.id;
  const all = state.tables.groups.keys().map((id) => state.tables.groups.get(id)!);
  return all.filter((other) => (other.instance?.of ?? other.id) === role && !isOfPrimary(other));
}

function hasInstances(state: ClusterState, group: GroupRecord): boolean {
  return state.tables.groups.get(group.instance?.of ?? group.id)!.instances !== undefined;
}

/** A role with several instances that a hard rule keeps this role with, and that is not online on the node. */
export function unservedRole(state: ClusterState, group: GroupRecord, node: NodeId): GroupRecord | undefined {
  if (hasInstances(state, group) || state.tables.affinityIgnored.get(group.id)?.node === node) return undefined;
  const { affinityRules, groups } = state.tables;
  return affinityRules
    .keys()
    .map((key) => affinityRules.get(key)!)
    .filter((rule) => rule.enabled && !rule.soft && rule.type === "SameNode" && rule.groups.includes(group.id))
    .flatMap((rule) => rule.groups.map((id) => groups.get(id)!))
    .find((other) => hasInstances(state, other) && !(wantsOnline(state, other) && isServed(state, other, node)));
}

/** The hard rule about nodes that a role would break there; null = none. */
export function brokenRule(state: ClusterState, group: GroupRecord, node: NodeId): string | null {
  const instance = otherInstanceOn(state, group, node);
  if (instance !== undefined) return `'${instance.name}' is there already`;
  const { affinityRules } = state.tables;
  for (const key of affinityRules.keys()) {
    const rule = affinityRules.get(key)!;
    const role = group.instance?.of ?? group.id;
    if (!rule.enabled || rule.soft || isOfPrimary(group) || !rule.groups.includes(role)) continue;
    const others = rule.groups.filter((id) => id !== role).map((id) => state.tables.groups.get(id)!);
    for (const other of others.flatMap((one) => instancesOf(state, one))) {
      const { id } = other;
      // These are tied to no node: see unservedRole.
      if (rule.type === "SameNode" && (hasInstances(state, group) || hasInstances(state, other))) continue;
      const at = placeOf(state, other);
      // Who is pushed out makes way for it.
      if (at === null || !wantsOnline(state, other) || state.tables.preempted.has(id)) continue;
      if (rule.type === "DifferentNode" && at === node && state.tables.nodeRuntime.get(String(at))?.state !== "Down")
        return `'${rule.name}' keeps it apart from '${other.name}'`;
      if (rule.type === "SameNode" && at !== node && takesRolesOrJoins(state, at))
        return `'${rule.name}' keeps it together with '${other.name}' on node ${at}`;
    }
  }
  if (state.tables.cluster.get("-")?.properties["ClusterEnforcedAntiAffinity"] !== 1) return null;
  const classes = classesOf(group);
  for (const id of state.tables.groups.keys()) {
    const other = state.tables.groups.get(id)!;
    if (id === group.id || !wantsOnline(state, other) || placeOf(state, other) !== node) continue;
    if (state.tables.preempted.has(id)) continue;
    const shared = classesOf(other).find((name) => classes.includes(name));
    if (shared !== undefined && state.tables.nodeRuntime.get(String(node))?.state !== "Down")
      return `both it and '${other.name}' are of the class '${shared}'`;
  }
  return null;
}

/** Whether anything at all speaks against a role on a node now; weights are checked without considering preemption. */
export function mayHost(state: ClusterState, group: GroupRecord, node: NodeId): boolean {
  if (!takesRoles(state, node)) return false;
  if (isOfPrimary(group) && !isServed(state, group, node)) return false;
  if (
    resourcesOf(state, group).some(
      (resource) => resource.possibleOwners !== null && !resource.possibleOwners.includes(node),
    )
  )
    return false;
  if (lacksAdapter(state, group, node)) return false;
  if (inHardRuleOfDomains(state, group) || brokenRule(state, group, node) !== null) return false;
  if (unservedRole(state, group, node) !== undefined) return false;
  const capacity = Number(state.tables.nodes.get(String(node))!.properties["NodeCapacity"] ?? UNSET);
  if (capacity === UNSET) return true;
  let taken = weightOf(group);
  for (const id of state.tables.groups.keys()) {
    const other = state.tables.groups.get(id)!;
    if (
      id !== group.id &&
      placeOf(state, other) === node &&
      wantsOnline(state, other) &&
      !state.tables.preempted.has(id)
    )
      taken += weightOf(other);
  }
  return taken <= capacity;
}

/**
 * Whether an address that the role needs is in a subnet in which the node has reported no adapter. All have 24 bits.
 */
export function lacksAdapter(state: ClusterState, group: GroupRecord, node: NodeId): boolean {
  const reported = interfacesOf(state, node);
  return (
    reported.length > 0 &&
    addressesOf(state, group).some(
      (address) => !reported.some((one) => subnetOf(one.addresses[0]!) === subnetOf(address)),
    )
  );
}

/** The interfaces of a node that are in the subnet of one of the role's addresses. */
export function carriersOf(state: ClusterState, group: GroupRecord, node: NodeId): readonly string[] {
  const subnets = addressesOf(state, group).map(subnetOf);
  return interfacesOf(state, node)
    .filter((one) => subnets.includes(subnetOf(one.addresses[0]!)))
    .map((one) => one.id);
}

function interfacesOf(state: ClusterState, node: NodeId) {
  const { networkInterfaces } = state.tables;
  return networkInterfaces
    .keys()
    .map((key) => networkInterfaces.get(key)!)
    .filter((one) => one.node === node);
}

function addressesOf(state: ClusterState, group: GroupRecord): readonly string[] {
  // One that is not wanted with the others needs no adapter.
  const isWanted = (own: unknown): boolean => (own ?? group.properties["PersistentState"] ?? 0) === 1;
  const all = !wantsOnline(state, group);
  return resourcesOf(state, group)
    .filter(({ type, properties }) => type === "IP Address" && (all || isWanted(properties["PersistentState"])))
    .map(({ privateProperties }) => String(privateProperties["Address"]))
    .filter((address) => !address.startsWith("127."));
}

function subnetOf(address: string): string {
  return address.split(".").slice(0, 3).join(".");
}

/** Rules about fault domains are not repeated here; a role in one is only asked whether it reports why it waits. */
function inHardRuleOfDomains(state: ClusterState, group: GroupRecord): boolean {
  return state.tables.affinityRules.keys().some((key) => {
    const rule = state.tables.affinityRules.get(key)!;
    const isTied = rule.groups.filter((id) => !hasInstances(state, state.tables.groups.get(id)!)).length > 1;
    return (
      rule.enabled &&
      !rule.soft &&
      rule.groups.includes(group.instance?.of ?? group.id) &&
      (rule.type === "SameFaultDomain" || rule.type === "DifferentFaultDomain" || (rule.type === "SameNode" && isTied))
    );
  });
}

function placeOf(state: ClusterState, group: GroupRecord): NodeId | null {
  const row = state.tables.groupRuntime.get(group.id);
  return row === undefined ? null : (row.movingTo ?? row.owner);
}

function takesRolesOrJoins(state: ClusterState, node: NodeId): boolean {
  const row = state.tables.nodeRuntime.get(String(node));
  return row?.state === "Up" && !row.leaving && state.tables.nodes.get(String(node))?.paused !== true;
}

function classesOf(group: GroupRecord): readonly string[] {
  const names = group.properties["AntiAffinityClassNames"];
  return Array.isArray(names) ? (names as string[]) : [];
}

function weightOf(group: GroupRecord): number {
  return Number(group.properties["GroupWeight"] ?? 1);
}
