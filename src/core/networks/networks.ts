import { MusterError } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { NetworkInterfaceRecord, NetworkRecord } from "../../model/objects.ts";
import { numberPropertyOf, networkProperties } from "../../model/properties.ts";
import { NetworkRole } from "../../model/states.ts";
import { compareText, foldName } from "../state/order.ts";
import { requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";

/** Looking up networks and interfaces: durable tables only, so that both halves of a step may. */

/** The interface's id, which depends only on the node and the adapter. */
export function interfaceId(node: NodeId, adapter: string): string {
  return `${node}/${adapter}`;
}

export function allInterfaces(state: ClusterState): NetworkInterfaceRecord[] {
  const { networkInterfaces } = state.tables;
  return networkInterfaces
    .keys()
    .map((key) => networkInterfaces.get(key) as NetworkInterfaceRecord)
    .sort((left, right) => left.node - right.node || compareText(left.adapter, right.adapter));
}

/** In the order in which they were found. */
export function allNetworks(state: ClusterState): NetworkRecord[] {
  const { networks } = state.tables;
  return networks
    .keys()
    .map((key) => networks.get(key) as NetworkRecord)
    .sort((left, right) => compareNetworkIds(left.id, right.id));
}

function compareNetworkIds(left: string, right: string): number {
  const parts = (id: string): number[] => id.slice(1).split(".").map(Number);
  const a = parts(left);
  const b = parts(right);
  return a.map((part, position) => part - (b[position] ?? 0)).find((difference) => difference !== 0) ?? 0;
}

export function findNetwork(state: ClusterState, name: unknown, field = "network"): NetworkRecord {
  const text = requireText(name, field);
  const folded = foldName(text);
  const network = allNetworks(state).find((one) => one.id === text || foldName(one.name) === folded);
  if (network === undefined) throw new MusterError("MUSTER_NETWORK_NOT_FOUND", { field, name: text });
  return network;
}

export function roleOf(network: NetworkRecord): number {
  return numberPropertyOf(networkProperties, network.properties, "Role");
}

/** By role: the lowest is for the networks that only the cluster uses, the highest for those it must not use. */
const METRIC_BASE: Readonly<Record<number, number>> = {
  [NetworkRole.InternalUse]: 30_000,
  [NetworkRole.InternalAndClient]: 70_000,
  [NetworkRole.ClientAccess]: 90_000,
  [NetworkRole.None]: 90_000,
};
const METRIC_STEP = 16;

/**
 * The metric in force: set by hand, or computed (Windows: properties of nodes, networks and sets): internal before
 * client networks, older before newer.
 */
export function metricOf(state: ClusterState, network: NetworkRecord): number {
  if (numberPropertyOf(networkProperties, network.properties, "AutoMetric") === 0)
    return numberPropertyOf(networkProperties, network.properties, "Metric");
  const position = allNetworks(state).findIndex((one) => one.id === network.id);
  return (METRIC_BASE[roleOf(network)] ?? 0) + METRIC_STEP * position;
}
