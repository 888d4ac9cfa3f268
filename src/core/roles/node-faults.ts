import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { holdDownMs, knownCauseOf, recentFaultMoves } from "../state/node-faults.ts";

/** The counters of a role whose failures have a known cause. They are kept apart from those for a faulty program. */

/** A node learns the cause of a failure from the check that follows it, which may take this long. */
const DIAGNOSIS_MS = 10_000;
/** The shortest pause between attempts when the cause is known. These attempts only make up for a wrong check. */
export const CAUSE_PAUSE_MIN_MS = 30_000;

/**
 * Whether the role must still wait before it leaves for a fault of its node. It is checked again when the wait is over.
 *
 * @param sinceMs cluster time at which the fault began
 */
export function isHeldDown(context: StepContext, group: GroupRecord, sinceMs: number): boolean {
  const row = context.group(group.id);
  const dueMs = sinceMs + holdDownMs(row, context.now);
  if (dueMs <= context.now) return false;
  if (dueMs < (row.lookAtMs ?? Infinity)) context.setGroup(group.id, { lookAtMs: dueMs });
  return true;
}

/** The role leaves for a fault of its node. */
export function countFaultMove(context: StepContext, { id }: GroupRecord): void {
  context.setGroup(id, { faultMovesMs: [...recentFaultMoves(context.group(id), context.now), context.now] });
}

/** The node has just reported a possible cause. What it explains no longer counts against the resource and its role. */
export function excuseFailures(context: StepContext, resource: ResourceRecord, node: NodeId): void {
  const cause = knownCauseOf(context.state, resource, node);
  if (cause === null) return;
  const group = context.state.tables.groups.get(resource.group)!;
  const row = context.group(group.id);
  const isOlder = (atMs: number): boolean => context.now - atMs >= DIAGNOSIS_MS;
  const { failuresMs, waitsFor, restartAtMs } = context.resource(resource.id);
  // An early retry would place the role on another node, and so evade the hold-down. The repair starts it at once.
  const isEarly = waitsFor === "retry" && restartAtMs !== null && restartAtMs < context.now + CAUSE_PAUSE_MIN_MS;
  if (row.owner === node && cause.kind === "node" && isEarly)
    context.setResource(resource.id, { restartAtMs: context.now + CAUSE_PAUSE_MIN_MS, pauseMs: 0 });
  if (row.owner === node && !failuresMs.every(isOlder))
    context.setResource(resource.id, { failuresMs: failuresMs.filter(isOlder) });
  // The resource had no restart left, and its role has failed over before the check was done. Such a move cannot be
  // held down, so from then on only the FailoverThreshold can stop the role from bouncing.
  const { failoversMs, failedOn = [] } = row;
  if (failedOn.at(-1) !== node || failoversMs.every(isOlder) || holdDownMs(row, context.now) > 0) return;
  context.setGroup(group.id, { failoversMs: failoversMs.slice(0, -1), failedOn: failedOn.slice(0, -1) });
  countFaultMove(context, group);
}
