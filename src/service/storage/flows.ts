import { chooseRoute, migrationPath, pairIn, replicatedDisks, replicationPath } from "../../core/index.ts";
import { protectionBetween, scaleOutDuty, storagePath, tunnelEndsOf, volumePaths } from "../../core/index.ts";
import type { ClusterState, DataPath, NodeAddress } from "../../core/index.ts";
import { namesOf } from "../../drivers/storage/disks/drbd/status.ts";
import { CTDB_PORT } from "../../model/file-servers/scale-out.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { TUNNEL_PORTS, tunnelDevice } from "../../model/networks/tunnels.ts";
import { VOLUME_PORT } from "../../model/storage/volumes.ts";
import type { FallbackRoute } from "../../platform/network/fallback-routes.ts";
import { portIn } from "./filtered-ports.ts";

/** One kind of traffic between the nodes that can move into a tunnel, or to another network. */
export interface Flow extends Pick<FallbackRoute, "protocol" | "port"> {
  readonly path: DataPath;
  /** Whether it protects itself, and so needs no tunnel. */
  readonly isEncrypted?: true;
}

/** The flows that a node takes part in. */
export function flowsOf(state: ClusterState, self: NodeId): Flow[] {
  const tcp = (port: number, path: DataPath): Flow => ({ protocol: "tcp", port, path });
  const { migrations } = state.tables;
  return [
    ...[...new Set(volumePaths(state).values())].map((path): Flow => ({ protocol: "udp", port: VOLUME_PORT, path })),
    ...replicatedDisks(state).map((one) => tcp(Number(namesOf(one.disk).minor), replicationPath(state, one))),
    ...(scaleOutDuty(state, self) === null ? [] : [tcp(CTDB_PORT, storagePath(state, ""))]),
    ...migrations.keys().flatMap((group) => {
      const row = migrations.get(group)!;
      const ports = row.phase === "done" ? [] : (portIn(row.ticket) ?? []);
      return ports.map((port): Flow => ({ ...tcp(port, migrationPath(state, row)), isEncrypted: true }));
    }),
  ].filter(({ path }) => path.addresses.length > 1 && path.addresses.some(({ id }) => id === self));
}

/** The paths of the flows that need tunnels. */
export function plainPathsOf(flows: readonly Flow[]): DataPath[] {
  return flows.flatMap(({ path, isEncrypted }) => (isEncrypted ? [] : path));
}

/**
 * The routes that a node needs now.
 *
 * @param before one of these stays while nothing is known about its peer, unless its network is no longer allowed
 */
export function fallbackRoutes(
  state: ClusterState,
  self: NodeId,
  flows: readonly Flow[],
  before: readonly FallbackRoute[],
): FallbackRoute[] {
  const keyOf = ({ local, peer, port, gateway }: Omit<FallbackRoute, "adapter">) =>
    `${local} ${peer} ${port} ${gateway}`;
  const kept = new Set(before.map(keyOf));
  return flows.flatMap(({ path, protocol, port, isEncrypted }) => {
    const own = path.addresses.find(({ id }) => id === self)!;
    return path.addresses.flatMap((other): FallbackRoute[] => {
      if (other.id === self) return [];
      const flow = { local: own.address, peer: other.address, protocol, port };
      const choice = path.fallbacks.length === 0 ? null : chooseRoute(state, path, self, other.id);
      const [fallback] = path.fallbacks.flatMap(({ network, nodes }) => {
        const pair = pairIn(nodes, self, other.id);
        if (pair === null) return [];
        const stays = choice?.kind === "unknown" && kept.has(keyOf({ ...flow, gateway: pair[1].address }));
        return stays || (choice?.kind === "fallback" && choice.network === network) ? [pair] : [];
      });
      const ends = fallback ?? ([own, other] as const);
      const gateway = ends[1].address;
      if (isEncrypted || protectionBetween(state, ends) !== "tunnel")
        return fallback === undefined ? [] : [{ ...flow, gateway, adapter: fallback[0].interface.adapter }];
      const tunnel = tunnelAt(state, ends[0]);
      return tunnel === null ? [] : [{ ...flow, gateway, ...tunnel }];
    });
  });
}

/** null = the node has not published a device for this address yet. */
function tunnelAt(state: ClusterState, { id, address }: NodeAddress): { adapter: string; tunnel: number } | null {
  const port = tunnelEndsOf(state, id).find((end) => end.address === address)?.port;
  return port === undefined ? null : { adapter: tunnelDevice(port), tunnel: port };
}

/** A connection from the TCP port with this number takes the tunnel, whatever the storage traffic does. */
export function probeRouteOf(state: ClusterState, { own, peer }: Record<"own" | "peer", NodeAddress>) {
  const tunnel = tunnelAt(state, own);
  const ends = { local: own.address, peer: peer.address, gateway: peer.address };
  return tunnel && ({ ...ends, protocol: "tcp", port: TUNNEL_PORTS.first, ...tunnel } satisfies FallbackRoute);
}
