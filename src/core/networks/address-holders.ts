import type { NodeId } from "../../model/identifiers.ts";
import { oneForm } from "../../model/networks/addresses.ts";
import type { GroupRecord, NetworkInterfaceRecord, NodeRecord, ResourceRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { wholeRole } from "../context/text.ts";
import { isPrepared } from "../state/prepared.ts";
import type { ClusterState } from "../state/state.ts";
import { allInterfaces } from "./networks.ts";

/**
 * Addresses of nodes, of their adapters and of roles are one name space: a role with the address of a node would cut
 * that node off.
 */

/**
 * Whether the nodes are machines. With the embedded engine they share one, and a log of the first release may hold what
 * is refused here: so nothing of it counts there.
 */
export function areHosts(state: ClusterState): boolean {
  return state.nodeIds().some((id) => state.tables.nodes.get(String(id))?.addresses !== undefined);
}

/** The resource that brings the address, for an error; null = none does. */
export function resourceWithAddress(
  state: ClusterState,
  address: string,
  except: string | null = null,
): ResourceRecord | null {
  const id = state.resourceIdsWithAddress(address).find((one) => one !== except);
  return id === undefined ? null : state.tables.resources.get(id)!;
}

/** A resource and its role, as the holder of an address. */
export function holderText(state: ClusterState, { name, group }: ResourceRecord): string {
  const role = (state.tables.groups.get(group) as GroupRecord).name.replace(/#.*$/, "");
  return `the resource '${name}' of the role '${role}'`;
}

/** The node that has the address in a link of the cluster, for an error; null = none has. */
export function nodeWithAddress(state: ClusterState, address: string): string | null {
  const nodes = state.nodeIds().map((id) => state.tables.nodes.get(String(id)) as NodeRecord);
  const node = nodes.find(({ addresses }) => addresses?.includes(oneForm(address)));
  return node === undefined ? null : `the node ${node.name}: it is the node's own address`;
}

/** Whether a node or a role has it in the configuration. */
export function isClusterAddress(state: ClusterState, address: string): boolean {
  return (nodeWithAddress(state, address) ?? resourceWithAddress(state, address)) !== null;
}

/** The nodes that had the address on an adapter at their last report, which can be some seconds old. */
export function nodesThatReported(state: ClusterState, address: string): string[] {
  const wanted = oneForm(address);
  return allInterfaces(state)
    .filter((one) => one.addresses.some((text) => text.split("/")[0] === wanted))
    .map(({ node }) => (state.tables.nodes.get(String(node)) as NodeRecord).name);
}

export interface DuplicateAddress {
  readonly address: string;
  readonly adapter: string;
  readonly resource: ResourceRecord;
}

/** Addresses of roles that a machine has got as its own since it reported last. */
export function newDuplicates(
  state: ClusterState,
  node: NodeId,
  found: readonly Pick<NetworkInterfaceRecord, "adapter" | "addresses">[],
): DuplicateAddress[] {
  if (!areHosts(state)) return [];
  const known = new Set(allInterfaces(state).flatMap((one) => (one.node === node ? one.addresses : [])));
  return found.flatMap(({ adapter, addresses }) =>
    addresses.flatMap((text) => {
      const address = text.split("/")[0]!;
      const resource = known.has(text) ? null : resourceWithAddress(state, address);
      return resource === null || isPrepared(state, resource.group) ? [] : [{ address, adapter, resource }];
    }),
  );
}

export function logDuplicate(context: StepContext, node: NodeRecord, duplicate: DuplicateAddress): void {
  const { address, adapter, resource } = duplicate;
  context.event("DuplicateAddress", {
    node: node.id,
    group: (context.state.tables.groups.get(resource.group) as GroupRecord).name,
    resource: resource.name,
    text:
      `${node.name} has ${address} on its adapter ${adapter} as its own address. The resource '${resource.name}' has ` +
      "the same address. Clients do not reach the role reliably until one of the two gets another address.",
    next: muster`resource set ${wholeRole(resource.name)} Address=ADDRESS`,
  });
}
