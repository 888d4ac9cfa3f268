import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { ReadinessInput } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { couldNot, READINESS_PROBLEMS_MAX, READINESS_TEXT_MAX } from "../../model/roles/readiness.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { isCurrent } from "../context/context.ts";
import { bringBackDrained, retryDrains } from "../nodes/drain.ts";
import { availableFor, nodeAvailable } from "../roles/failback.ts";
import { excuseFailures } from "../roles/node-faults.ts";
import { rebalanceAfterArrival } from "../roles/rebalancing.ts";
import { retryWhenReady } from "../roles/repairs.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { recentFaultMoves } from "../state/node-faults.ts";
import { sortedText } from "../state/order.ts";
import { hasCheckedAll } from "../state/readiness.ts";
import type { KnownProblem } from "../state/readiness.ts";
import type { ReadinessRow } from "../state/records.ts";
import { touchWaitingGroups } from "./view.ts";

/** Records which resources a node could not start (docs/how-to/readiness.md). */

/** Roles that get an event in one step. `muster node check` lists all. */
const EVENTS_MAX = 20;

export function reactToReadiness(context: StepContext, input: ReadinessInput): void {
  const { from, checked, problems: found, bridges, mounts } = input;
  const { readiness, resources, nodes } = context.state.tables;
  const { node, incarnation } = from;
  if (!isCurrent(context, from) || !nodes.has(String(node))) return;
  const before = readiness.get(String(node));
  const problems: Record<string, KnownProblem> = {};
  for (const { resource, text, ...rest } of found.slice(0, READINESS_PROBLEMS_MAX)) {
    if (!resources.has(resource)) continue;
    if (rest.isCutOff === true) context.touched.add(resources.get(resource)!.group);
    const sinceMs = before?.problems[resource]?.sinceMs ?? context.now;
    // The text is used as a clause, but may be the message of an error, so remove its full stop.
    problems[resource] = { ...rest, text: text.replace(/\.$/, "").slice(0, READINESS_TEXT_MAX), sinceMs };
  }
  readiness.put(String(node), {
    incarnation,
    checked,
    problems,
    ...(bridges && { bridges }),
    ...(mounts && { mounts }),
  });
  if (before?.isFailbackDue === true && before.incarnation === incarnation) failBackWhenChecked(context, node);

  const had = blocked(context, before?.problems ?? {});
  const has = blocked(context, problems);
  const fixed = had.filter((resource) => !has.includes(resource));
  const broken = has.filter((resource) => !had.includes(resource));
  if (fixed.length + broken.length === 0) return;
  report(context, node, had, has);
  for (const resource of fixed) retryWhenReady(context, resource, node);
  // Storage that is lost also explains the failures of what depends on it.
  for (const id of new Set(broken.map(({ group }) => group)))
    for (const resource of context.resourcesOf(id)) excuseFailures(context, resource, node);
  for (const { group } of [...fixed, ...broken]) context.touched.add(group);
  touchWaitingGroups(context);
  for (const group of context.groupsByName([...new Set(fixed.map((one) => one.group))]))
    // A fault that keeps returning would bounce the role.
    if (recentFaultMoves(context.group(group.id), context.now).length < 2) availableFor(context, group, node);
  if (fixed.length > 0) retryDrains(context, context.entry);
}

/** A node has joined. Roles that serve elsewhere move to it only when it has checked that it can start them. */
export function failBackWhenChecked(context: StepContext, node: NodeId): void {
  const { readiness } = context.state.tables;
  const row = readiness.get(String(node));
  if (row?.incarnation === context.node(node).incarnation && !hasCheckedAll(context.state, node))
    return readiness.put(String(node), { ...row, isFailbackDue: true });
  nodeAvailable(context, node);
  if (clusterNumber(context.state, "FailbackAfterRestart") === 1) bringBackDrained(context, node, context.entry);
  rebalanceAfterArrival(context);
}

function blocked(context: StepContext, problems: ReadinessRow["problems"]): ResourceRecord[] {
  return sortedText(Object.keys(problems))
    .filter((id) => problems[id]!.isUnknown !== true)
    .flatMap((id) => context.state.tables.resources.get(id) ?? []);
}

/** One event when a role gets its first problem on the node, and one when it has lost its last. */
function report(
  context: StepContext,
  node: NodeId,
  had: readonly ResourceRecord[],
  has: readonly ResourceRecord[],
): void {
  const { groups, readiness } = context.state.tables;
  const name = context.nodeName(node);
  const byRole = (resources: readonly ResourceRecord[]): Map<GroupId, ResourceRecord[]> =>
    Map.groupBy(resources, ({ group }) => groups.get(group)?.instance?.of ?? group);
  const before = byRole(had);
  const after = byRole(has);
  for (const [id, [resource]] of [...after].filter(([role]) => !before.has(role)).slice(0, EVENTS_MAX)) {
    const group = groups.get(id)!.name;
    const { text } = readiness.get(String(node))!.problems[resource!.id]!;
    context.event("RoleNotReady", {
      node,
      group,
      resource: resource!.name,
      text: `${name} is not ready for role '${group}': it ${couldNot({ text })} '${resource!.name}': ${text}.`,
      next: muster`node check ${name}`,
    });
  }
  for (const id of [...before.keys()].filter((role) => !after.has(role)).slice(0, EVENTS_MAX)) {
    const group = groups.get(id)!.name;
    context.event("RoleReady", { node, group, text: `${name} no longer has a problem with role '${group}'.` });
  }
}
