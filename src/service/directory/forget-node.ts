import { removeFallbackRoutes } from "../../drivers/storage/routes.ts";
import { removeTunnels } from "../../drivers/storage/tunnels.ts";
import { preparedVolumes, removeMountPoint } from "../../drivers/storage/volumes/mount-point.ts";
import { gateTable } from "../../platform/network/gate-rules.ts";
import { KernelGate } from "../../platform/network/gate.ts";
import { Nftables } from "../../platform/network/nftables.ts";
import { portFilterTable, portFilterText } from "../../platform/network/port-filter-rules.ts";
import { removeStaleAddresses } from "../../resources/shared-address-table.ts";
import type { ClusterConfiguration } from "./cluster-files.ts";
import { forgetMembership } from "./cluster-files.ts";

/**
 * What made this machine a node is taken away; its service has stopped. First the addresses of roles, then the gate:
 * the tables of a cluster that is no more would drop what the next one sends to the same address, and one without its
 * gate would pass.
 *
 * @param onProblem what could not be taken out of the kernel, a whole sentence; a restart of the machine does it then
 */
export async function forgetNode(
  directory: string,
  configuration: ClusterConfiguration,
  node: string,
  onProblem: (text: string) => void,
): Promise<void> {
  try {
    await removeStaleAddresses(null);
    const nftables = new Nftables();
    new KernelGate(nftables, gateTable(configuration.clusterId)).remove();
    nftables.run(portFilterText(portFilterTable(configuration.clusterId), []));
    await removeFallbackRoutes();
    await removeTunnels();
  } catch (error) {
    onProblem(
      "The cluster's rules could not be removed from this machine's packet filter. They stay until it is restarted: " +
        (error instanceof Error ? error.message : String(error)),
    );
  }
  for (const name of preparedVolumes())
    await removeMountPoint(name).catch((error: Error) => onProblem(`Volume ${name}: ${error.message}.`));
  forgetMembership(directory, node);
}
