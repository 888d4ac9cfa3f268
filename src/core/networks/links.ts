import { MusterError, invalid } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { LINKS_MAX } from "../../model/identifiers.ts";
import { isInside } from "../../model/networks/subnets.ts";
import type { NetworkRecord, NodeRecord } from "../../model/objects.ts";
import type { ClusterState } from "../state/state.ts";
import { allInterfaces } from "./networks.ts";
import { checkAddresses } from "./node-addresses.ts";

/**
 * The links by which the nodes keep contact: each has one address of every node, and a number that the engine knows it
 * by. A link never changes: one with another address is a new one with a new number, so that both can work for a
 * moment.
 */

/** The number of each of the node's addresses. */
export function linkNumbers({ addresses = [], links }: Pick<NodeRecord, "addresses" | "links">): readonly number[] {
  return links ?? addresses.map((_, place) => place);
}

/** The nodes that are machines, by id. */
export function hostsOf(state: ClusterState): NodeRecord[] {
  return state
    .nodeIds()
    .map((id) => state.tables.nodes.get(String(id)) as NodeRecord)
    .filter((node) => node.addresses !== undefined);
}

/** Positions of the links whose addresses are in the network; the same on all nodes. */
export function placesIn(state: ClusterState, network: NetworkRecord): readonly number[] {
  const hosts = hostsOf(state);
  return (hosts[0]?.addresses ?? []).flatMap((_, place) =>
    hosts.some(({ addresses = [] }) => network.prefixes.some((prefix) => isInside(addresses[place]!, prefix)))
      ? [place]
      : [],
  );
}

/**
 * Adds a link, using the first address that each node has in the network. @throws MusterError naming what is missing
 */
export function addLink(state: ClusterState, network: NetworkRecord): void {
  const hosts = hostsOf(state);
  if (hosts.length === 0) throw new MusterError("MUSTER_NO_HOST_CLUSTER", {});
  if (placesIn(state, network).length > 0) throw invalid("network", `'${network.name}' is already a link`);
  const found = [4, 6].map((version) => ownAddresses(state, network, hosts, version === 6));
  const addresses = found.find((all) => all.size === hosts.length);
  if (addresses === undefined) {
    const most = found[0]!.size >= found[1]!.size ? found[0]! : found[1]!;
    const missing = hosts.filter(({ id }) => !most.has(id)).map(({ name }) => name);
    throw invalid(
      "network",
      `${missing.join(", ")} ${missing.length === 1 ? "has" : "have"} no address of its own in '${network.name}'. ` +
        "Add one to an adapter, wait a few seconds, and try again",
    );
  }
  const taken = [...addresses.values()].find((one, place, all) => all.indexOf(one) !== place);
  if (taken !== undefined)
    throw invalid(
      "network",
      `several nodes have the address ${taken} in '${network.name}', so it does not connect them`,
    );
  const [number] = freeNumbers(hosts[0]!, 1);
  for (const node of hosts)
    put(state, node, [...node.addresses!, addresses.get(node.id)!], [...linkNumbers(node), number!]);
}

/** @throws MusterError MUSTER_ONLY_LINK */
export function removeLinks(state: ClusterState, network: NetworkRecord): void {
  const places = placesIn(state, network);
  if (places.length === 0) throw invalid("network", `'${network.name}' is not a link`);
  const stays = (_: unknown, place: number): boolean => !places.includes(place);
  for (const node of hostsOf(state)) {
    const addresses = node.addresses!.filter(stays);
    if (addresses.length === 0) throw new MusterError("MUSTER_ONLY_LINK", { field: "network", name: network.name });
    put(state, node, addresses, linkNumbers(node).filter(stays));
  }
}

/** Other addresses of one node. The links that they belong to get new numbers on all nodes. */
export function changeAddresses(state: ClusterState, node: NodeRecord, given: readonly string[]): readonly string[] {
  if (node.addresses === undefined) throw new MusterError("MUSTER_NO_HOST_CLUSTER", {});
  const addresses = checkAddresses(state, given, node);
  const changed = addresses.flatMap((address, place) => (address === node.addresses![place] ? [] : [place]));
  const numbers = freeNumbers(node, changed.length);
  for (const one of hostsOf(state)) {
    const links = linkNumbers(one).map((number, place) => numbers[changed.indexOf(place)] ?? number);
    put(state, one, one.id === node.id ? addresses : one.addresses!, links);
  }
  return addresses;
}

/** Each node's first address in the network. */
export function ownAddresses(
  state: ClusterState,
  network: NetworkRecord,
  hosts: readonly NodeRecord[],
  isV6: boolean,
): ReadonlyMap<NodeId, string> {
  const found = new Map<NodeId, string>();
  for (const one of allInterfaces(state)) {
    const address = one.addresses.find((text) => text.includes(":") === isV6)?.split("/")[0];
    if (one.network === network.id && address !== undefined && !found.has(one.node)) found.set(one.node, address);
  }
  return new Map([...found].filter(([id]) => hosts.some((node) => node.id === id)));
}

/**
 * Prefer a number above the highest: nodes that have yet to drop a link would mistake a reused number for the old link.
 */
function freeNumbers(node: NodeRecord, count: number): readonly number[] {
  const used = linkNumbers(node);
  const highest = Math.max(...used);
  const free = Array.from({ length: LINKS_MAX }, (_, place) => (highest + 1 + place) % LINKS_MAX).filter(
    (number) => !used.includes(number),
  );
  if (free.length < count)
    throw new MusterError("MUSTER_LIMIT", {
      what: "The number of links, including those being replaced",
      limit: LINKS_MAX,
    });
  return free.slice(0, count);
}

function put(state: ClusterState, node: NodeRecord, addresses: readonly string[], links: readonly number[]): void {
  const { links: _, ...rest } = node;
  const isInOrder = links.every((number, place) => number === place);
  state.tables.nodes.put(String(node.id), { ...rest, addresses, ...(isInOrder ? {} : { links }) });
}
