import type { ClusterState } from "../core/index.ts";
import type { Engine } from "../engine/contract.ts";
import type { LeaseHost } from "../lease/thread/host.ts";
import type { LogStatus } from "../log/types.ts";
import type { NodeFinding } from "../model/findings.ts";
import type { Member, NodeId } from "../model/identifiers.ts";
import { build, version } from "../model/version.ts";
import type { NodeInformation } from "../model/views.ts";
import type { MonitorHost } from "../monitor/contract.ts";
import { outdatedCode } from "../monitor/outdated-code.ts";
import type { ClusterNode } from "../node/node.ts";
import { monotonicMs } from "../platform/clock.ts";
import type { DiskWatch } from "./disk-watch.ts";
import type { EngineSource } from "./engines.ts";
import type { LinkView } from "./facade.ts";
import { ANSWER_LIMITS_MS } from "./other-nodes.ts";
import type { NodeQuestion } from "./other-nodes.ts";

/** Facts of one node that are not part of the replicated state, and how another node is asked for them. */

export function informationOf(
  nodeName: string,
  clusterId: string,
  {
    node: { replica, permitUntilMs, machine },
    monitor,
    disk,
    lease,
    findings,
  }: {
    readonly node: ClusterNode;
    readonly monitor: MonitorHost;
    readonly disk: DiskWatch | null;
    readonly lease: LeaseHost | null;
    readonly findings: () => readonly NodeFinding[];
  },
): NodeInformation {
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
    diskWaitsMs: Math.round(disk?.waitsMs(monotonicMs()) ?? 0),
    watchdog: lease?.watchdog ?? null,
    realTimeProblem: findings().find(({ code }) => code === "realTime")?.text ?? null,
    outdated: outdatedRoles(clusterId, machine.state),
    memoryBytes: process.memoryUsage.rss(),
  };
}

/** All processes of the machine are looked at: not for everybody who asks. */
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

/** @param about what the question needs to be answered @returns null when it does not answer */
export async function askNode<Answer>(
  engine: Engine,
  member: Member,
  what: NodeQuestion,
  about?: unknown,
): Promise<Answer | null> {
  try {
    const reply = await engine.fetch(member, Buffer.from(JSON.stringify({ what, about })), ANSWER_LIMITS_MS[what]);
    return JSON.parse(Buffer.from(reply).toString()) as Answer;
  } catch {
    return null;
  }
}

/** null = the engine has no links. */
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
  return `${reason ?? "not enough nodes for a majority"}, waiting for ${waitingFor.map(nameOf).join(", ")}`;
}

/** Names of the roles that run on this node, when they end without a majority: on hold they do not. */
export function rolesEnding({
  node,
  monitor,
}: {
  readonly node: ClusterNode;
  readonly monitor: MonitorHost;
}): string[] {
  if (node.heldUntilMs !== null) return [];
  const { groups, resources } = node.machine.state.tables;
  const ids = monitor.inventory().map(({ resource }) => resources.get(resource)?.group ?? "");
  return [...new Set(ids)].flatMap((id) => groups.get(id)?.name ?? []).sort();
}
