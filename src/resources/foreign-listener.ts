import { networkInterfaces } from "node:os";
import { nextProcessSearch } from "../monitor/processes/role-processes.ts";
import type { ProcessSearch } from "../monitor/processes/role-processes.ts";
import type { ResourceContext } from "../monitor/resource-type.ts";
import { ownTurn } from "../platform/clock.ts";
import { portSearch, processListeningOn } from "../platform/listening-ports.ts";
import { readProcesses } from "../platform/process-table.ts";
import { text } from "./application-place.ts";
import { parseHealthCheckUrl } from "./health-check.ts";
import { isLoopback } from "./loopback-claim.ts";

/**
 * A tcp:// health check only shows that a port is open, and another program may have opened it.
 *
 * @returns a clause that names that program; null = the resource or one that it depends on listens there, or the
 *   listener is not on this machine or cannot be identified
 */
export async function foreignListener(context: ResourceContext): Promise<string | null> {
  const { values, clusterId, resource, providers } = context;
  if (text(values, "HealthCheckUrl") === "") return null;
  const url = parseHealthCheckUrl(text(values, "HealthCheckUrl"));
  if (url.protocol !== "tcp:" || !isOwnHost(url.hostname.replace(/^\[|\]$/g, ""))) return null;
  const port = Number(url.port);
  const { processesOf, portsOf } = await nextSurvey();
  const listens = (id: string): boolean =>
    portsOf(processesOf(clusterId, id).map(({ processId }) => processId)).includes(port);
  if (listens(resource.id) || providers.some((provider) => listens(provider.resource.id))) return null;
  const holder = processListeningOn(
    port,
    readProcesses().map(({ processId }) => processId),
  );
  return holder === null ? null : `port ${port} is open, but belongs to process ${holder} and not to this program`;
}

interface Survey {
  readonly processesOf: ProcessSearch;
  readonly portsOf: ReturnType<typeof portSearch>;
}

let next: Promise<Survey> | null = null;

/**
 * A survey of the machine that begins after this call. It waits behind the starts that are queued, because clients wait
 * for those and not for it. All programs that have answered by then share it.
 */
function nextSurvey(): Promise<Survey> {
  return (next ??= ownTurn().then(async () => {
    next = null;
    return { processesOf: await nextProcessSearch(), portsOf: portSearch() };
  }));
}

function isOwnHost(host: string): boolean {
  if (host === "localhost" || isLoopback(host)) return true;
  return Object.values(networkInterfaces()).some((own) => own?.some(({ address }) => address === host) === true);
}
