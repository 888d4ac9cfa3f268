import { describeResourceIfAny, isPrepared, nodesThatReported } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import type { Rpc } from "../peers/rpc.ts";
import { runJob } from "../peers/run-job.ts";

/**
 * A role must not get an address that a node has as its own. The state shows what the nodes had some seconds ago, which
 * would refuse an address that has just been released. So it only selects the nodes to ask.
 */

export interface ReportedAddress {
  readonly address: string;
  readonly nodes: readonly string[];
}

/** @returns null if the command gives no resource a new address that a node has reported */
export function reportedAddressOf(state: ClusterState, command: Command): ReportedAddress | null {
  if (command.verb !== "resource.create" && command.verb !== "resource.set") return null;
  const { privateProperties = {} } = command;
  if (privateProperties["Address"] === undefined) return null;
  const resource =
    command.verb === "resource.create" ? command : describeResourceIfAny(state, String(command.resource));
  if (resource === undefined || isPrepared(state, state.groupIdNamed(String(resource.group)) ?? "")) return null;
  const address = clientAddressOf({ type: String(resource.type), privateProperties });
  const isKept = command.verb === "resource.set" && resource.privateProperties?.["Address"] === address;
  const nodes = address === null || isKept ? [] : nodesThatReported(state, address);
  return nodes.length === 0 ? null : { address: address!, nodes };
}

/** @throws MusterError MUSTER_ADDRESS_IN_USE if one of the nodes still has it, or does not answer */
export async function refuseAddressOfNode({ address, nodes }: ReportedAddress, rpc: Rpc): Promise<void> {
  for (const node of nodes) {
    const { result } = await runJob(rpc, node, "address.holders", [{ address }]);
    const holder = result === undefined ? `the node ${node} itself` : result.find(({ isOwn }) => isOwn)?.holder;
    if (holder !== undefined) throw new MusterError("MUSTER_ADDRESS_IN_USE", { field: "Address", address, holder });
  }
}
