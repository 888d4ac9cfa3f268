import { MusterError, invalid } from "../../model/errors.ts";
import {
  fitsSubnet,
  isInside,
  lengthOfMask,
  maskOf,
  parseSubnet,
  refuseReservedAddress,
} from "../../model/networks/subnets.ts";
import type { NetworkRecord, ResourceRecord } from "../../model/objects.ts";
import { choosesAdapterItself } from "../../model/properties/addresses.ts";
import type { PropertyBag, PropertyValue } from "../../model/properties/definition.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { NetworkRole } from "../../model/states.ts";
import { muster } from "../../model/text/quote.ts";
import type { ClusterState } from "../state/state.ts";
import { areHosts, holderText, nodeWithAddress, resourceWithAddress } from "./address-holders.ts";
import { allInterfaces, allNetworks, findNetwork, roleOf } from "./networks.ts";

/** The networks that the addresses of roles belong to (Windows: properties of nodes, networks and sets). */

/**
 * The network that an address names must be there and hold it: the adapter is found by the address.
 *
 * @throws MusterError MUSTER_NETWORK_NOT_FOUND, MUSTER_INVALID_ARGUMENT
 */
export function checkAddressNetwork(
  state: ClusterState,
  resource: Pick<ResourceRecord, "type" | "privateProperties">,
): void {
  const address = clientAddressOf(resource);
  const { Network: name = "", OverrideAddressMatch: override } = resource.privateProperties;
  if (address === null || name === "" || override === 1) return;
  const network = findNetwork(state, name, "Network");
  if (!network.prefixes.some((prefix) => isInside(address, prefix)))
    throw invalid(
      "Network",
      `${address} is not in '${network.name}' (${network.prefixes.join(", ")}): correct it, or leave Network out`,
    );
}

/**
 * The address of a role must be free, and in a network that a node has. One that was there before is not checked again:
 * what keeps it from serving may have come later, and must not keep the resource from being changed.
 *
 * @param isForced a node will have an adapter for it later
 * @throws MusterError MUSTER_ADDRESS_IN_USE, MUSTER_INVALID_ARGUMENT
 */
export function checkNewAddress(
  state: ClusterState,
  resource: Pick<ResourceRecord, "type" | "privateProperties">,
  before: ResourceRecord | null,
  isForced: boolean,
): void {
  const address = clientAddressOf(resource);
  if (address === null || !areHosts(state)) return;
  checkDestinations(state, resource.privateProperties["SourceFor"]);
  if (before !== null && clientAddressOf(before) === address) return;
  const other = resourceWithAddress(state, address, before?.id);
  const holder = nodeWithAddress(state, address) ?? (other === null ? null : holderText(state, other));
  if (holder !== null) throw new MusterError("MUSTER_ADDRESS_IN_USE", { field: "Address", address, holder });
  checkPlaceInSubnet(state, address, resource.privateProperties);
  if (isForced || choosesAdapterItself(resource.privateProperties)) return;
  const prefixes = knownPrefixes(state);
  const length = Number(resource.privateProperties["PrefixLength"] ?? 0) || null;
  if (prefixes !== null && !prefixes.some((prefix) => fitsSubnet(address, length, prefix)))
    throw invalid(
      "Address",
      `no node has an adapter for ${address}. The cluster's networks: ${prefixes.join(", ")}. ` +
        "If a node will have one later, or if you will set the address's property Adapter, add --force",
    );
}

/** In the subnet that it names itself, or else in each network that holds it. */
function checkPlaceInSubnet(state: ClusterState, address: string, values: PropertyBag): void {
  const own = lengthOfMask(String(values["SubnetMask"] ?? "")) || Number(values["PrefixLength"] ?? 0);
  const holding = allNetworks(state).flatMap(({ prefixes }) => prefixes.filter((prefix) => isInside(address, prefix)));
  for (const length of own > 0 ? [own] : holding.map((prefix) => parseSubnet(prefix)!.length))
    refuseReservedAddress(address, length, "Address");
}

/** Traffic between nodes must not depend on a role. */
function checkDestinations(state: ClusterState, destinations: PropertyValue | undefined): void {
  for (const text of Array.isArray(destinations) ? destinations : []) {
    const prefix = parseSubnet(text)?.prefix;
    const node = prefix === undefined ? null : nodeInside(state, prefix);
    if (node !== null)
      throw invalid("SourceFor", `the node ${node} is in ${text}. Specify smaller subnets, without the nodes`);
  }
}

function nodeInside(state: ClusterState, prefix: string): string | null {
  const nodes = state.nodeIds().map((id) => state.tables.nodes.get(String(id)));
  return nodes.find((node) => node?.addresses?.some((address) => isInside(address, prefix)))?.name ?? null;
}

/** The subnets of all nodes; null = a node has not reported its adapters yet. */
function knownPrefixes(state: ClusterState): readonly string[] | null {
  const reported = new Set(allInterfaces(state).map((one) => one.node));
  return state.nodeIds().every((id) => reported.has(id))
    ? allNetworks(state).flatMap(({ prefixes }) => prefixes)
    : null;
}

/** The first network that holds an address, and the subnet of it that does. */
function placeOf(state: ClusterState, address: string | null): { network: NetworkRecord; prefix: string } | null {
  if (address === null) return null;
  for (const network of allNetworks(state)) {
    const prefix = network.prefixes.find((one) => isInside(address, one));
    if (prefix !== undefined) return { network, prefix };
  }
  return null;
}

/** The values that an address takes from its network for the properties that are not set, as a part of its view. */
export function impliedOfAddress(
  state: ClusterState,
  resource: Pick<ResourceRecord, "type" | "privateProperties">,
): { readonly impliedProperties?: PropertyBag } {
  const place = placeOf(state, clientAddressOf(resource));
  if (place === null) return {};
  const { version, length } = parseSubnet(place.prefix)!;
  const size = version === 4 ? { SubnetMask: maskOf(length) } : { PrefixLength: length };
  const unset = Object.entries({ Network: place.network.name, ...size }).filter(
    ([name]) => !resource.privateProperties[name],
  );
  return unset.length === 0 ? {} : { impliedProperties: Object.fromEntries(unset) };
}

/** A sentence when clients are not to use the network of an address; null = nothing is odd. */
export function oddAddressNetwork(
  state: ClusterState,
  resource: Pick<ResourceRecord, "type" | "privateProperties">,
): string | null {
  const network = placeOf(state, clientAddressOf(resource))?.network;
  if (network === undefined || (roleOf(network) & NetworkRole.ClientAccess) !== 0) return null;
  const command = muster`network set ${network.name} Role=both`;
  return `The address is in network '${network.name}', which is not for clients. To change that: ${command}`;
}
