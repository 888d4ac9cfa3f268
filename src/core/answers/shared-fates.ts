import type { GroupId, NodeId } from "../../model/identifiers.ts";
import { parseAddress } from "../../model/networks/addresses.ts";
import { CEPH_TARGET, WITNESS_TARGET } from "../../model/networks/routes.ts";
import type { Route } from "../../model/networks/routes.ts";
import type { ResourceRecord, WitnessRecord } from "../../model/objects.ts";
import { clientAddressOf, servedVolumeOf } from "../../model/resource-types.ts";
import { diskDrivers, diskOf, mountPointOf } from "../../model/storage/disks.ts";
import { passesCoordinator, volumePath } from "../../model/storage/volumes.ts";
import type { VmNetwork } from "../../model/vms/spec.ts";
import { hostsOf } from "../networks/links.ts";
import { allInterfaces } from "../networks/networks.ts";
import { CEPH_CONFIGURATION, cephOf } from "../state/ceph.ts";
import { compareText, foldName } from "../state/order.ts";
import { ClusterState } from "../state/state.ts";
import { runningSpecOf } from "../state/vms.ts";
import { sharedVolumes, usersOfVolume } from "../state/volumes.ts";
import { configuredWitness } from "../votes/votes.ts";
import { groupRow, nodeName } from "./describe.ts";

/** Which storage the roles need, and which nodes, roles and cables it and the witness depend on. */

/** A shared disk, or a Ceph cluster. A replicated disk is none, because it has two copies. */
export interface SharedStorage {
  /** The key of this storage in the nodes' reports of their routes. */
  readonly target: string;
  readonly name: string;
  /** The disks, volume servers and virtual machines that open it. */
  readonly resources: readonly ResourceRecord[];
}

/** All storage that exists once, by name. */
export function sharedStorage(state: ClusterState): SharedStorage[] {
  const { resources } = state.tables;
  const uses = resources.keys().flatMap((id) => {
    const resource = resources.get(id)!;
    return targetsOf(state, resource).map((target) => ({ target, resource }));
  });
  return [...Map.groupBy(uses, ({ target }) => target)]
    .map(([target, some]) => ({
      target,
      name: isCeph(target) ? cephName(target.slice(CEPH_TARGET.length)) : some[0]!.resource.name,
      resources: [...new Set(some.map(({ resource }) => resource))],
    }))
    .sort((left, right) => compareText(left.name, right.name));
}

export function isCeph(target: string): boolean {
  return target.startsWith(CEPH_TARGET);
}

/** "the storage of 'data'", or "Ceph". */
export function storageText({ target, name }: SharedStorage): string {
  return isCeph(target) ? name : `the storage of '${name}'`;
}

function cephName(configuration: string): string {
  return configuration === CEPH_CONFIGURATION ? "Ceph" : `Ceph (${configuration})`;
}

function targetsOf(state: ClusterState, resource: ResourceRecord): string[] {
  const ceph = cephOf(state, resource).map(({ configuration }) => CEPH_TARGET + (configuration ?? CEPH_CONFIGURATION));
  const disk = diskOf(resource);
  if (disk !== null) return diskDrivers[disk.driver].isSharedDevice ? [disk.id] : ceph;
  const disks = runningSpecOf(state, resource)?.disks ?? [];
  return [...ceph, ...disks.flatMap(({ kind, source }) => (kind === "iscsi" ? [source] : []))];
}

/** The resources whose I/O goes to it directly. With CephFS, that includes every user of the volume. */
export function directUsersOf(state: ClusterState, { resources }: SharedStorage): ResourceRecord[] {
  return resources.flatMap((one) => {
    const volume = servedVolumeOf(one);
    return volume === null ? [one] : usersOfVolume(state, volume);
  });
}

/** The groups that use a volume which this group serves from a disk. */
export function volumeClientsOf(state: ClusterState, group: GroupId): GroupId[] {
  return sharedVolumes(state)
    .filter((volume) => volume.group.id === group && passesCoordinator(volume))
    .flatMap(({ name }) => usersOfVolume(state, name).map((user) => user.group));
}

/** The groups that cannot work without it. */
export function dependentsOf(state: ClusterState, storage: SharedStorage): GroupId[] {
  return [...new Set(directUsersOf(state, storage).flatMap(({ group }) => [group, ...volumeClientsOf(state, group)]))];
}

/** The groups whose storage a role serves, as an iSCSI Target Server does. */
export function storageClientsByRole(state: ClusterState): ReadonlyMap<GroupId, readonly GroupId[]> {
  const found = new Map<GroupId, GroupId[]>();
  for (const storage of sharedStorage(state)) {
    const routes = state.nodeIds().flatMap((node) => routesTo(state, node, storage.target));
    const [role = null, ...others] = new Set(routes.map((route) => innerHostAt(state, route)?.role));
    if (role !== null && others.length === 0)
      found.set(role, [...(found.get(role) ?? []), ...dependentsOf(state, storage)]);
  }
  return found;
}

/** As the node has reported them; empty = not known. */
export function routesTo(state: ClusterState, node: NodeId, target: string): readonly Route[] {
  const targets = state.tables.routes.get(String(node))?.targets ?? {};
  return Object.hasOwn(targets, target) ? targets[target]! : [];
}

/** The physical adapters that carry the traffic of a node's adapter. */
export function cablesOf(state: ClusterState, node: NodeId, adapter: string): readonly string[] {
  const cables = state.tables.routes.get(String(node))?.cables ?? {};
  return Object.hasOwn(cables, adapter) ? cables[adapter]! : [adapter];
}

/** The one physical adapter below all these; null = there are more, or one of them is not known. */
export function onlyCableOf(state: ClusterState, node: NodeId, adapters: readonly (string | null)[]): string | null {
  const cables = new Set(
    adapters.flatMap((adapter): readonly (string | null)[] =>
      adapter === null ? [null] : cablesOf(state, node, adapter),
    ),
  );
  return cables.size === 1 ? [...cables][0]! : null;
}

/** A part of the cluster that serves something which should be outside of it. */
export interface InnerHost {
  /** For a role: its owner. */
  readonly node: NodeId | null;
  readonly role: GroupId | null;
  /** "node n1", or "role 'files'". */
  readonly text: string;
}

/** The node or role at the end of a route; null = none. A loopback address may be a tunnel, so it belongs to none. */
export function innerHostAt(state: ClusterState, { address, mac }: Omit<Route, "adapter">): InnerHost | null {
  const parsed = parseAddress(address ?? "");
  if (parsed === null || parsed.range() === "loopback") return null;
  const hosts = hostsByAddress(state);
  return hosts.get(parsed.toString()) ?? hosts.get(mac ?? "") ?? null;
}

/** Each route of each node is looked up for each loss. */
const indices = new WeakMap<ClusterState, { revision: number; hosts: ReadonlyMap<string, InnerHost> }>();

function hostsByAddress(state: ClusterState): ReadonlyMap<string, InnerHost> {
  const known = indices.get(state);
  if (known?.revision === state.revision) return known.hosts;
  const hosts = new Map<string, InnerHost>();
  const add = (addresses: readonly string[], host: InnerHost): void =>
    addresses.forEach((one) => hosts.set(parseAddress(one.split("/")[0]!)?.toString() ?? one.toLowerCase(), host));
  for (const { id, addresses = [] } of hostsOf(state)) add(addresses, nodeHost(state, id));
  for (const { node, addresses, isLocal } of allInterfaces(state)) if (!isLocal) add(addresses, nodeHost(state, node));
  for (const id of state.tables.resources.keys()) {
    const resource = state.tables.resources.get(id)!;
    const own = [clientAddressOf(resource) || [], guestAdaptersOf(state, resource).map(({ mac }) => mac)].flat();
    if (own.length > 0) add(own, roleHost(state, resource.group));
  }
  indices.set(state, { revision: state.revision, hosts });
  return hosts;
}

/** None unless the resource is a virtual machine. */
export function guestAdaptersOf(state: ClusterState, resource: ResourceRecord): readonly VmNetwork[] {
  return runningSpecOf(state, resource)?.networks ?? [];
}

function nodeHost(state: ClusterState, node: NodeId): InnerHost {
  return { node, role: null, text: `node ${nodeName(state, node)}` };
}

function roleHost(state: ClusterState, role: GroupId): InnerHost {
  return { node: groupRow(state, role).owner, role, text: `role '${state.tables.groups.get(role)!.name}'` };
}

/** The name or address of the server in the settings of a witness; null = its type has none. */
export function witnessServerOf({ kind, properties }: Pick<WitnessRecord, "kind" | "properties">): string | null {
  const place = kind === "daemon" ? properties["Address"] : kind === "cloud" ? properties["EndpointInfo"] : "";
  const [, inBrackets, plain] = /^(?:\w+:\/\/)?(?:\[([^\]]+)\]|([^:/]+))/.exec(String(place ?? "")) ?? [];
  return inBrackets ?? plain ?? null;
}

/**
 * The node or role that a witness would fail with; null = none is known.
 *
 * @param routes what nodes have found out about it
 */
export function innerHostOfWitness(
  state: ClusterState,
  witness: Pick<WitnessRecord, "kind" | "properties">,
  routes: readonly Route[] = state.nodeIds().flatMap((node) => routesTo(state, node, WITNESS_TARGET)),
): InnerHost | null {
  const server = witnessServerOf(witness);
  // On the node itself, its name often resolves to a loopback address.
  const named = hostsOf(state).find(({ name }) => foldName(name) === foldName(server ?? ""));
  if (named !== undefined) return nodeHost(state, named.id);
  const serving = witness.kind === "fileShare" ? mountedAt(state, `${witness.properties["SharePath"]}/`) : undefined;
  if (serving !== undefined) return roleHost(state, serving.group);
  return [{ address: server }, ...routes].flatMap((route) => innerHostAt(state, route) ?? [])[0] ?? null;
}

function mountedAt({ tables: { resources } }: ClusterState, path: string): ResourceRecord | undefined {
  return resources
    .keys()
    .map((id) => resources.get(id)!)
    .find((one) => {
      const volume = servedVolumeOf(one);
      const directory = volume === null ? mountPointOf(one) : volumePath(volume);
      return directory !== "" && path.startsWith(`${directory}/`);
    });
}

/** The node or role that the cluster's witness would fail with; null = none is known. */
export function witnessHost(state: ClusterState): InnerHost | null {
  const witness = configuredWitness(state);
  return witness === null ? null : innerHostOfWitness(state, witness);
}
