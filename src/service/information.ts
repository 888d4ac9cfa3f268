import type { LogStatus } from "../consensus/log/types.ts";
import type { ClusterState } from "../core/index.ts";
import type { NodeId } from "../model/identifiers.ts";
import { build, version } from "../model/version.ts";
import type { NodeInformation } from "../model/views.ts";
import { outdatedCode } from "../monitor/processes/outdated-code.ts";
import { monotonicMs } from "../platform/clock.ts";
import { bridgeNames } from "../platform/network/outward-adapters.ts";
import type { EngineSource } from "./engines/engines.ts";
import type { LinkView } from "./facade.ts";
import type { Incarnation } from "./incarnation.ts";

/** Facts of one node that are not part of the replicated state. */

export function informationOf(
  nodeName: string,
  clusterId: string,
  { node, monitor, subsystems, lease }: Incarnation,
): NodeInformation {
  const { replica, permitUntilMs, stateMachine } = node;
  return {
    node: nodeName,
    version,
    build,
    processId: process.pid,
    monitorProcessIds: monitor.processIds(),
    tag: replica.tag,
    committed: replica.committed,
    isOrderer: replica.isOrderer,
    permitLeftMs: Math.max(0, Math.round(permitUntilMs - monotonicMs())),
    diskWaitsMs: Math.round(subsystems.disk?.waitsMs(monotonicMs()) ?? 0),
    readinessAgeMs: subsystems.readiness.ageMs,
    watchdog: subsystems.watchdog.view({ lease }),
    realTimeProblem: subsystems.findings().find(({ code }) => code === "realTime")?.text ?? null,
    bridges: bridgeNames(),
    outdated: outdatedRoles(clusterId, stateMachine.state),
    memoryBytes: process.memoryUsage.rss(),
  };
}

/** This scans all processes of the machine, so it is not repeated for every request. */
const OUTDATED_EVERY_MS = 60_000;
let outdatedFiles: { readonly atMs: number; readonly byResource: ReadonlyMap<string, string> } | null = null;

function outdatedRoles(clusterId: string, { tables }: ClusterState): NodeInformation["outdated"] {
  const files = new Map<string, string>();
  if (outdatedFiles === null || monotonicMs() - outdatedFiles.atMs > OUTDATED_EVERY_MS)
    outdatedFiles = { atMs: monotonicMs(), byResource: outdatedCode(clusterId) };
  for (const [id, file] of outdatedFiles.byResource) {
    const role = tables.groups.get(tables.resources.get(id)?.group ?? "");
    if (role !== undefined) files.set(role.name, file);
  }
  return [...files].map(([role, file]) => ({ role, file }));
}

/** The links; null = the engine has no links. */
export function linksOf(
  engines: Pick<EngineSource, "links">,
  nameOf: (id: NodeId) => string,
): readonly LinkView[] | null {
  return engines.links?.().map(({ node, link, isConnected }) => ({ peer: nameOf(node), link, isConnected })) ?? null;
}

/** Why there is no view. */
export function whyWaiting(
  { reason, waitingFor }: Extract<LogStatus, { readonly phase: "waiting" }>,
  nameOf: (node: NodeId) => string,
): string {
  const why = reason ?? "not enough nodes for a majority";
  return waitingFor.length === 0 ? why : `${why}, waiting for ${waitingFor.map(nameOf).join(", ")}`;
}
