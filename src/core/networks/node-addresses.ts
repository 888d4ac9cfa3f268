import { MusterError, invalid } from "../../model/errors.ts";
import { LINKS_MAX } from "../../model/identifiers.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { parseSubnet } from "../../model/networks/subnets.ts";
import type { NodeRecord } from "../../model/objects.ts";
import type { ClusterState } from "../state/state.ts";
import { holderText, resourceWithAddress } from "./address-holders.ts";

/**
 * Where the other nodes reach a node: one address in each link, in the order that all nodes have.
 *
 * @throws MusterError naming `addresses` when one is none, is taken, or does not fit the links there are
 */
export function checkAddresses(
  state: ClusterState,
  given: readonly string[],
  own: NodeRecord | null = null,
): readonly string[] {
  // A command may have been written into the log by a client of another version.
  if (!Array.isArray(given) || given.some((text) => typeof text !== "string"))
    throw invalid("addresses", "a list of IP addresses is expected");
  const addresses = given.map((text) => {
    const address = parseSubnet(`${text}/${text.includes(":") ? 128 : 32}`);
    if (address === null) throw invalid("addresses", `${text} is not an IP address`);
    return address;
  });
  if (addresses.length < 1 || addresses.length > LINKS_MAX)
    throw invalid("addresses", `from 1 to ${LINKS_MAX}, one in each link`);
  const all = state.nodeIds().map((id) => state.tables.nodes.get(String(id)) as NodeRecord);
  const others = all.filter(({ id }) => id !== own?.id);
  for (const [position, { address, version }] of addresses.entries()) {
    if (addresses.findIndex((other) => other.address === address) !== position)
      throw invalid("addresses", `${address} is listed twice`);
    const holder = holderOf(state, address, others);
    if (holder !== null) throw new MusterError("MUSTER_ADDRESS_IN_USE", { field: "addresses", address, holder });
    const wrong = others.find(
      (node) => node.addresses?.[position] !== undefined && node.addresses[position].includes(":") !== (version === 6),
    );
    if (wrong !== undefined)
      throw invalid(
        "addresses",
        `${address}: link ${position} uses IPv${version === 6 ? 4 : 6} (${wrong.name}: ${wrong.addresses![position]})`,
      );
  }
  const member = own ?? others.find((node) => node.addresses !== undefined);
  const links = member?.addresses?.length;
  const many = `${links} link${links === 1 ? "" : "s"}`;
  if (links !== undefined && links !== addresses.length)
    throw invalid(
      "addresses",
      `this cluster has ${many} (${member!.name}: ${member!.addresses!.join(", ")}), so ` +
        `it needs as many addresses, not ${addresses.length}. List them in that order. If one of its links leads to ` +
        "no other machine, remove it first: muster network unlink NETWORK",
    );
  return addresses.map(({ address }) => address);
}

function holderOf(state: ClusterState, address: string, others: readonly NodeRecord[]): string | null {
  const node = others.find((one) => one.addresses?.includes(address) === true);
  if (node !== undefined) return `the node ${node.name}`;
  const resource = resourceWithAddress(state, address);
  return resource === null ? null : holderText(state, resource);
}

/** The kernel chooses the source of a connection, which need not be the address of a link. */
export function addressesOfNode({ tables: { nodes, networkInterfaces } }: ClusterState, id: NodeId): string[] {
  const adapters = networkInterfaces.keys().map((key) => networkInterfaces.get(key)!);
  const found = adapters.flatMap((one) => (one.node === id && one.isLocal !== true ? one.addresses : []));
  return [...new Set([...(nodes.get(String(id))?.addresses ?? []), ...found.map((one) => one.split("/")[0]!)])];
}
