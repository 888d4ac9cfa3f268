import type { EventId, GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { quoted } from "../context/text.ts";
import { isEnding } from "../placement/instances.ts";
import { whyCompanionStays, whyLocked, whyOnHold } from "../placement/locks.ts";
import { bestNode, whyNot, whyNowhere } from "../placement/placement.ts";
import { isServing } from "../placement/readiness.ts";
import { whyMemberStays } from "../placement/replicas.ts";
import { isReturnPending, putOffReturn } from "../roles/failback.ts";
import { usersOf, whyFollowerStays } from "../roles/following.ts";
import { endInstance } from "../roles/instances.ts";
import { copiesOn, leftoverOf } from "../roles/leftovers.ts";
import { cancelHarmfulFailback, companionsOf, move, restartAdvice, whyGuestForbidsMove } from "../roles/moving.ts";
import { restartWaitMs } from "../roles/owner-wait.ts";
import { awaitedVolume } from "../roles/volumes.ts";
import { hasInstances, isOfPrimary, roleOf, titleOf } from "../state/instances.ts";
import { describeLock, lockOfRole, mustStay } from "../state/locks.ts";
import { clusterHold } from "../state/on-hold.ts";
import { sortedText } from "../state/order.ts";
import type { DrainOrder } from "../state/records.ts";
import { outlastsRestart } from "../state/shutdown.ts";
import { compareStart } from "../state/start-priority.ts";
import { mountOn, runningServer, volumeNamed } from "../state/volumes.ts";
import { wantsAnything } from "../state/wanted.ts";

/** Roles leave a node that is paused or about to stop, and come back when it is resumed (Windows: pause and drain). */

export function drain(context: StepContext, id: NodeId, order: DrainOrder, cause: EventId): void {
  const name = context.nodeName(id);
  const started = context.event("DrainStarted", { node: id, text: `${name} is being drained.`, cause });
  const { drainStatus, drainAwaits = [] } = context.node(id);
  const serving = context.state.groupIdsOwnedBy(id).filter((group) => isServing(context, { id: group }));
  context.setNode(id, {
    drainStatus: "InProgress",
    drain: order,
    drainAwaits: sortedText(new Set([...(drainStatus === "NotInitiated" ? [] : drainAwaits), ...serving])),
    reason: context.reason("drain", "It is being drained."),
  });
  drainGroups(context, ownedInOrder(context, id), id, order, started);
}

function drainGroups(
  context: StepContext,
  groups: readonly GroupRecord[],
  id: NodeId,
  order: DrainOrder,
  cause: EventId | null,
): void {
  context.relieved.add(id);
  const along = new Set<GroupId>();
  for (const group of groups) {
    // The primary follows its instance.
    if (along.has(group.id) || isOfPrimary(group) || waitsForRestart(context, group, id)) continue;
    if (lockedWith(context, group, id) !== undefined) continue;
    for (const one of drainGroup(context, group, id, order, cause)) along.add(one.id);
  }
}

/** The role whose lock keeps this one on the node. A drain with force does not wait, nor does a service that stops. */
function lockedWith(context: StepContext, group: GroupRecord, id: NodeId): GroupRecord | undefined {
  const { drain: order, stops } = context.node(id);
  if (context.state.tables.locks.size === 0 || order?.force === true || stops === true) return undefined;
  return leavingWith(context, group).find((one) => mustStay(context.state, one));
}

/** The group, its companions, and the roles that cannot stay without one of them. */
function leavingWith(context: StepContext, group: GroupRecord): GroupRecord[] {
  const found = new Map([[group.id, group]]);
  // The loop also visits what it adds.
  for (const one of found.values())
    for (const next of [...companionsOf(context, one), ...usersOf(context, one)]) found.set(next.id, next);
  return [...found.values()];
}

/** Moves what the drains have left because of the locks of these roles, unless it must still wait. */
export function continueDrains(context: StepContext, roles: readonly GroupId[]): void {
  const hasWaited = (group: GroupRecord): boolean =>
    context.group(group.id).movingTo === null && leavingWith(context, group).some((one) => roles.includes(roleOf(one)));
  for (const id of context.state.nodeIds()) {
    const { drainStatus, drain: order, drainAwaits = [] } = context.node(id);
    if (drainStatus !== "InProgress" || order === null) continue;
    const groups = ownedInOrder(context, id).filter(hasWaited);
    // The procedure may have started them since the drain began.
    const serving = groups.filter((group) => isServing(context, group)).map((group) => group.id);
    context.setNode(id, { drainAwaits: sortedText(new Set([...drainAwaits, ...serving])) });
    drainGroups(context, groups, id, order, null);
  }
}

/** Rules no longer tie these roles as they did, so a drain may not have to wait for a lock to move them. */
export function continueDrainsOfUntied(context: StepContext, roles: readonly GroupId[]): void {
  if (roles.length > 0 && context.state.tables.locks.size > 0) continueDrains(context, roles);
}

/** The node is about to restart, and the role waits for it, with all that must run with it. */
function waitsForRestart(context: StepContext, group: GroupRecord, id: NodeId): boolean {
  if (outlastsRestart(context.state, group.id, id)) return true;
  return context.node(id).leaving && [group, ...companionsOf(context, group)].every((one) => restartWaitMs(one) > 0);
}

/** High priority first, so that the most important roles reach their new nodes first. */
function ownedInOrder(context: StepContext, id: NodeId): GroupRecord[] {
  return context.groupsByName(context.state.groupIdsOwnedBy(id)).sort(compareStart);
}

/** @returns the others that leave with it */
function drainGroup(
  context: StepContext,
  group: GroupRecord,
  from: NodeId,
  order: DrainOrder,
  cause: EventId | null,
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
      next: muster`why ${group.name}`,
      cause,
    });
    return [];
  }
  const isPlanned = !order.force && !context.node(from).leaving;
  const guest = isPlanned ? whyGuestForbidsMove(context, group, to) : null;
  if (guest !== null) {
    const text = `${titleOf(context.state, group)} cannot leave ${name}: ${guest}.`;
    context.event("DrainMoveFailed", { node: from, group: group.name, text, next: restartAdvice(group), cause });
    return [];
  }
  // From now on it counts on both nodes, so that a drain spreads.
  return move(context, group, {
    to,
    kind: "drain",
    why: `${name} is being drained`,
    cause,
    flags: order.force ? { ignoreLocked: true } : {},
    mayStay: isPlanned,
  });
}

/** Force overrides a lock and a missing replica, but not a hold. */
function whyItStays(context: StepContext, group: GroupRecord, order: DrainOrder): string | null {
  const why = order.force ? whyOnHold : whyLocked;
  return (
    why(context, group) ??
    whyCompanionStays(context, companionsOf(context, group), why) ??
    whyFollowerStays(context, group, why) ??
    (order.force ? null : whyMemberStays(context, group))
  );
}

/** Called at the end of a step: completes or fails the drains for which there is nothing left to wait for. */
export function settleDrains(context: StepContext): void {
  const nodes = new Set(context.relieved);
  if (context.events.length > 0)
    for (const id of context.state.nodeIds()) if ((context.node(id).drainAwaits ?? []).length > 0) nodes.add(id);
  for (const id of [...nodes].sort((left, right) => left - right)) settleDrain(context, id);
}

/** The source of a migration releases its images when it exits. If it is killed, the guest waits 30 s for them. */
function hasMigratedCopy(context: StepContext, node: NodeId): boolean {
  return copiesOn(context, node).some((id) => context.state.tables.migrations.has(leftoverOf(context, id)!.group));
}

function settleDrain(context: StepContext, id: NodeId): void {
  const row = context.node(id);
  if (row.drainStatus !== "InProgress" && row.drainStatus !== "Failed") {
    if ((row.drainAwaits ?? []).length > 0) context.setNode(id, { drainAwaits: [] });
    return;
  }
  const owned = context.groupsByName(context.state.groupIdsOwnedBy(id));
  if (owned.some((group) => context.group(group.id).movingTo !== null || isEnding(context, group.id))) return;
  if (hasMigratedCopy(context, id)) return;
  if (row.drainStatus === "InProgress" && waitsForLock(context, id, owned)) return;
  const groups = owned.filter((group) => !waitsForRestart(context, group, id));
  // A service that is about to stop does not wait for starts on other nodes.
  const down = row.leaving ? [] : notBackYet(context, id);
  if (down.some((group) => isComingUp(context, group) || isVolumeComingUp(context, group))) return;
  // A drain that failed because a role did not come up is complete after all once that role is online.
  const hasFailed = row.drainStatus === "Failed";
  const awaited = (row.drainAwaits ?? []).length;
  if (hasFailed && (awaited === 0 || down.length === awaited)) return;
  if (!hasFailed || groups.length + down.length === 0)
    context.setNode(id, { drainAwaits: down.map((group) => group.id) });
  const name = context.nodeName(id);
  const resume = row.stops === true || row.evictedName !== null ? undefined : muster`node resume ${name}`;
  if (groups.length + down.length === 0) {
    const waiting = `only ${quoted(owned.map((group) => group.name))} ${owned.length === 1 ? "waits" : "wait"} for it.`;
    const text = `${name} is drained: ${owned.length === 0 ? "it no longer owns any roles." : waiting}`;
    context.setNode(id, { drainStatus: "Completed", reason: context.reason("drain", text, resume) });
    context.event("DrainCompleted", { node: id, text, next: resume ?? null });
    return;
  }
  const stay = `${quoted(groups.map((group) => group.name))} ${groups.length === 1 ? "stays" : "stay"}`;
  const fail = `${quoted(down.map((group) => group.name))} left it and did not come online again`;
  const what = [...(groups.length > 0 ? [stay] : []), ...(down.length > 0 ? [fail] : [])].join(", and ");
  const isRetried = row.drain?.retry === true && groups.length > 0;
  const again = isRetried ? " The drain is tried again when another node can take roles." : "";
  const text = `${name} could not be drained: ${what}.${again}`;
  const next = muster`why ${(down[0] ?? groups[0]!).name}`;
  if (hasFailed && row.reason.text === text) return;
  context.setNode(id, { drainStatus: "Failed", reason: context.reason("drain", text, next) });
  // That a role has come online after all only corrects the reason.
  if (!hasFailed) context.event("DrainFailed", { node: id, text, next });
}

/** Also sets the node's reason to what it waits for. */
function waitsForLock(context: StepContext, id: NodeId, owned: readonly GroupRecord[]): boolean {
  const [locked] = owned.flatMap((group) => lockedWith(context, group, id) ?? []);
  if (locked === undefined) return false;
  const { holder } = describeLock(context.state, lockOfRole(context.state, roleOf(locked))!);
  const text = `It is being drained. '${locked.name}' moves when ${holder} has finished.`;
  if (context.node(id).reason.text !== text) context.setNode(id, { reason: context.reason("drain", text) });
  return true;
}

/** The roles that the drain has taken from the node, that are still set to online and are not. */
function notBackYet(context: StepContext, id: NodeId): GroupRecord[] {
  return context.groupsByName(context.node(id).drainAwaits ?? []).filter((group) => {
    const { owner, announced, reason } = context.group(group.id);
    const isOnline = announced === "Online" || (announced === "PartialOnline" && reason.rule === "partial");
    // An instance for which there is no other node stops with the drain, as intended.
    const isSpare = owner === null && !isOfPrimary(group) && hasInstances(context.state, roleOf(group));
    return owner !== id && !isOnline && !isSpare && wantsAnything(context.state, group.id);
  });
}

/** Whether the role starts, moves or restarts. A retry after its RetryPeriodOnFailure is not waited for. */
function isComingUp(context: StepContext, { id }: GroupRecord): boolean {
  const { movingTo, lookAtMs: checkAtMs } = context.group(id);
  if (movingTo !== null || checkAtMs !== null || context.state.tables.copyChecks.has(id)) return true;
  return context.state.someResourceOf(id, (resource) => {
    const row = context.resource(resource);
    const waitsForLease = row.waitsFor === "copy" && context.state.tables.held.has(id);
    return row.pendingEffect !== null || row.waitsFor === "restart" || waitsForLease;
  });
}

/** Whether the role waits for a volume that is only paused, as it is when the drain has moved its coordinator too. */
function isVolumeComingUp(context: StepContext, group: GroupRecord): boolean {
  const { state } = context;
  const volume = volumeNamed(state, awaitedVolume(context, group) ?? "");
  if (volume?.isWanted !== true || mountOn(state, volume.name, context.group(group.id).owner!)?.problem != null)
    return false;
  const server = runningServer(state, volume);
  return server === null ? isComingUp(context, volume.group) : server.report?.problem == null;
}

/** A node can take roles again: resume the failed drains that are set to retry. */
export function retryDrains(context: StepContext, cause: EventId): void {
  if (clusterHold(context.state) !== null) return;
  for (const id of context.state.nodeIds()) {
    const { drainStatus, drain: order } = context.node(id);
    const hasRoles = context.state.groupIdsOwnedBy(id).length > 0;
    if (drainStatus === "Failed" && order !== null && order.retry && hasRoles) drain(context, id, order, cause);
  }
}

/** Moves back the roles that a drain took from the node. Returns how many began to move. */
export function bringBackDrained(context: StepContext, id: NodeId, cause: EventId): number {
  const name = context.nodeName(id);
  const drained = context
    .groupsByName(context.state.tables.groups.keys())
    .filter((group) => context.group(group.id).drainedFrom === id);
  let count = 0;
  for (const group of drained.sort(compareStart)) {
    const { owner, movingTo } = context.group(group.id);
    if (owner === null || owner === id || movingTo !== null || putOffReturn(context, group, id)) continue;
    if (whyNot(context, group, id) !== null || cancelHarmfulFailback(context, group, id)) continue;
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

/** Called when a move to the node has finished. Checks whether all returning roles have arrived. */
export function settleFailback(context: StepContext, id: NodeId): void {
  if (context.node(id).failbackStatus !== "InProgress" || isReturnPending(context, id)) return;
  if (context.state.groupIdsMovingTo(id).some((group) => context.group(group).moveKind === "failback")) return;
  context.setNode(id, { failbackStatus: "Completed" });
}
