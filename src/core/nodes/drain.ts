import type { EventId, GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { quote, quoted } from "../context/words.ts";
import { isEnding } from "../placement/instances.ts";
import { whyCompanionStays, whyLocked, whyOnHold } from "../placement/locks.ts";
import { bestNode, whyNot, whyNowhere } from "../placement/placement.ts";
import { endInstance } from "../roles/instances.ts";
import { cancelFailbackForCopy, companionsOf, move } from "../roles/moving.ts";
import { restartWaitMs } from "../roles/owner-wait.ts";
import { isOfPrimary, titleOf } from "../state/instances.ts";
import { clusterHold } from "../state/on-hold.ts";
import type { DrainOrder } from "../state/records.ts";
import { compareStart } from "../state/start-priority.ts";

/** Roles leave a node that is paused or about to stop, and come back when it is resumed (Windows: pause and drain). */

export function drain(context: StepContext, id: NodeId, order: DrainOrder, cause: EventId): void {
  const name = context.nodeName(id);
  const started = context.event("DrainStarted", { node: id, text: `${name} is being drained.`, cause });
  context.setNode(id, {
    drainStatus: "InProgress",
    drain: order,
    reason: context.reason("drain", "It is being drained."),
  });
  context.relieved.add(id);
  const along = new Set<GroupId>();
  for (const group of ownedInOrder(context, id)) {
    // What only the primary has follows its instance.
    if (along.has(group.id) || isOfPrimary(group) || waitsForRestart(context, group, id)) continue;
    for (const one of drainGroup(context, group, id, order, started)) along.add(one.id);
  }
}

/** The node is about to restart, and the role waits for it, with all that must run with it. */
function waitsForRestart(context: StepContext, group: GroupRecord, id: NodeId): boolean {
  return context.node(id).leaving && [group, ...companionsOf(context, group)].every((one) => restartWaitMs(one) > 0);
}

/** High priority first: those that matter most are where they shall be first. */
function ownedInOrder(context: StepContext, id: NodeId): GroupRecord[] {
  return context.groupsByName(context.state.groupIdsOwnedBy(id)).sort(compareStart);
}

/** @returns the others that leave with it */
function drainGroup(
  context: StepContext,
  group: GroupRecord,
  from: NodeId,
  order: DrainOrder,
  cause: EventId,
): readonly GroupRecord[] {
  const name = context.nodeName(from);
  const problem = whyItStays(context, group, order);
  const target = order.target !== null && whyNot(context, group, order.target) === null ? order.target : null;
  const to = target ?? bestNode(context, group, from);
  if (problem === null && to === null && endInstance(context, group, `${name} is being drained`, cause)) return [];
  if (problem !== null || to === null) {
    const why = problem ?? whyNowhere(context, group, from);
    context.event("DrainMoveFailed", {
      node: from,
      group: group.name,
      text: `${titleOf(context.state, group)} cannot leave ${name}: ${why}.`,
      next: `muster why ${quote(group.name)}`,
      cause,
    });
    return [];
  }
  // From now on it counts on both nodes, so that a drain spreads.
  return move(context, group, {
    to,
    kind: "drain",
    why: `${name} is being drained`,
    cause,
    flags: order.force ? { ignoreLocked: true } : {},
  });
}

/** Force overcomes a lock, and no hold. */
function whyItStays(context: StepContext, group: GroupRecord, order: DrainOrder): string | null {
  const why = order.force ? whyOnHold : whyLocked;
  return why(context, group) ?? whyCompanionStays(context, companionsOf(context, group), why);
}

/** Called when a group left a node or cannot: is its drain over? */
export function settleDrain(context: StepContext, id: NodeId): void {
  const row = context.node(id);
  if (row.drainStatus !== "InProgress") return;
  const owned = context.groupsByName(context.state.groupIdsOwnedBy(id));
  if (owned.some((group) => context.group(group.id).movingTo !== null || isEnding(context, group.id))) return;
  const groups = owned.filter((group) => !waitsForRestart(context, group, id));
  const name = context.nodeName(id);
  const resume = row.stops === true || row.evictedName !== null ? undefined : `muster node resume ${name}`;
  if (groups.length === 0) {
    const waiting = `only ${quoted(owned.map((group) => group.name))} ${owned.length === 1 ? "waits" : "wait"} for it.`;
    const text = `${name} is drained: ${owned.length === 0 ? "it no longer owns any roles." : waiting}`;
    context.setNode(id, { drainStatus: "Completed", reason: context.reason("drain", text, resume) });
    context.event("DrainCompleted", { node: id, text, next: resume ?? null });
    return;
  }
  const names = quoted(groups.map((group) => group.name));
  const again = row.drain?.retry === true ? " The drain is tried again when another node can take roles." : "";
  const text = `${name} could not be drained: ${names} ${groups.length === 1 ? "stays" : "stay"}.${again}`;
  const next = `muster why ${quote((groups[0] as { name: string }).name)}`;
  context.setNode(id, { drainStatus: "Failed", reason: context.reason("drain", text, next) });
  context.event("DrainFailed", { node: id, text, next });
}

/** A node can take roles again: drains that failed and shall be retried go on. */
export function retryDrains(context: StepContext, cause: EventId): void {
  if (clusterHold(context.state) !== null) return;
  for (const id of context.state.nodeIds()) {
    const { drainStatus, drain: order } = context.node(id);
    if (drainStatus === "Failed" && order !== null && order.retry) drain(context, id, order, cause);
  }
}

/** Brings back what left a node because it was drained. Returns how many roles set out. */
export function bringBackDrained(context: StepContext, id: NodeId, cause: EventId): number {
  if (clusterHold(context.state) !== null) return 0;
  const name = context.nodeName(id);
  const drained = context
    .groupsByName(context.state.tables.groups.keys())
    .filter((group) => context.group(group.id).drainedFrom === id);
  let count = 0;
  for (const group of drained.sort(compareStart)) {
    const { owner, movingTo } = context.group(group.id);
    if (owner === null || owner === id || movingTo !== null || whyNot(context, group, id) !== null) continue;
    if (cancelFailbackForCopy(context, group, id)) continue;
    move(context, group, {
      to: id,
      kind: "failback",
      why: `${name}, which it left because of a drain, is back`,
      cause,
    });
    count += 1;
  }
  return count;
}

/** Called when a move to the node has ended: are all that were to come back there? */
export function settleFailback(context: StepContext, id: NodeId): void {
  if (context.node(id).failbackStatus !== "InProgress") return;
  if (context.state.groupIdsMovingTo(id).some((group) => context.group(group).moveKind === "failback")) return;
  context.setNode(id, { failbackStatus: "Completed" });
}
