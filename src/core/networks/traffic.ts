import type { NodeId } from "../../model/identifiers.ts";
import { isVersion6 } from "../../model/networks/addresses.ts";
import type { NetworkInterfaceRecord, NetworkRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { NetworkRole } from "../../model/states.ts";
import { copyOn, nodeOfCopy } from "../../model/storage/ledger.ts";
import { passesCoordinator } from "../../model/storage/volumes.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { foldName } from "../state/order.ts";
import { requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { sharedVolumes } from "../state/volumes.ts";
import { hostsOf } from "./links.ts";
import { allInterfaces, allNetworks, findNetwork, roleOf } from "./networks.ts";
import { protectionOn } from "./tunnels.ts";

/** The addresses and adapters that carry the traffic of storage between the nodes. */

export interface NodeAddress {
  readonly id: NodeId;
  readonly address: string;
}

/** A node's address in a network, and the interface that has it. */
export interface Attachment extends NodeAddress {
  readonly interface: NetworkInterfaceRecord;
}

/** The networks that one kind of traffic may use. */
export interface DataPath {
  /** The addresses that it has on whichever network it travels: those of its first network. */
  readonly addresses: readonly NodeAddress[];
  /** The same, without those on a loopback or dummy adapter. */
  readonly first: readonly Attachment[];
  /** In order of preference. Each is one subnet, because a router would send those addresses to the first network. */
  readonly fallbacks: readonly { readonly network: NetworkRecord; readonly nodes: readonly Attachment[] }[];
}

function addressesOf({ addresses }: NetworkInterfaceRecord): string[] {
  return addresses.map((address) => address.replace(/\/\d+$/, ""));
}

function networkCalled(state: ClusterState, text: string): NetworkRecord | undefined {
  return allNetworks(state).find(({ id, name }) => id === text || foldName(name) === foldName(text));
}

/** The ids or names in a list of networks. `+` separates them too, because commas separate the DiskSettings. */
export function splitNetworks(state: ClusterState, list: string): string[] {
  if (list === "") return [];
  return networkCalled(state, list) === undefined ? list.split(/[,+]/).map((one) => one.trim()) : [list];
}

/** The networks of a list in a command. @throws MusterError if it is empty, or one does not exist */
export function findNetworks(state: ClusterState, list: unknown, field = "network"): NetworkRecord[] {
  const [first = "", ...others] = splitNetworks(state, requireText(list, field));
  return [first, ...others].map((one) => findNetwork(state, one, field));
}

/** The networks that a list names, without duplicates. Unknown names are ignored. */
export function listedNetworks(state: ClusterState, list: string): NetworkRecord[] {
  return [...new Set(splitNetworks(state, list).flatMap((one) => networkCalled(state, one) ?? []))];
}

/**
 * The address of each node that has one in the first network of a list.
 *
 * @param list ids or names; "" = the links
 */
export function addressesInNetwork(state: ClusterState, list: string): NodeAddress[] {
  const [network = ""] = splitNetworks(state, list);
  const found = networkCalled(state, network);
  const interfaces = allInterfaces(state).filter((one) => one.network === found?.id);
  return hostsOf(state).flatMap(({ id, addresses: links = [] }) => {
    const own = network === "" ? links.slice(0, 1) : interfaces.filter(({ node }) => node === id).flatMap(addressesOf);
    const address = own.find((one) => links.includes(one)) ?? own[0];
    return address === undefined ? [] : [{ id, address }];
  });
}

/** Where the nodes reach each other for a volume on a disk. @param values private properties of its Volume Server */
export function volumeAddresses(state: ClusterState, values: PropertyBag): NodeAddress[] {
  return addressesInNetwork(state, String(values["Network"] ?? ""));
}

/** The addresses of a node's copy and of the other one; undefined = that node has none in the network. */
export function replicationAddresses(
  state: ClusterState,
  { disk, copies }: ReplicatedDisk,
  nodeName: string,
): { readonly local: string | undefined; readonly remote: string | undefined } {
  const all = addressesInNetwork(state, disk.settings["network"] ?? "");
  const own = copyOn(copies, nodeName)!;
  const addressOf = (copy: string): string | undefined =>
    all.find(({ id }) => state.tables.nodes.get(String(id))!.name === nodeOfCopy(copy))?.address;
  return { local: addressOf(own), remote: addressOf(copies.find((copy) => copy !== own)!) };
}

/** Every address from which a node may connect, if the kernel chooses it. */
export function sourceAddresses(state: ClusterState): string[] {
  const outward = allInterfaces(state).filter(({ isLocal }) => isLocal !== true);
  return [...new Set([...hostsOf(state).flatMap(({ addresses = [] }) => addresses), ...outward.flatMap(addressesOf)])];
}

/** The network of a node's address, and the node's adapters in it; null = none that leads to other machines. */
export function networkAt(
  state: ClusterState,
  { id, address }: NodeAddress,
): { readonly network: NetworkRecord; readonly adapters: readonly string[] } | null {
  const own = allInterfaces(state).filter(({ node, isLocal }) => node === id && isLocal !== true);
  const network = state.tables.networks.get(own.find((one) => addressesOf(one).includes(address))?.network ?? "");
  if (network === undefined) return null;
  return { network, adapters: own.filter((one) => one.network === network.id).map(({ adapter }) => adapter) };
}

/** The interfaces that have these addresses and lead to other machines. */
export function attachmentsOf(state: ClusterState, addresses: readonly NodeAddress[]): Attachment[] {
  const outward = allInterfaces(state).filter(({ isLocal }) => isLocal !== true);
  return addresses.flatMap(({ id, address }) => {
    const found = outward.find((one) => one.node === id && addressesOf(one).includes(address));
    return found === undefined ? [] : [{ id, address, interface: found }];
  });
}

function networksOf(state: ClusterState, nodes: readonly Attachment[]): NetworkRecord[] {
  return [...new Set(nodes.flatMap((one) => state.tables.networks.get(one.interface.network) ?? []))];
}

/** The networks of the links that the cluster may use, in the order of the links. */
export function linkNetworks(state: ClusterState): NetworkRecord[] {
  const all = hostsOf(state).flatMap(({ id, addresses = [] }) => addresses.map((address) => ({ id, address })));
  return networksOf(state, attachmentsOf(state, all)).filter((one) => (roleOf(one) & NetworkRole.InternalUse) !== 0);
}

/** The path between these addresses, with those of the allowed networks that can carry their packets. */
export function pathOver(
  state: ClusterState,
  addresses: readonly NodeAddress[],
  allowed: readonly NetworkRecord[],
): DataPath {
  const first = attachmentsOf(state, addresses);
  const used = networksOf(state, first);
  const interfaces = allInterfaces(state);
  const others = allowed.filter((network) => !used.includes(network));
  const fallbacks = others.map((network) => {
    const gateways = first.flatMap(({ id, address: stable }) => {
      const own = interfaces.filter((one) => one.node === id && one.network === network.id).flatMap(addressesOf);
      const fitting = own.filter((one) => isVersion6(one) === isVersion6(stable));
      const address = fitting.find((one) => state.tables.nodes.get(String(id))?.addresses?.includes(one)) ?? fitting[0];
      return address === undefined ? [] : [{ id, address }];
    });
    return { network, nodes: attachmentsOf(state, gateways) };
  });
  return { addresses, first, fallbacks: fallbacks.filter(({ nodes }) => nodes.length > 1) };
}

/**
 * The path of replication, a volume or CTDB. A list is binding. Without one it may use the links, but plain packets
 * never move from a network without clients to one that has them.
 *
 * @param addresses of the nodes that take part; default: all
 */
export function storagePath(state: ClusterState, list: string, addresses = addressesInNetwork(state, list)): DataPath {
  if (list !== "") return pathOver(state, addresses, listedNetworks(state, list));
  const hasClients = (network: NetworkRecord): boolean => (roleOf(network) & NetworkRole.ClientAccess) !== 0;
  const isExposed = networksOf(state, attachmentsOf(state, addresses)).some(hasClients);
  const isSafe = (one: NetworkRecord): boolean =>
    isExposed || !hasClients(one) || protectionOn(state, one) === "tunnel";
  return pathOver(state, addresses, linkNetworks(state).filter(isSafe));
}

/** The path between the two copies of a disk. */
export function replicationPath(state: ClusterState, { disk, copies }: ReplicatedDisk): DataPath {
  const list = disk.settings["network"] ?? "";
  const hasCopy = ({ id }: NodeAddress): boolean =>
    copyOn(copies, state.tables.nodes.get(String(id))!.name) !== undefined;
  return storagePath(state, list, addressesInNetwork(state, list).filter(hasCopy));
}

/**
 * The path of a volume on a disk. Volumes with the same first network have the same addresses and port, and so one
 * route. It uses only what all of them allow.
 *
 * @param values private properties of its Volume Server
 */
export function volumePathOf(state: ClusterState, values: PropertyBag): DataPath {
  const listOf = (bag: PropertyBag): string => String(bag["Network"] ?? "");
  const own = storagePath(state, listOf(values));
  const volumes = sharedVolumes(state).filter(passesCoordinator);
  const alike = [...new Set(volumes.map(({ server }) => listOf(server.privateProperties)))]
    .sort()
    .map((list) => (list === listOf(values) ? own : storagePath(state, list)))
    .filter(({ addresses }) => addresses[0]?.address === own.addresses[0]?.address);
  const fallbacks = (alike[0] ?? own).fallbacks.filter(({ network }) =>
    alike.every((path) => path.fallbacks.some((one) => one.network === network)),
  );
  return { ...own, fallbacks };
}

/** The path of each volume on a disk, by its name. Those with the same list share one object. */
export function volumePaths(state: ClusterState): Map<string, DataPath> {
  const byList = new Map<unknown, DataPath>();
  const volumes = sharedVolumes(state).filter(passesCoordinator);
  return new Map(
    volumes.map(({ name, server: { privateProperties: values } }) => {
      if (!byList.has(values["Network"])) byList.set(values["Network"], volumePathOf(state, values));
      return [name, byList.get(values["Network"])!];
    }),
  );
}

/**
 * The networks that can carry all of a path's traffic, in order of preference. The first entry has several if its link
 * is routed, and none if its addresses are on loopback adapters.
 */
export function allowedNetworks(state: ClusterState, { first, fallbacks }: DataPath): NetworkRecord[][] {
  const whole = fallbacks.filter(({ nodes }) => nodes.length === first.length);
  return [networksOf(state, first), ...whole.map(({ network }) => [network])];
}
