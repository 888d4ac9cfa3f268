import { readFileSync } from "node:fs";
import { MusterError } from "../model/errors.ts";
import { same } from "../model/identifiers.ts";
import { becomeLean } from "../platform/lean-process.ts";
import { programPath } from "../platform/programs.ts";
import { clusterPaths, readCluster, readMembers } from "../service/directory/cluster-files.ts";
import type { ClusterConfiguration, HostSettings } from "../service/directory/cluster-files.ts";
import { NodeKeys } from "../service/directory/node-keys.ts";
import { Daemon } from "./daemon.ts";
import { addressesElsewhere } from "./known-addresses.ts";
import { DIRECTORY_DEFAULT, checkOwnAddresses } from "./settings.ts";
import { forgetStartOnce, writeStartOnce } from "./start-once.ts";
import type { OnceMode } from "./start-once.ts";

/** The Cluster Service of this machine. */

export type StartHow = OnceMode | undefined;

/** This machine's membership. @throws MusterError MUSTER_NOT_MEMBER */
export function ownMembership(directory: string): ClusterConfiguration & { readonly host: HostSettings } {
  const configuration = readCluster(directory);
  if (configuration?.host === undefined) throw new MusterError("MUSTER_NOT_MEMBER", { path: directory });
  return { ...configuration, host: configuration.host };
}

/**
 * Replaces this process with the Cluster Service, which so carries nothing of the command.
 *
 * @throws MusterError MUSTER_NOT_MEMBER, MUSTER_FILE_DAMAGED, MUSTER_SERVICE_RUNS
 */
export async function runService(directory: string, how: StartHow): Promise<void> {
  refuseEditedName(directory);
  await daemonOf(directory).refuseRunning();
  becomeLean(serviceArgs(directory, how));
}

/**
 * Kills the processes of roles that a crashed service has left.
 *
 * @returns their process ids
 * @throws MusterError MUSTER_NOT_MEMBER, MUSTER_SERVICE_RUNS
 */
export async function cleanAfterService(directory: string): Promise<readonly number[]> {
  await daemonOf(directory).refuseRunning();
  // Loads a native library, which other commands do without.
  const { killUnguarded } = await import("../monitor/processes/leftovers.ts");
  return killUnguarded(directory, ownMembership(directory).clusterId);
}

/** The words of the command stay in it: administrators and their scripts find the process by them. */
function serviceArgs(directory: string, how: StartHow): readonly string[] {
  return [programPath("service"), "service", "run", directory, ...(how === undefined ? [] : [how])];
}

/** This process is the one service of the directory. @throws MusterError MUSTER_NOT_MEMBER, MUSTER_SERVICE_RUNS */
export function claimService(directory: string): Promise<void> {
  return daemonOf(directory).claim();
}

/**
 * Whether it could be started. Nothing is changed.
 *
 * @returns what would start it: a unit of systemd; null = only this command
 * @throws MusterError MUSTER_NOT_MEMBER, MUSTER_FILE_DAMAGED, MUSTER_NODE_ADDRESS_MISSING, MUSTER_SERVICE_RUNS
 */
export async function checkStart(
  directory: string,
): Promise<{ readonly node: string; readonly cluster: string; readonly unit: string | null }> {
  const configuration = ownMembership(directory);
  const { host, clusterName } = configuration;
  refuseEditedName(directory);
  // Under systemd, the service could report a damaged file only in the journal.
  void new NodeKeys(directory, configuration, host);
  const known = readMembers(directory, configuration).nodes.find(({ id }) => id === host.id)?.addresses ?? [];
  const missing = missingAddress(host, known);
  if (missing !== null) {
    // The service hears the rest from the other nodes when it starts.
    const now = await addressesElsewhere(directory, configuration);
    const stillMissing = now === null ? missing : missingAddress(host, now);
    if (stillMissing !== null) throw stillMissing;
  }
  const daemon = daemonOf(directory);
  await daemon.refuseRunning();
  return { node: host.node, cluster: clusterName, unit: daemon.unit };
}

/** A node's name is also in the cluster's database and in its paths, so an edit of one file cannot rename it. */
function refuseEditedName(directory: string): void {
  const configuration = ownMembership(directory);
  const { id, node } = configuration.host;
  const known = readMembers(directory, configuration).nodes.find((member) => member.id === id)?.name ?? node;
  if (same(known, node)) return;
  throw new MusterError("MUSTER_FILE_DAMAGED", {
    path: clusterPaths.configuration(directory),
    problem: `it calls this node '${node}', but the cluster knows the node as '${known}'`,
    next: `Set host.node to "${known}" again. To rename a node, remove it and let it join under the new name.`,
  });
}

/** The error for an address that this machine does not have; null = it has them all. */
function missingAddress({ node }: HostSettings, addresses: readonly string[]): MusterError | null {
  try {
    checkOwnAddresses(addresses);
    return null;
  } catch (error) {
    // The advice for creating or joining a cluster does not apply here.
    if (!(error instanceof MusterError) || error.code !== "MUSTER_NOT_OWN_ADDRESS") throw error;
    return new MusterError("MUSTER_NODE_ADDRESS_MISSING", { ...error.details, node });
  }
}

/** @throws MusterError MUSTER_NOT_MEMBER */
export function isServiceRunning(directory: string): Promise<boolean> {
  return daemonOf(directory).isRunning();
}

/**
 * Starts the Cluster Service and waits until its API answers.
 *
 * @throws MusterError MUSTER_SERVICE_RUNS, MUSTER_TIMEOUT, MUSTER_SERVICE_ENDED with the cause from its log,
 *   MUSTER_NODE_ADDRESS_MISSING
 */
export async function startService(directory: string, how: StartHow): Promise<void> {
  const { unit } = await checkStart(directory);
  // An earlier request that came to nothing is over.
  forgetStartOnce(directory);
  const args = serviceArgs(directory, how);
  if (how === undefined || unit === null) return daemonOf(directory).start(args);
  writeStartOnce(directory, how);
  try {
    await daemonOf(directory).start(args);
  } catch (error) {
    // A forced start that did not happen must not happen later. A node that may only join, may.
    if (how === "force") forgetStartOnce(directory);
    throw error;
  }
}

/** Stops it: its roles leave first, according to DrainOnShutdown. @returns false when it did not run */
export function stopService(directory: string, limitMs: number): Promise<boolean> {
  return daemonOf(directory).stop(limitMs);
}

/** @throws MusterError MUSTER_NOT_MEMBER */
function daemonOf(directory: string): Daemon {
  const { host } = ownMembership(directory);
  return new Daemon({
    name: "The Cluster Service",
    kind: "service",
    unit: "muster.service",
    unitDirectory: DIRECTORY_DEFAULT,
    directory,
    socket: clusterPaths.socket(directory, host.node),
    log: clusterPaths.serviceLog(directory, host.node),
    lastRun: clusterPaths.lastRun(directory, host.node),
    processId: () => processIdOf(directory, host.node),
  });
}

function processIdOf(directory: string, node: string): number | null {
  try {
    return (JSON.parse(readFileSync(clusterPaths.endpoint(directory, node), "utf8")) as { readonly processId: number })
      .processId;
  } catch {
    return null;
  }
}
