import { addressesInNetwork, describeNodes, networksAt, protectionBetween } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { builtInResourceTypes, traitsOf } from "../../model/resource-types.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import type { Rpc } from "../peers/rpc.ts";

/** Storage whose traffic a node could not encrypt is refused when it is made. It would never connect. */

interface Traffic {
  /** A list of networks; undefined or "" = the links. */
  readonly network?: string | undefined;
  /** undefined = all. */
  readonly nodes?: readonly string[];
}

function trafficOf(command: Command): Traffic | null {
  switch (command.verb) {
    case "disk.create":
      return { network: command.network, nodes: command.copies.map(nodeOfCopy) };
    case "disk.allocate":
      return { network: command.network, nodes: command.nodes };
    case "pool.create":
      return command.members ? { nodes: command.members.map(({ node }) => node) } : null;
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
  const traffic = trafficOf(command);
  if (traffic === null) return null;
  const nodes = describeNodes(state).filter(({ name }) => traffic.nodes?.some((one) => same(one, name)) ?? true);
  const ends = addressesInNetwork(state, traffic.network ?? "").filter(({ id }) => nodes.some((one) => one.id === id));
  if (ends.length < 2 || protectionBetween(state, ends) !== "tunnel") return null;
  return { nodes: nodes.map(({ name }) => name), network: networksAt(state, ends)[0]?.name ?? "NETWORK" };
}

/** @throws MusterError MUSTER_NO_TUNNEL */
export async function refuseWithoutTunnels({ nodes, network }: TunnelNeed, rpc: Rpc): Promise<void> {
  const answers = await Promise.all(nodes.map(async (node) => ({ node, ...(await rpc.ask(node, "whyNoTunnel")) })));
  const command = muster`network set ${network} Private=yes`;
  for (const { node, problem } of answers)
    if (problem) throw new MusterError("MUSTER_NO_TUNNEL", { node, problem, command });
}
