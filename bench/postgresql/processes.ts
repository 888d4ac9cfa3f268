import type { LabHost } from "../../src/lab/lab.ts";
import { commandLine } from "../../src/lab/processes.ts";

/** The processes of these hosts: first those of PostgreSQL's servers, then all others. */
export function byServers(hosts: readonly LabHost[]): number[][] {
  const all = hosts.flatMap((host) => host.processes());
  const servers = all.filter((processId) => /^(\S*\/)?postgres[: ]/.test(commandLine(processId)));
  return [servers, all.filter((processId) => !servers.includes(processId))];
}
