import type { NodeId } from "../../model/identifiers.ts";
import type { NetworkRecord } from "../../model/objects.ts";
import type { ConnectivityRow } from "../state/records.ts";
import type { ClusterState } from "../state/state.ts";
import { hostsOf } from "./links.ts";
import { attachmentsOf } from "./traffic.ts";
import type { Attachment, DataPath, NodeAddress } from "./traffic.ts";

/** Chooses the network between two nodes from their reports. Both read the same reports, so both choose the same. */

export type RouteChoice =
  /**
   * `none` = no allowed network connects them. `unknown` = one has not reported: it is down, or the view has just
   * changed.
   */
  { readonly kind: "first" | "none" | "unknown" } | { readonly kind: "fallback"; readonly network: NetworkRecord };

/** The first of the path's networks on which the two nodes hear each other. One that loses packets comes last. */
export function chooseRoute(state: ClusterState, path: DataPath, left: NodeId, right: NodeId): RouteChoice {
  const first = pairIn(path.first, left, right);
  // The machine's own routing moves an address that is on a loopback adapter.
  if (first === null) return { kind: "first" };
  if (isConnected(state, first) === null) return { kind: "unknown" };
  const working = [{ network: null, nodes: path.first }, ...path.fallbacks].flatMap(({ network, nodes }) => {
    const pair = pairIn(nodes, left, right);
    return pair !== null && isConnected(state, pair) === true ? [{ network, pair }] : [];
  });
  const best = working.find(({ pair }) => !isLossy(state, pair)) ?? working[0];
  if (best === undefined) return { kind: "none" };
  return best.network === null ? { kind: "first" } : { kind: "fallback", network: best.network };
}

/** For each link, the addresses that two nodes have in it. */
export function linksBetween(state: ClusterState, left: NodeId, right: NodeId): NodeAddress[][] {
  const nodes = hostsOf(state).filter(({ id }) => id === left || id === right);
  return (nodes[0]?.addresses ?? []).map((_, at) =>
    nodes.map(({ id, addresses }) => ({ id, address: addresses![at]! })),
  );
}

/** For a new connection: the target's address in the first network that is not known to be cut. null = it has none. */
export function reachableAddress(
  state: ClusterState,
  source: NodeId,
  target: NodeId,
  networks = linksBetween(state, source, target),
): string | null {
  const working = networks.find((ends) => !isCut(state, ends, source, target));
  return (working ?? networks[0])?.find(({ id }) => id === target)?.address ?? null;
}

/** Whether the reports show that two of these addresses do not reach each other. Default: the first two. */
export function isCut(state: ClusterState, ends: readonly NodeAddress[], left = ends[0]!.id, right = ends[1]!.id) {
  const pair = pairIn(attachmentsOf(state, ends), left, right);
  return pair !== null && isConnected(state, pair) === false;
}

type Pair = readonly [Attachment, Attachment];

/** The pair of two nodes in a network; null = one of the nodes is not in that network. */
export function pairIn(nodes: readonly Attachment[], left: NodeId, right: NodeId): Pair | null {
  const [one, other] = [left, right].map((node) => nodes.find(({ id }) => id === node));
  return one === undefined || other === undefined ? null : [one, other];
}

function reportsOf(state: ClusterState, pair: Pair): (ConnectivityRow["interfaces"][number] | undefined)[] {
  return pair.map(({ id, interface: own }) =>
    state.tables.connectivity.get(String(id))?.interfaces.find((reported) => reported.interface === own.id),
  );
}

/** Whether one of them has lately lost many full-size packets to the other. */
function isLossy(state: ClusterState, [left, right]: Pair): boolean {
  const [one, other] = reportsOf(state, [left, right]);
  return one?.lossy?.includes(right.id) === true || other?.lossy?.includes(left.id) === true;
}

/** Whether each hears the other; null = one has not reported. */
export function isConnected(state: ClusterState, [left, right]: Pair): boolean | null {
  const [one, other] = reportsOf(state, [left, right]);
  if (one === undefined || other === undefined) return null;
  return one.linkUp && other.linkUp && one.hears.includes(right.id) && other.hears.includes(left.id);
}
