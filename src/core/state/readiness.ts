import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { isMigrationProblem, READINESS_PROBLEMS_MAX } from "../../model/roles/readiness.ts";
import { whyDamageStops } from "./disks.ts";
import { readinessDigestOf } from "./readiness-digest.ts";
import type { ReadinessRow } from "./records.ts";
import type { ClusterState } from "./state.ts";
import { resourceWantedOnline, wantsAnything } from "./wanted.ts";

/** The nodes' reports of their readiness to start roles (docs/how-to/readiness.md). */

export type KnownProblem = ReadinessRow["problems"][string];

/** The problem that the node reported, if it applies to the resource's current configuration. */
export function readinessProblem(state: ClusterState, resource: ResourceRecord, node: NodeId): KnownProblem | null {
  const problem = state.tables.readiness.get(String(node))?.problems[resource.id];
  return problem !== undefined && problem.digest === readinessDigestOf(resource) ? problem : null;
}

/** The problem that would make a start of the resource fail on the node, as a clause; null = none is known. */
export function whyStartFails(state: ClusterState, resource: ResourceRecord, node: NodeId): string | null {
  const problem = readinessProblem(state, resource, node);
  const isHarmless = problem === null || problem.isUnknown === true || isMigrationProblem(problem.text);
  return isHarmless ? whyDamageStops(state, resource) : problem.text;
}

/** Whether the node reports that its kernel may panic. */
export function needsReboot(state: ClusterState, node: NodeId): boolean {
  return state.tables.findings.get(String(node))?.findings.some(({ code }) => code === "reboot") === true;
}

/** The node's finding that its own disk is full or fails. Locks and the output of every role are written there. */
export function fullDiskFinding(state: ClusterState, node: NodeId): { readonly sinceMs: number } | undefined {
  return state.tables.findings.get(String(node))?.findings.find(({ code }) => code === "disk");
}

/** Why the node is not ready for the role, as the end of a sentence "node X …"; null = no problem is known. */
export function whyNotReady(state: ClusterState, group: GroupRecord, node: NodeId): string | null {
  const { memos, readiness, resources } = state.tables;
  if (fullDiskFinding(state, node) !== undefined) return "has a full or failing disk";
  if (needsReboot(state, node)) return "needs a reboot";
  const problems = readiness.get(String(node))?.problems;
  if (problems === undefined && memos.size === 0) return null;
  if (!state.someResourceOf(group.id, (id) => problems?.[id] !== undefined || memos.has(id))) return null;
  const isOffline = !wantsAnything(state, group.id);
  for (const id of state.resourceIdsOf(group.id)) {
    const resource = resources.get(id)!;
    const why = isOffline || resourceWantedOnline(group, resource) ? whyStartFails(state, resource, node) : null;
    if (why !== null) return `could not start '${resource.name}': ${why}`;
  }
  return null;
}

/** Whether the running service of the node has checked every resource as it is configured now. */
export function hasCheckedAll(state: ClusterState, node: NodeId): boolean {
  const row = state.tables.readiness.get(String(node));
  return (
    row?.checked === state.readinessDigest &&
    row.incarnation === state.tables.nodeRuntime.get(String(node))?.incarnation
  );
}

/** Whether the node has a current result for the resource, good or bad. */
export function hasChecked(state: ClusterState, resource: ResourceRecord, node: NodeId): boolean {
  const problem = readinessProblem(state, resource, node);
  if (problem !== null) return problem.isUnknown !== true;
  if (!hasCheckedAll(state, node)) return false;
  return Object.keys(state.tables.readiness.get(String(node))!.problems).length < READINESS_PROBLEMS_MAX;
}

/** The nodes of the view that have yet to check the current configuration. */
export function nodesStillChecking(state: ClusterState): NodeId[] {
  return state
    .nodeIds()
    .filter((node) => state.tables.nodeRuntime.get(String(node))?.state === "Up" && !hasCheckedAll(state, node));
}
