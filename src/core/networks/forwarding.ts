import type { NodeId } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { isInside } from "../../model/networks/subnets.ts";
import type { NetworkRecord } from "../../model/objects.ts";
import { networkProperties, numberPropertyOf } from "../../model/properties.ts";
import { clientAddressOf, traitsOf } from "../../model/resource-types.ts";
import { NetworkRole } from "../../model/states.ts";
import type { ClusterState } from "../state/state.ts";
import { allInterfaces, allNetworks, roleOf } from "./networks.ts";

/** Containers make a node forward packets. These are the limits of that. Reads only. */

export interface ForwardingLimits {
  readonly hasContainers: boolean;
  /** The node's adapters that lead to other machines. */
  readonly outward: readonly string[];
  /** Those of them in networks that only the cluster uses. */
  readonly closed: readonly string[];
}

/** The networks that only the cluster uses. One that has the address of a role has clients, whatever its role. */
function networksWithoutClients(state: ClusterState): NetworkRecord[] {
  const { resources } = state.tables;
  const addresses = resources.keys().flatMap((id) => clientAddressOf(resources.get(id)!) ?? []);
  const hasClients = (network: NetworkRecord): boolean =>
    (roleOf(network) & NetworkRole.ClientAccess) !== 0 ||
    network.prefixes.some((prefix) => addresses.some((address) => isInside(address, prefix)));
  const all = allNetworks(state);
  // Without a gateway, nothing shows which network the clients are on.
  return all.some(hasClients) ? all.filter((one) => roleOf(one) === NetworkRole.InternalUse && !hasClients(one)) : [];
}

function admitsContainers(network: NetworkRecord): boolean {
  return (
    network.keepsContainers === true ||
    numberPropertyOf(networkProperties, network.properties, "AdmitsContainers") === 1
  );
}

function usesContainers({ tables: { resources } }: ClusterState): boolean {
  return resources.keys().some((id) => traitsOf(resources.get(id)!.type).forwardsPackets === true);
}

/** The networks that admit containers only because the cluster had some when its level was raised. */
export function keptAdmissions(state: ClusterState): NetworkRecord[] {
  const kept = allNetworks(state).filter(({ keepsContainers }) => keepsContainers);
  if (kept.length === 0 || !usesContainers(state)) return [];
  return networksWithoutClients(state).filter((network) => kept.includes(network));
}

/** The raise of the level has opened each network for containers. These commands close those where no role can mind. */
export function needlessAdmissions(state: ClusterState): Command[] {
  const needed = keptAdmissions(state);
  return allNetworks(state)
    .filter((network) => network.keepsContainers === true && !needed.includes(network))
    .map(({ id }) => ({ verb: "network.set", network: id, properties: { AdmitsContainers: 0 } }));
}

export function forwardingLimits(state: ClusterState, node: NodeId): ForwardingLimits {
  const hasContainers = usesContainers(state);
  const own = allInterfaces(state).filter((one) => one.node === node && one.isLocal !== true);
  const limited = hasContainers ? networksWithoutClients(state) : [];
  const closed = limited.flatMap((network) => (admitsContainers(network) ? [] : network.id));
  return {
    hasContainers,
    outward: own.map(({ adapter }) => adapter),
    closed: own.filter(({ network }) => closed.includes(network)).map(({ adapter }) => adapter),
  };
}
