import { describeNetwork, describeNetworkInterfaces, describeNodes } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import { MusterError, invalid } from "../../model/errors.ts";
import { isInside } from "../../model/networks/subnets.ts";
import type { NetworkInterfaceView, NodeView } from "../../model/views.ts";

/**
 * The core knows the links, but only at run time which of them work. So a command that would cut a node off is refused
 * here first.
 */

/** @throws MusterError MUSTER_LINK_NEEDED */
export function checkUnlink(state: ClusterState, { network: name }: CommandOf<"network.unlink">): void {
  const network = describeNetwork(state, name);
  const isOn = (address: string): boolean => network.prefixes.some((prefix) => isInside(address, prefix));
  const interfaces = describeNetworkInterfaces(state);
  for (const node of describeNodes(state)) {
    const others = node.addresses.filter((address) => !isOn(address));
    // If no link would remain, the core reports the error.
    if (node.state !== "Up" || others.length === 0) continue;
    const carriers = others.map((address) => carrierOf(interfaces, node, address));
    if (carriers.some((one) => one !== undefined && ["Up", "StateUnknown"].includes(one.state))) continue;
    const why = carriers.map((one, place) =>
      one === undefined ? `${others[place]!} is on none of its adapters` : `${one.adapter}: ${one.reason.text}`,
    );
    const problem = `without it, ${node.name} would be cut off (${why.join(" ").replace(/\.$/, "")})`;
    throw new MusterError("MUSTER_LINK_NEEDED", { field: "network", name: network.name, problem });
  }
}

/** An address that the node does not have yet would be a link that does not work. @throws MusterError */
export function checkNewAddresses(state: ClusterState, command: CommandOf<"node.set">): void {
  const wanted = command.node.toLowerCase();
  const node = describeNodes(state).find((one) => String(one.id) === wanted || one.name.toLowerCase() === wanted);
  if (node?.state !== "Up") return;
  const interfaces = describeNetworkInterfaces(state);
  const missing = command.addresses?.find(
    (address) => !node.addresses.includes(address) && carrierOf(interfaces, node, address) === undefined,
  );
  if (missing === undefined) return;
  const own = interfaces.filter((one) => one.node === node.name).flatMap((one) => one.addresses);
  throw invalid(
    "addresses",
    `${node.name} does not have ${missing}. It has ${own.join(", ") || "none"}. Add the address to an adapter, wait ` +
      "a few seconds, and try again",
  );
}

function carrierOf(
  interfaces: readonly NetworkInterfaceView[],
  node: NodeView,
  address: string,
): NetworkInterfaceView | undefined {
  return interfaces.find(
    (one) => one.node === node.name && one.addresses.some((text) => text.split("/")[0] === address),
  );
}
