import type { ResourceType } from "../monitor/resource-type.ts";
import { container } from "./containers/container.ts";
import { containerNetwork } from "./containers/network.ts";
import { fileServer } from "./file-server.ts";
import { genericApplication } from "./generic-application.ts";
import { ipAddress, networkClaims } from "./ip-address.ts";
import { ipv6Address } from "./ipv6-address.ts";
import { iscsiTargetServer } from "./iscsi-target/index.ts";
import { networkName } from "./network-name.ts";
import { physicalDisk } from "./physical-disk.ts";
import { postgresqlPrimary, postgresqlServer, postgresqlSwitchover } from "./postgresql.ts";
import { scaleOutFileServer } from "./scale-out-file-server.ts";
import { scheduledTask } from "./scheduled-task.ts";
import { genericScript } from "./script/generic-script.ts";
import { genericService } from "./systemd/generic-service.ts";
import { virtualMachine } from "./vms/index.ts";
import { volumeAccess } from "./volume-access.ts";
import { volumeServer } from "./volume-server.ts";

/** The types every cluster has; model/resource-types.ts lists what the cluster knows of them. */
export const builtInTypes: readonly ResourceType[] = [
  container,
  containerNetwork,
  fileServer,
  genericApplication,
  genericScript,
  genericService,
  ipAddress,
  ipv6Address,
  iscsiTargetServer,
  networkName,
  physicalDisk,
  postgresqlPrimary,
  postgresqlServer,
  postgresqlSwitchover,
  scaleOutFileServer,
  scheduledTask,
  virtualMachine,
  volumeAccess,
  volumeServer,
];

/**
 * Takes away the addresses that a dead monitor of this machine left. Before anything is started, where nodes have
 * gates.
 *
 * @param only these; null = all that Muster put on an adapter
 */
export async function endStaleAddresses(only: readonly string[] | null): Promise<void> {
  const { removeStaleAddresses } = await import("./shared-address-table.ts");
  await removeStaleAddresses(only);
}

/** Loads what taking an address needs, where nodes have gates: when it is needed, clients wait for it. */
export async function prepareAddresses(): Promise<void> {
  await networkClaims();
}
