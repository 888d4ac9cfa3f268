import type { NodeId } from "../../model/identifiers.ts";
import type { NetworkRecord } from "../../model/objects.ts";
import type { MigrationRow } from "../state/records.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { linksBetween, reachableAddress } from "./routes.ts";
import { addressesInNetwork, attachmentsOf, linkNetworks, listedNetworks, pathOver } from "./traffic.ts";
import type { DataPath, NodeAddress } from "./traffic.ts";

/** The networks of live migrations. Their traffic is encrypted, so by default it may use a link with clients too. */

/** The cluster's list of networks for migrations; "" = the links. */
export function migrationNetworkOf(state: ClusterState): string {
  return String(state.tables.cluster.get(ONLY)?.properties["MigrationNetwork"] ?? "");
}

function allowedOf(state: ClusterState): NetworkRecord[] {
  const list = migrationNetworkOf(state);
  return list === "" ? linkNetworks(state) : listedNetworks(state, list);
}

/** The addresses of both nodes in each allowed network that the target is in, in order of preference. */
function alternatives(state: ClusterState, source: NodeId, target: NodeId): NodeAddress[][] {
  const isEnd = ({ id }: { readonly id: NodeId }): boolean => id === source || id === target;
  const allowed = allowedOf(state).map(({ id }) => id);
  if (migrationNetworkOf(state) !== "")
    return allowed
      .map((network) => addressesInNetwork(state, network).filter(isEnd))
      .filter((ends) => ends.some(({ id }) => id === target));
  return linksBetween(state, source, target).filter(
    (ends, at) => at === 0 || attachmentsOf(state, ends).every((one) => allowed.includes(one.interface.network)),
  );
}

/** Where the target receives a migration: in the first network that is not known to be cut. null = it is in none. */
export function migrationAddressOf(state: ClusterState, source: NodeId, target: NodeId): string | null {
  return reachableAddress(state, source, target, alternatives(state, source, target));
}

/** Whether the node has an address in a network for migrations. */
export function canReceiveMigrations(state: ClusterState, node: NodeId): boolean {
  return migrationNetworkOf(state) === "" || alternatives(state, node, node).length > 0;
}

/** The path of a migration that is under way. */
export function migrationPath(state: ClusterState, { source, target, address }: MigrationRow): DataPath {
  const ends = alternatives(state, source, target).find((both) => both.some((one) => one.address === address));
  return pathOver(state, ends ?? [], allowedOf(state));
}
