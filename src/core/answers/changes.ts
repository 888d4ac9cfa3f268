import type { ChangeKind, ChangeObject, ObjectChange } from "../../model/changes.ts";
import type { GroupRecord, NetworkInterfaceRecord, NodeRecord, ResourceRecord } from "../../model/objects.ts";
import { ResourceStatus } from "../../model/states.ts";
import type { ResourceRow } from "../state/records.ts";
import type { ClusterState } from "../state/state.ts";
import { tableKinds } from "../state/tables.ts";
import type { TableName } from "../state/tables.ts";
import { groupStateOf, nodeName, nodeStateOf } from "./describe.ts";

/** A record that a step has changed. */
export interface Touched {
  readonly table: string;
  readonly key: string;
  readonly before: object | undefined;
  readonly after: object | undefined;
}

interface Watched {
  readonly object: ChangeObject;
  /** The kind of change for each field of a record. */
  readonly fields: Readonly<Record<string, ChangeKind>>;
}

const named = { name: "name", properties: "properties" } as const;

/** Run-time tables have the same keys as those of the objects. */
const watched: Partial<Readonly<Record<TableName, Watched>>> = {
  cluster: { object: "cluster", fields: { ...named, witness: "properties", hold: "state" } },
  nodes: {
    object: "node",
    fields: { ...named, paused: "state", faultDomain: "relations", addresses: "properties" },
  },
  // A member is shown as Joining until its inventory is known.
  nodeRuntime: {
    object: "node",
    fields: { state: "state", inventoryKnown: "state", leaving: "status", drainStatus: "status", reason: "status" },
  },
  groups: {
    object: "role",
    fields: { ...named, instances: "properties", preferredOwners: "relations", startsAfter: "relations" },
  },
  groupRuntime: { object: "role", fields: { owner: "owner", movingTo: "state", reason: "status" } },
  locks: { object: "role", fields: {} },
  clientChecks: { object: "role", fields: { findings: "status" } },
  unreachable: { object: "role", fields: { text: "status", stays: "status" } },
  resources: {
    object: "resource",
    fields: {
      ...named,
      privateProperties: "properties",
      checkpoints: "properties",
      group: "owner",
      dependencies: "relations",
      possibleOwners: "relations",
    },
  },
  resourceRuntime: { object: "resource", fields: { state: "state", conditions: "status" } },
  resourceTypes: { object: "type", fields: { properties: "properties", privateProperties: "properties" } },
  groupSets: { object: "order", fields: { ...named, groups: "relations", startsAfter: "relations" } },
  affinityRules: {
    object: "rule",
    fields: { name: "name", type: "properties", enabled: "properties", soft: "properties", groups: "relations" },
  },
  faultDomains: {
    object: "site",
    fields: { name: "name", parent: "relations", location: "properties", description: "properties" },
  },
  networks: { object: "network", fields: { ...named, prefixes: "properties" } },
  networkRuntime: { object: "network", fields: { state: "state" } },
  networkInterfaces: { object: "interface", fields: { ...named, addresses: "properties", network: "owner" } },
  interfaceRuntime: { object: "interface", fields: { state: "state" } },
  votes: { object: "quorum", fields: { weights: "state" } },
};

const tables: Readonly<Partial<Record<string, Watched>>> = watched;

export function isWatched(table: string): boolean {
  return tables[table] !== undefined;
}

/**
 * The changes of one step, as sent to watchers. The same records give the same changes on every node.
 *
 * @param state as it is right after the step
 */
export function changesOf(state: ClusterState, touched: readonly Touched[]): ObjectChange[] {
  const found = new Map<string, ObjectChange>();
  const add = (object: ChangeObject, id: string, what: ChangeKind, record?: object): void => {
    const key = `${object} ${id} ${what}`;
    const name = found.has(key) ? null : nameOf(state, object, id, record);
    if (name !== null) found.set(key, { object, id, name, what, value: valueOf(state, object, id, what) });
  };
  for (const { table, key, before, after } of touched) {
    const { object, fields } = tables[table]!;
    const isRecord = tableKinds[table as TableName] === "durable" && object !== "quorum" && object !== "cluster";
    if (table === "locks") add(object, key, "status");
    else if (isRecord && (before === undefined || after === undefined))
      add(object, key, after === undefined ? "deleted" : "added", after ?? before);
    else if (after !== undefined)
      for (const [field, what] of Object.entries(fields)) if (differs(before, after, field)) add(object, key, what);
    // The state of a role is that of its resources.
    const role = table === "resourceRuntime" ? state.tables.resources.get(key)?.group : undefined;
    if (role === undefined) continue;
    const hasStallChanged = stallOf(before) !== stallOf(after);
    if (hasStallChanged) add("resource", key, "status");
    if (hasStallChanged || differs(before, after, "conditions")) add("role", role, "status");
    if (differs(before, after, "state")) add("role", role, "state");
  }
  return [...found.values()];
}

function stallOf(row: object | undefined): number {
  return ((row as ResourceRow | undefined)?.status ?? 0) & ResourceStatus.StorageStalled;
}

function differs(before: object | undefined, after: object | undefined, field: string): boolean {
  const [left, right] = [before, after].map((one) => (one as Readonly<Record<string, unknown>> | undefined)?.[field]);
  return left !== right && (typeof right !== "object" || JSON.stringify(left) !== JSON.stringify(right));
}

/** The name of the object; null = the object no longer exists. Its deletion is reported separately. */
function nameOf(state: ClusterState, object: ChangeObject, id: string, record: object | undefined): string | null {
  const { cluster, nodes, groups, resources, networks, networkInterfaces } = state.tables;
  if (object === "quorum") return "quorum";
  const from = { node: nodes, role: groups, resource: resources, network: networks, interface: networkInterfaces };
  const found =
    record ??
    (object === "cluster" ? cluster.get(id) : object in from ? from[object as keyof typeof from].get(id) : undefined) ??
    state.tables.groupSets.get(id) ??
    state.tables.affinityRules.get(id) ??
    state.tables.faultDomains.get(id) ??
    state.tables.resourceTypes.get(id);
  if (found === undefined) return null;
  if (object !== "interface") return (found as { readonly name: string }).name;
  const { node, adapter } = found as NetworkInterfaceRecord;
  return `${nodeName(state, node)} - ${adapter}`;
}

function valueOf(state: ClusterState, object: ChangeObject, id: string, what: ChangeKind): string | null {
  const { nodes, groups, groupRuntime, resources, resourceRuntime, networkRuntime, interfaceRuntime } = state.tables;
  const [group, node, resource] = [groups.get(id), nodes.get(id), resources.get(id)] as [
    GroupRecord | undefined,
    NodeRecord | undefined,
    ResourceRecord | undefined,
  ];
  if (what === "owner" && object === "role") {
    const owner = groupRuntime.get(id)?.owner ?? null;
    return owner === null ? null : nodeName(state, owner);
  }
  if (what === "owner" && object === "resource") return groups.get(resource?.group ?? "")?.name ?? null;
  if (what !== "state") return null;
  if (object === "role") return group === undefined ? null : groupStateOf(state, group);
  if (object === "node") return node === undefined ? null : nodeStateOf(state, node);
  const row = { resource: resourceRuntime, network: networkRuntime, interface: interfaceRuntime };
  return object in row ? (row[object as keyof typeof row].get(id)?.state ?? null) : null;
}
