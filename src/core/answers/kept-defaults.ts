import type { HealthLine } from "../../model/health.ts";
import { muster } from "../../model/text/quote.ts";
import { keptAdmissions } from "../networks/forwarding.ts";
import type { ClusterState } from "../state/state.ts";
import { servicesWithLocalData } from "./local-data.ts";
import { targetsWithoutChap, unprotectedFileServers } from "./open-servers.ts";

/**
 * The raise of the level gives existing objects each safe default, unless that would stop a service or lock out its
 * clients. These objects keep their former behavior until an administrator runs one command. Reads only.
 */

function networksOpenToContainers(state: ClusterState): HealthLine[] {
  return keptAdmissions(state).map(({ name }) => ({
    text: `Containers can connect into '${name}', which only the cluster uses, with their node's address.`,
    command: muster`network set ${name} AdmitsContainers=no`,
  }));
}

const SOURCES: readonly ((state: ClusterState) => readonly HealthLine[])[] = [
  servicesWithLocalData,
  networksOpenToContainers,
  unprotectedFileServers,
  targetsWithoutChap,
];

/** What `cluster upgrade` and its dry run print about them. Empty = there are none. */
export function keptDefaultsNotes(state: ClusterState): string[] {
  const lines = SOURCES.flatMap((source) => source(state));
  if (lines.length === 0) return [];
  return [
    "These do not get a safe default by themselves, because the change can interrupt a service:",
    ...lines.map(({ text, command }) => (command === null ? text : `${text} Next: ${command}`)),
  ];
}
