import type { GroupRecord, NodeRecord, ResourceRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf, ownPropertyOf } from "../../model/properties.ts";
import { nodeProperties } from "../../model/properties/node.ts";
import { resourceProperties } from "../../model/properties/resource.ts";
import { deadlineKey } from "./deadlines.ts";
import type { Deadlines } from "./deadlines.ts";
import { IndexMap } from "./index-map.ts";
import { foldName } from "./order.ts";
import { indexOutage } from "./outages.ts";
import type { GroupRow, InterfaceRow } from "./records.ts";
import type { Tables } from "./tables.ts";

/** Indices for placement, so that choosing a node does not scan all groups. */
export interface PlacementIndices {
  /** From a group to the affinity rules that name it. */
  readonly rulesByGroup: IndexMap;
  /** From an anti-affinity class name, folded, to the groups that have it. */
  readonly groupsByClass: IndexMap;
  /** From a node to the groups that may fail back to it by themselves. */
  readonly failbackGroups: IndexMap;
  /** From a role to its further instances. */
  readonly instances: IndexMap;
  /** Under {@link ORDERED}: the groups with a start order of their own, and primaries, which follow their instances. */
  readonly ordered: IndexMap;
  /** Under {@link GROUPS} and {@link RESOURCES}: those that an administrator has put on hold. */
  readonly onHold: IndexMap;
  /** Under {@link WAITING}: the groups whose reason is that no node can take them. */
  readonly waiting: IndexMap;
  /** Under {@link LIMITED}: the nodes whose capacity an administrator has stated. */
  readonly limited: IndexMap;
  /** From a node to its network interfaces whose failure counts. */
  readonly failedInterfaces: IndexMap;
  /** The groups that are failing over (outages.ts). */
  readonly outages: IndexMap;
}

/** These are also rule names in reasons. */
export const WAITING = "waiting";
export const PREEMPTED = "preempted";
/** Marks a group that has failed, and would go to another node if one could have it. */
export const STRANDED = "stranded";
export const LIMITED = "limited";
export const GROUPS = "groups";
export const RESOURCES = "resources";
export const ORDERED = "ordered";

export function emptyPlacementIndices(): PlacementIndices {
  return {
    rulesByGroup: new IndexMap(),
    groupsByClass: new IndexMap(),
    failbackGroups: new IndexMap(),
    instances: new IndexMap(),
    ordered: new IndexMap(),
    onHold: new IndexMap(),
    waiting: new IndexMap(),
    limited: new IndexMap(),
    failedInterfaces: new IndexMap(),
    outages: new IndexMap(),
  };
}

export function forkPlacementIndices(from: PlacementIndices): PlacementIndices {
  return {
    rulesByGroup: from.rulesByGroup.fork(),
    groupsByClass: from.groupsByClass.fork(),
    failbackGroups: from.failbackGroups.fork(),
    instances: from.instances.fork(),
    ordered: from.ordered.fork(),
    onHold: from.onHold.fork(),
    waiting: from.waiting.fork(),
    limited: from.limited.fork(),
    failedInterfaces: from.failedInterfaces.fork(),
    outages: from.outages.fork(),
  };
}

interface PlacementHooks {
  group(before: GroupRecord | undefined, after: GroupRecord | undefined, key: string): void;
  resource(after: ResourceRecord | undefined, key: string): void;
  groupRow(before: GroupRow | undefined, after: GroupRow | undefined, key: string): void;
  node(
    before: { readonly properties: GroupRecord["properties"] } | undefined,
    after: { readonly properties: GroupRecord["properties"] } | undefined,
    key: string,
  ): void;
}

/** Connects the tables that only placement has; the hooks of shared ones are for their owner to call. */
export function connectPlacement(tables: Tables, indices: PlacementIndices, deadlines: Deadlines): PlacementHooks {
  tables.affinityRules.hook = (before, after, key) => {
    for (const group of before?.groups ?? []) indices.rulesByGroup.remove(group, key);
    for (const group of after?.groups ?? []) indices.rulesByGroup.add(group, key);
  };
  tables.ownerWaits.hook = (_before, after, key) => {
    deadlines.set(deadlineKey("owner", key), after?.untilMs ?? null);
  };
  tables.failbacks.hook = (_before, after, key) => {
    deadlines.set(deadlineKey("failback", key), after?.atMs ?? null);
  };
  tables.balancing.hook = (_before, after, key) => {
    deadlines.set(deadlineKey("balancing", key), after?.atMs ?? null);
  };
  tables.quarantines.hook = (_before, after, key) => {
    deadlines.set(deadlineKey("quarantine", key), after?.untilMs ?? null);
  };
  tables.interfaceRuntime.hook = (before, after, key) => {
    deadlines.set(deadlineKey("interface", key), after?.settlesAtMs ?? null);
    const counted = hasFailed(before);
    const counts = hasFailed(after);
    // An interface's id begins with the number of its node.
    const [node = ""] = key.split("/");
    if (counted && !counts) indices.failedInterfaces.remove(node, key);
    if (!counted && counts) indices.failedInterfaces.add(node, key);
  };
  return {
    group(before, after, key) {
      const was = roleOfFurther(before);
      const is = roleOfFurther(after);
      if (was !== is) {
        if (was !== undefined) indices.instances.remove(was, key);
        if (is !== undefined) indices.instances.add(is, key);
      }
      indices.ordered.set(ORDERED, key, isOrdered(after));
      indices.onHold.set(GROUPS, key, numberPropertyOf(groupProperties, after?.properties ?? {}, "OnHold") === 1);
      const properties = before?.properties !== after?.properties;
      if (properties) {
        for (const name of classesOf(before)) indices.groupsByClass.remove(name, key);
        for (const name of classesOf(after)) indices.groupsByClass.add(name, key);
      }
      if (!properties && before?.preferredOwners === after?.preferredOwners) return;
      for (const node of failbackNodes(before)) indices.failbackGroups.remove(node, key);
      for (const node of failbackNodes(after)) indices.failbackGroups.add(node, key);
    },
    resource(after, key) {
      indices.onHold.set(RESOURCES, key, numberPropertyOf(resourceProperties, after?.properties ?? {}, "OnHold") === 1);
    },
    groupRow(before, after, key) {
      const waited = isWaiting(before);
      const waits = isWaiting(after);
      if (waited && !waits) indices.waiting.remove(WAITING, key);
      if (!waited && waits) indices.waiting.add(WAITING, key);
      indexOutage(indices.outages, before?.outage, after?.outage, key);
    },
    node(before, after, key) {
      const limited = hasLimit(before);
      const limits = hasLimit(after);
      if (limited && !limits) indices.limited.remove(LIMITED, key);
      if (!limited && limits) indices.limited.add(LIMITED, key);
    },
  };
}

/** The role that a group is a further instance of; what only the primary has is none. */
function roleOfFurther(group: GroupRecord | undefined): string | undefined {
  return group?.instance === undefined || group.instance.number === 0 ? undefined : group.instance.of;
}

function isOrdered(group: GroupRecord | undefined): boolean {
  return (group?.startsAfter?.length ?? 0) > 0 || group?.instance?.number === 0;
}

/** A role that was preempted, or failed in place, waits like one that never had a node. */
function isWaiting(row: GroupRow | undefined): boolean {
  const rule = row?.reason.rule;
  return rule === WAITING || rule === PREEMPTED || rule === STRANDED;
}

/** The interface has been found failed for long enough to act on it. */
export function hasFailed(row: InterfaceRow | undefined): boolean {
  return row?.state === "Failed" && row.settlesAtMs === null;
}

/** Names that differ only in case are one class. */
export function classesOf(group: GroupRecord | undefined): readonly string[] {
  const names = ownPropertyOf(groupProperties, group?.properties ?? {}, "AntiAffinityClassNames");
  return Array.isArray(names) ? [...new Set(names.map((name: string) => foldName(name)))] : [];
}

function hasLimit(node: Pick<NodeRecord, "properties"> | undefined): boolean {
  return ownPropertyOf(nodeProperties, node?.properties ?? {}, "NodeCapacity") !== undefined;
}

function failbackNodes(group: GroupRecord | undefined): readonly string[] {
  if (group === undefined || numberPropertyOf(groupProperties, group.properties, "AutoFailbackType") !== 1) return [];
  return group.preferredOwners.map(String);
}
