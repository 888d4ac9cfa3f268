import { same } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { builtInResourceTypes, traitsOf } from "../../model/resource-types.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import type { ClusterState } from "../state/state.ts";
import { hostsOf } from "./links.ts";
import { allNetworks } from "./networks.ts";
import { addressesInNetwork } from "./traffic.ts";
import { isPrivate, networksAt, protectionBetween } from "./tunnels.ts";

/** Storage whose traffic a node could not encrypt is refused when it is made. It would never connect. */

interface Traffic {
  /** A list of networks; undefined or "" = the links. */
  readonly network?: string | undefined;
  /** undefined = all. */
  readonly nodes?: readonly string[];
}

function trafficOf(state: ClusterState, command: Command): Traffic | null {
  switch (command.verb) {
    case "disk.create":
      return { network: command.network, nodes: command.copies.map(nodeOfCopy) };
    case "disk.allocate":
      return { network: command.network, nodes: command.nodes };
    case "pool.create":
      // Each disk of a pool chooses its network.
      if (command.members === undefined || allNetworks(state).some(isPrivate)) return null;
      return { nodes: command.members.map(({ node }) => node) };
    case "volume.add":
      return command.cephfs === undefined ? { network: command.network } : null;
    case "resource.create": {
      const type = builtInResourceTypes.find(({ name }) => same(name, command.type));
      return traitsOf(type?.name ?? "").needsTunnels && command.force !== true ? {} : null;
    }
    default:
      return null;
  }
}

export interface TunnelNeed {
  readonly nodes: readonly string[];
  readonly network: string;
}

/** @returns null if the command adds no traffic that goes through tunnels */
export function tunnelNeedOf(state: ClusterState, command: Command): TunnelNeed | null {
  const traffic = trafficOf(state, command);
  if (traffic === null) return null;
  const nodes = hostsOf(state).filter(({ name }) => traffic.nodes?.some((one) => same(one, name)) ?? true);
  const ends = addressesInNetwork(state, traffic.network ?? "").filter(({ id }) => nodes.some((one) => one.id === id));
  if (ends.length < 2 || protectionBetween(state, ends) !== "tunnel") return null;
  return { nodes: nodes.map(({ name }) => name), network: networksAt(state, ends)[0]?.name ?? "NETWORK" };
}
