import type { NodeId } from "../../model/identifiers.ts";
import { TUNNEL_PORTS } from "../../model/networks/tunnels.ts";
import type { Protection } from "../../model/networks/tunnels.ts";
import type { ClusterState } from "../state/state.ts";
import { pairIn } from "./routes.ts";
import type { DataPath, NodeAddress } from "./traffic.ts";
import { protectionBetween, tunnelEndsOf } from "./tunnels.ts";

/** The tunnels that a node needs for its storage traffic. */

/** A tunnel between one address of this node and one of another. */
export interface TunnelPair {
  readonly own: NodeAddress;
  readonly peer: NodeAddress;
  readonly protection: Exclude<Protection, "plain">;
  /** The peer's addresses that packets have inside it. They keep those of their first network. */
  readonly sources: readonly string[];
  /** false = it only carries traffic whose first network has failed. */
  readonly isFirst: boolean;
}

/** The tunnels of these paths, on their first networks and on each fallback network. */
export function tunnelPairsOf(state: ClusterState, self: NodeId, paths: readonly DataPath[]): TunnelPair[] {
  const pairs = new Map<string, TunnelPair>();
  const add = (own: NodeAddress, peer: NodeAddress, source: string): void => {
    const key = `${own.address} ${peer.address}`;
    const known = pairs.get(key);
    if (known?.sources.includes(source) === true && (known.isFirst || source !== peer.address)) return;
    const protection = protectionBetween(state, [own, peer]);
    if (protection === "plain") return;
    const sources = [...new Set([...(known?.sources ?? [peer.address]), source])];
    pairs.set(key, { own, peer, protection, sources, isFirst: known?.isFirst === true || source === peer.address });
  };
  for (const path of paths) {
    const own = path.addresses.find(({ id }) => id === self)!;
    for (const peer of path.addresses.filter(({ id }) => id !== self)) {
      add(own, peer, peer.address);
      for (const { nodes } of path.fallbacks) {
        const pair = pairIn(nodes, self, peer.id);
        if (pair !== null) add(pair[0], pair[1], peer.address);
      }
    }
  }
  return [...pairs.values()];
}

/** The port of each of this node's addresses. An address keeps its port, and one beyond the last port gets none. */
export function choosePorts(state: ClusterState, self: NodeId, pairs: readonly TunnelPair[]): Map<string, number> {
  const addresses = new Set(pairs.map(({ own }) => own.address));
  const kept = tunnelEndsOf(state, self).filter(({ address }) => addresses.has(address));
  const ports = new Map(kept.map(({ address, port }) => [address, port]));
  for (const address of [...addresses].filter((one) => !ports.has(one))) {
    let port: number = TUNNEL_PORTS.first;
    while ([...ports.values()].includes(port)) port++;
    if (port <= TUNNEL_PORTS.last) ports.set(address, port);
  }
  return ports;
}
