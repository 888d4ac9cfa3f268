import type { NodeId } from "../../model/identifiers.ts";
import { isInside } from "../../model/networks/subnets.ts";
import { TUNNEL_LEVEL } from "../../model/networks/tunnels.ts";
import type { Protection, TunnelEnd } from "../../model/networks/tunnels.ts";
import type { NetworkRecord } from "../../model/objects.ts";
import { networkProperties, numberPropertyOf } from "../../model/properties.ts";
import { levelOf } from "../state/level.ts";
import { withProperty } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { hostsOf } from "./links.ts";
import { allInterfaces, allNetworks } from "./networks.ts";

/** Decides which storage traffic goes through tunnels. Both ends read the same records, so both decide the same. */

interface End {
  readonly id: NodeId;
  readonly address: string;
}

export function isPrivate(network: NetworkRecord): boolean {
  return numberPropertyOf(networkProperties, network.properties, "Private") === 1;
}

export function protectionOn(state: ClusterState, network: NetworkRecord): Protection {
  if (levelOf(state) < TUNNEL_LEVEL || isPrivate(network)) return "plain";
  return network.tunnelsConfirmedBy === undefined ? "tunnel" : "switching";
}

/** The networks in which these addresses are. */
export function networksAt(state: ClusterState, ends: readonly End[]): NetworkRecord[] {
  const found = networksOfEach(state, ends).flat();
  return allNetworks(state).filter((network) => found.includes(network));
}

/** An address on a loopback adapter may be routed over any network. */
function networksOfEach(state: ClusterState, ends: readonly End[]): NetworkRecord[][] {
  const interfaces = allInterfaces(state);
  const outward = allNetworks(state).filter(({ id }) => interfaces.some((one) => one.network === id && !one.isLocal));
  return ends.map(({ id, address }) => {
    const own = interfaces.filter(
      (one) => one.node === id && one.addresses.some((text) => text.startsWith(`${address}/`)),
    );
    // A new node has not reported its adapters yet.
    const found = outward.filter((network) =>
      own.length === 0
        ? network.prefixes.some((prefix) => isInside(address, prefix))
        : own.some((one) => one.network === network.id && !one.isLocal),
    );
    return found.length === 0 ? outward : found;
  });
}

/** How packets travel between these addresses. An end whose network is encrypted never waits for the other's switch. */
export function protectionBetween(state: ClusterState, ends: readonly End[]): Protection {
  if (levelOf(state) < TUNNEL_LEVEL) return "plain";
  const each = networksOfEach(state, ends).map((networks): Protection => {
    const all = networks.map((network) => protectionOn(state, network));
    if (all.includes("switching")) return "switching";
    return all.length > 0 && all.every((one) => one === "plain") ? "plain" : "tunnel";
  });
  if (each.length === 0 || each.includes("tunnel")) return "tunnel";
  return each.includes("switching") ? "switching" : "plain";
}

/** A network that takes over the subnets of others gets the best protection that one of them had. */
export function withProtectionOf(network: NetworkRecord, parts: readonly NetworkRecord[]): NetworkRecord {
  const open = parts.filter((one) => !isPrivate(one));
  if (open.length === 0 || parts.length === 1) return network;
  const { tunnelsConfirmedBy: _before, ...rest } = network;
  return {
    ...rest,
    properties: withProperty(networkProperties, network.properties, "Private", undefined),
    ...(open.every((one) => one.tunnelsConfirmedBy !== undefined) && { tunnelsConfirmedBy: [] }),
  };
}

export function tunnelEndsOf(state: ClusterState, node: NodeId): readonly TunnelEnd[] {
  return state.tables.nodes.get(String(node))?.tunnels ?? [];
}

/** The nodes whose tunnels on a switching network have not worked yet. */
export function unconfirmedNodes(state: ClusterState, { tunnelsConfirmedBy }: NetworkRecord): NodeId[] {
  if (tunnelsConfirmedBy === undefined) return [];
  return hostsOf(state).flatMap(({ id }) => (tunnelsConfirmedBy.includes(id) ? [] : [id]));
}
