import { checkBalancingJoin, isHostRunning, newBalancingCluster } from "../../../host/balanced-host.ts";
import type { NewHost, Ports } from "../../../host/balanced-host.ts";
import { MusterError } from "../../../model/errors.ts";
import { virtualAddresses } from "../../../nlb/core/parameters.ts";
import type { ClusterParameters } from "../../../nlb/core/parameters.ts";
import type { NlbStatus } from "../../../nlb/host/facade.ts";
import { balancedHost } from "../../../nlb/host/files.ts";
import type { HostPlan } from "../../host-plan.ts";
import { list } from "../../output.ts";
import { ask } from "./common.ts";

/** Dry runs of the commands that add this machine to a load balancing cluster or remove it. */

/** @throws MusterError as the creation would */
export function planCreate(
  host: NewHost,
  given: ClusterParameters,
  ports: Ports,
  { start }: { readonly start: boolean },
): HostPlan {
  const {
    file: { cluster, host: own },
    addresses,
  } = newBalancingCluster(host, given, ports);
  const rules = cluster.rules.length === 0 ? "no rule" : "one rule, which shares everything";
  const virtual = list(virtualAddresses(cluster));
  return {
    facts: { cluster, host: own, adapter: host.adapter, addresses, directory: host.directory, start },
    steps: [
      `Load balancing cluster ${cluster.name} would be created in ${host.directory}, with ${rules}.`,
      `This machine would be its host ${own.id}, on ${host.adapter} (${list(addresses)}).`,
      ...(start ? [`The host would be started, and would answer for ${virtual}, mode ${cluster.operationMode}.`] : []),
    ],
    notes: start ? ["Whether another machine has one of these addresses is not checked."] : [],
  };
}

/** @throws MusterError as joining would, up to where the token is used */
export async function planJoin(host: NewHost, token: string, start: boolean): Promise<HostPlan> {
  const { cluster, address, addresses } = await checkBalancingJoin(host, token);
  const which = host.id === null ? "the host with the first ID that is free" : `host ${host.id}`;
  return {
    facts: {
      cluster,
      host: host.id,
      name: host.name,
      adapter: host.adapter,
      addresses,
      directory: host.directory,
      start,
      answeredBy: address,
    },
    steps: [
      `This machine would become ${which} of load balancing cluster ${cluster}, on ${host.adapter} ` +
        `(${list(addresses)}), in ${host.directory}.`,
      ...(start ? ["The host would be started, and would take its share."] : []),
    ],
    notes: [
      `The cluster answers at ${address}, with the certificate that the token names.`,
      "Whether the token is still valid, and whether the ID is free, is checked when it is used.",
    ],
  };
}

/** @throws MusterError MUSTER_NLB_NO_HOST */
export async function planRemove(directory: string): Promise<HostPlan> {
  const { cluster, host } = balancedHost(directory);
  const runs = await isHostRunning(directory);
  const serving = runs ? await servingOf(directory) : { others: null, open: null, problem: null };
  const { others, open, problem } = serving;
  const ending = open === null ? "" : `, and ${open} open connection${open === 1 ? "" : "s"} would be dropped`;
  return {
    facts: {
      cluster: cluster.name,
      host: host.id,
      directory,
      addresses: virtualAddresses(cluster),
      runs,
      others,
      openConnections: open,
    },
    steps: [
      ...(runs ? [`Host ${host.id} would stop${ending}. ${othersText(others)}`] : []),
      `The filter of its adapter and ${list(virtualAddresses(cluster))} would be removed from this machine.`,
      `Its key, certificates and parameters would be deleted from ${directory}.`,
    ],
    notes: problem === null ? [] : [`The host cannot report what it serves: ${problem}`],
  };
}

function othersText(others: readonly number[] | null): string {
  if (others === null) return "";
  return others.length === 0
    ? "No other host shares the load, so no host would serve clients."
    : `Its share would go to the hosts ${others.join(", ")}.`;
}

async function servingOf(directory: string): Promise<{
  readonly others: readonly number[] | null;
  readonly open: number | null;
  readonly problem: string | null;
}> {
  try {
    const { hosts, rules, self } = await ask<NlbStatus>({ directory }, "status");
    return {
      others: hosts.filter(({ id, isMember }) => isMember && id !== self).map(({ id }) => id),
      open: rules.reduce((sum, { openConnections }) => sum + openConnections, 0),
      problem: null,
    };
  } catch (error) {
    return { others: null, open: null, problem: MusterError.from(error).message };
  }
}
