import { HEAD_START_MS } from "../../model/fault-times.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { hasRunning } from "../state/group-state.ts";
import { AWAITING_TURN, STARTING, startingKey } from "../state/outages.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * Among the roles that fail over, those with a higher priority start alone. Giving their orders first is not enough:
 * each further resource needs a report and an order, which would queue behind those of all other roles. The head start
 * applies on all nodes, because they share the log and often the storage.
 */

/** Why a start that could be ordered now has to wait, as a clause; null = it need not. */
export function whyTurnWaits(context: StepContext, group: GroupRecord): string | null {
  const { outage, lookAtMs: checkAtMs } = context.group(group.id);
  if (outage == null) return null;
  const turnAtMs = outage.turnAtMs ?? context.now + HEAD_START_MS;
  if (context.now >= turnAtMs || !isHigherStarting(context, outage.priority) || hasRunning(context.state, group.id)) {
    if (checkAtMs === outage.turnAtMs) context.setGroup(group.id, { lookAtMs: null });
    return null;
  }
  context.setGroup(group.id, { outage: { ...outage, turnAtMs }, lookAtMs: Math.min(turnAtMs, checkAtMs ?? turnAtMs) });
  return "roles with a higher priority are starting";
}

export function isBehindHigherPriority(context: StepContext, group: GroupRecord): boolean {
  const { outage } = context.group(group.id);
  return outage?.turnAtMs !== undefined && context.now < outage.turnAtMs && isHigherStarting(context, outage.priority);
}

/** A role with this priority is no longer starting. If it was the last, the next ones may. */
export function passTurn(context: StepContext, priority: number): void {
  const { outages } = context.state.placement;
  if (outages.count(startingKey(priority)) === 0) for (const id of outages.of(AWAITING_TURN)) context.touched.add(id);
}

/** Whether roles are starting in a failover, or will when their takeover wait has elapsed. */
export function isFailingOver({ tables, placement }: ClusterState): boolean {
  return tables.held.size > 0 || placement.outages.count(STARTING) > 0;
}

function isHigherStarting(context: StepContext, priority: number): boolean {
  return context.state.placement.outages.some(STARTING, (other) => Number(other) > priority);
}
