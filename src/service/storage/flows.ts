import { chooseRoute, migrationPath, pairIn, replicatedDisks, replicationPath } from "../../core/index.ts";
import { scaleOutDuty, storagePath, volumePaths } from "../../core/index.ts";
import type { ClusterState, DataPath } from "../../core/index.ts";
import { namesOf } from "../../drivers/storage/disks/drbd/status.ts";
import { CTDB_PORT } from "../../model/file-servers/scale-out.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { VOLUME_PORT } from "../../model/storage/volumes.ts";
import type { FallbackRoute } from "../../platform/network/fallback-routes.ts";
import { portIn } from "./filtered-ports.ts";

/** One kind of traffic between the nodes that can move to another network. */
export interface Flow extends Pick<FallbackRoute, "protocol" | "port"> {
  readonly path: DataPath;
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
      return row.phase === "done" ? [] : (portIn(row.ticket) ?? []).map((port) => tcp(port, migrationPath(state, row)));
    }),
  ].filter(({ path }) => path.fallbacks.length > 0 && path.first.some(({ id }) => id === self));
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
  const kept = new Set(before.map((route) => JSON.stringify(route)));
  return flows.flatMap(({ path, protocol, port }) => {
    const local = path.first.find(({ id }) => id === self)!.address;
    return path.first.flatMap(({ id, address: peer }) => {
      if (id === self) return [];
      const choice = chooseRoute(state, path, self, id);
      if (choice.kind === "first" || choice.kind === "none") return [];
      return path.fallbacks.flatMap(({ network, nodes }) => {
        const pair = pairIn(nodes, self, id);
        if (pair === null) return [];
        const route = { local, peer, protocol, port, gateway: pair[1].address, adapter: pair[0].interface.adapter };
        return (choice.kind === "fallback" ? choice.network === network : kept.has(JSON.stringify(route)))
          ? [route]
          : [];
      });
    });
  });
}
