import {
  addressesInNetwork,
  networkAt,
  protectionBetween,
  replicatedDisks,
  replicationPath,
} from "../../core/index.ts";
import { scaleOutDuty, sharedVolumes, sourceAddresses, volumeAddresses } from "../../core/index.ts";
import type { ClusterState, NodeAddress } from "../../core/index.ts";
import { MIGRATION_PORTS } from "../../drivers/qemu/migration.ts";
import { namesOf as drbdNames } from "../../drivers/storage/disks/drbd/status.ts";
import { namesOf as nfsNames } from "../../drivers/storage/volumes/nfs/names.ts";
import { CTDB_PORT } from "../../model/file-servers/scale-out.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { passesCoordinator, VOLUME_PORT } from "../../model/storage/volumes.ts";
import type { FallbackRoute } from "../../platform/network/fallback-routes.ts";
import type { FilteredPort, Route } from "../../platform/network/port-filter-rules.ts";

export interface FilteredNode {
  readonly clusterId: string;
  readonly id: NodeId;
  readonly name: string;
}

/**
 * The ports that a node filters: only those that it uses according to the log, so other programs can have the rest.
 *
 * @param takenPorts the TCP ports that were in use before the migration with this key began
 */
export function filteredPorts(
  state: ClusterState,
  self: FilteredNode,
  takenPorts: (migration: string) => ReadonlySet<number>,
): FilteredPort[] {
  const routeTo = (address: string, peers: readonly string[]): Route => {
    return { address, peers, adapters: networkAt(state, { id: self.id, address })?.adapters ?? [] };
  };
  const routeAmong = (nodes: readonly NodeAddress[]): Route | null => {
    const own = nodes.find(({ id }) => id === self.id);
    const peers = nodes.filter((one) => one !== own).map(({ address }) => address);
    if (own === undefined) return null;
    const isTunnelled = (peer: NodeAddress): boolean => protectionBetween(state, [own, peer]) === "tunnel";
    const tunnelled = nodes.flatMap((one) => (one !== own && isTunnelled(one) ? one.address : []));
    return { ...routeTo(own.address, peers), tunnelled };
  };
  const volumes = sharedVolumes(state)
    .filter(passesCoordinator)
    .map(({ name, server }): FilteredPort => {
      const route = routeAmong(volumeAddresses(state, server.privateProperties));
      return { kind: "vxlan", port: VOLUME_PORT, vni: nfsNames(self.clusterId, name).vni, route };
    });
  const ctdb = scaleOutDuty(state, self.id) === null ? null : routeAmong(addressesInNetwork(state, ""));
  const copies = replicatedDisks(state).flatMap((one): FilteredPort[] => {
    if (copyOn(one.copies, self.name) === undefined) return [];
    const route = routeAmong(replicationPath(state, one).addresses);
    return route === null ? [] : [{ kind: "privileged", port: Number(drbdNames(one.disk).minor), route }];
  });
  const migrations = state.tables.migrations.keys().flatMap((group): FilteredPort[] => {
    const { target, phase, address, attempt, ticket } = state.tables.migrations.get(group)!;
    if (target !== self.id || phase === "done") return [];
    const ports = portIn(ticket) ?? candidates(takenPorts(`${group} ${attempt}`));
    return [{ kind: "ephemeral", ports, route: routeTo(address, sourceAddresses(state)) }];
  });
  const servers: FilteredPort[] = ctdb === null ? [] : [{ kind: "privileged", port: CTDB_PORT, route: ctdb }];
  return [...volumes, ...servers, ...copies, ...migrations];
}

/** Opens each port on a fallback network, but only for the peers that are routed over it. */
export function withFallbacks(ports: readonly FilteredPort[], routes: readonly FallbackRoute[]): FilteredPort[] {
  const plain = routes.filter(({ tunnel }) => tunnel === undefined);
  return ports.map((one) => {
    const numbers = one.kind === "ephemeral" ? one.ports : [one.port];
    const rerouted = plain.filter(({ local, port }) => local === one.route?.address && numbers.includes(port));
    return one.route === null || rerouted.length === 0 ? one : { ...one, route: { ...one.route, rerouted } };
  });
}

/** The peers whose plain packets are accepted on their first network. */
export function plainPeersOf(ports: readonly FilteredPort[]): string[] {
  return ports.flatMap(({ kind, route }) =>
    kind === "ephemeral" || route === null ? [] : route.peers.filter((peer) => !route.tunnelled?.includes(peer)),
  );
}

/** Accepts the plain packets of these peers, although they are to come through a tunnel. */
export function withPlainPeers(ports: readonly FilteredPort[], peers: ReadonlySet<string>): FilteredPort[] {
  return ports.map((one) =>
    one.route?.tunnelled === undefined
      ? one
      : { ...one, route: { ...one.route, tunnelled: one.route.tunnelled.filter((peer) => !peers.has(peer)) } },
  );
}

/** QEMU takes the first port of the range that is free. */
function candidates(taken: ReadonlySet<number>): number[] {
  const { first, last } = MIGRATION_PORTS;
  return Array.from({ length: last - first + 1 }, (_, at) => first + at).filter((port) => !taken.has(port));
}

/** @returns the port as a list; null = there is no ticket yet, or it names none */
export function portIn(ticket: string | null): number[] | null {
  try {
    const { port } = JSON.parse(ticket ?? "{}") as { readonly port?: unknown };
    return typeof port === "number" && candidates(new Set()).includes(port) ? [port] : null;
  } catch {
    return null;
  }
}
