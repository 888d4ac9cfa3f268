import { existsSync } from "node:fs";
import { bridgeOf, networkTableOf } from "../../drivers/containers/network-rules.ts";
import type { RoleNetwork } from "../../drivers/containers/network-rules.ts";
import { createNetwork, lacksRules, networkDirectory } from "../../drivers/containers/network.ts";
import { networkRemoval, planNetwork, protectNetwork, repairForwarding } from "../../drivers/containers/network.ts";
import { CONTAINER_NETWORK } from "../../model/containers/types.ts";
import { invalid } from "../../model/errors.ts";
import { parseSubnet } from "../../model/networks/subnets.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { defineResourceType } from "../../monitor/resource-type.ts";
import { heldTables } from "../../platform/network/held-tables.ts";
import { text } from "../application-place.ts";
import { builtIn } from "../built-in.ts";
import { Cleanup } from "./cleanup.ts";
import { whyNoPrograms } from "./readiness.ts";

interface State {
  network: RoleNetwork | null;
  readonly cleanup: Cleanup;
}

/** Container Network: the bridge and the rules that the containers of a role share on its owner. */
export const containerNetwork = defineResourceType<State>({
  ...builtIn(CONTAINER_NETWORK),
  startsNoPrograms: true,

  validate(values) {
    const given = text(values, "Subnet");
    const subnet = parseSubnet(given);
    if (given !== "" && (subnet?.version !== 4 || subnet.length !== 24 || subnet.prefix !== given))
      throw invalid("Subnet", "write it as 192.168.200.0/24, with that length");
    // Only the value of a pair is encrypted.
    if (!(values["ComposeVariables"] as readonly string[]).every((pair) => pair.includes("=")))
      throw invalid("ComposeVariables", "each must be NAME=VALUE");
  },

  whyNotHere: () => whyNoPrograms(["nft"]),

  open: (context) => ({ network: null, cleanup: new Cleanup(context) }),

  async online(context, state) {
    const directory = networkDirectory(context.clusterId, context.resource.id);
    const addresses = context.providers.flatMap(
      ({ resource, isOnline }) => (isOnline && clientAddressOf(resource)) || [],
    );
    const network = (state.network = planNetwork(directory, addresses, text(context.values, "Subnet")));
    state.cleanup.note(networkRemoval(directory, network));
    await state.cleanup.after(
      createNetwork(directory, network, { isLimited: context.isGated, signal: context.signal }),
    );
    context.log(`the bridge ${bridgeOf(network)} has the network ${network.subnet}.0/24`);
  },

  async looksAlive(context, { network, cleanup }) {
    if (!existsSync(`/sys/class/net/${bridgeOf(network!)}`))
      return { reason: `another program has removed its bridge ${bridgeOf(network!)}`, isFinal: true };
    if (repairForwarding(context.isGated))
      context.warn("another program had set net.ipv4.ip_forward to 0, and it is 1 again");
    if (!lacksRules(networkTableOf(network!))) return true;
    await cleanup.after(protectNetwork(network!));
    context.warn("another program had removed its rules from nftables, and they were added again");
    return true;
  },

  clear(_context, { network, cleanup }) {
    // First, because the cleanup frees the number for another role.
    if (network !== null) heldTables().release(networkTableOf(network), "inet");
    return cleanup.run();
  },
});
