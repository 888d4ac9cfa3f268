import type { NodeId } from "../../model/identifiers.ts";
import { TUNNEL_LEVEL } from "../../model/networks/tunnels.ts";
import type { TunnelEnd } from "../../model/networks/tunnels.ts";
import type { NetworkRecord } from "../../model/objects.ts";
import { networkProperties, numberPropertyOf } from "../../model/properties.ts";
import { levelOf } from "../state/level.ts";
import type { ClusterState } from "../state/state.ts";
import { hostsOf } from "./links.ts";
import { allInterfaces, allNetworks } from "./networks.ts";

/** Decides which storage traffic goes through tunnels. Both ends read the same records, so both decide the same. */

/** `switching` = the nodes set the tunnels up and try them, while the traffic is still plain. */
export type Protection = "plain" | "switching" | "tunnel";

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

/** The networks in which these addresses are. One on a loopback adapter may be routed over any. */
export function networksAt(state: ClusterState, ends: readonly End[]): NetworkRecord[] {
  const outward = allInterfaces(state).filter(({ isLocal }) => isLocal !== true);
  const found = ends.flatMap(({ id, address }) => {
    const own = outward.find((one) => one.node === id && one.addresses.some((text) => text.startsWith(`${address}/`)));
    return (own === undefined ? outward : [own]).map(({ network }) => network);
  });
  return allNetworks(state).filter(({ id }) => found.includes(id));
}

/** How packets travel between these addresses. */
export function protectionBetween(state: ClusterState, ends: readonly End[]): Protection {
  if (levelOf(state) < TUNNEL_LEVEL) return "plain";
  const all = networksAt(state, ends).map((network) => protectionOn(state, network));
  if (all.includes("switching")) return "switching";
  return all.length > 0 && all.every((one) => one === "plain") ? "plain" : "tunnel";
}

export function tunnelEndsOf(state: ClusterState, node: NodeId): readonly TunnelEnd[] {
  return state.tables.nodes.get(String(node))?.tunnels ?? [];
}

/** The nodes whose tunnels on a switching network have not worked yet. */
export function unconfirmedNodes(state: ClusterState, { tunnelsConfirmedBy }: NetworkRecord): NodeId[] {
  if (tunnelsConfirmedBy === undefined) return [];
  return hostsOf(state).flatMap(({ id }) => (tunnelsConfirmedBy.includes(id) ? [] : [id]));
}
