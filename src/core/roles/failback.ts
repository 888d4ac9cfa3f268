import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import type { StepContext } from "../context/context.ts";
import { obstacleFor } from "../placement/eligibility.ts";
import { followedBy, followersOf, instancesNear, isServedNear } from "../placement/following.ts";
import { isStarting } from "../placement/instances.ts";
import { rankNodes, whyNot } from "../placement/placement.ts";
import { partyOf } from "../placement/units.ts";
import { deriveGroupState } from "../state/group-state.ts";
import { roleOf } from "../state/instances.ts";
import { mustStay } from "../state/locks.ts";
import { isOnHold } from "../state/on-hold.ts";
import { ONLY } from "../state/state.ts";
import { cancelHarmfulFailback, move } from "./moving.ts";
import { placeFollowed } from "./placing.ts";

/**
 * Failback (Windows: choice of a node): a role with a list of preferred owners and AutoFailbackType 1 goes back when
 * the best of its list comes up, or can run it again. Only that starts it: a role that an administrator moved away, or
 * whose own failure moved it, is where it is for a reason, and stays. So roles do not bounce between nodes.
 */

const MINUTE_MS = 60_000;
const DAY_MINUTES = 1_440;

/** A node can host roles that could not be there before: it came up, was resumed, or is no longer quarantined. */
export function nodeAvailable(context: StepContext, node: NodeId): void {
  for (const group of context.groupsByName(context.state.placement.failbackGroups.of(String(node))))
    availableFor(context, group, node);
}

/** An obstacle on the node has gone for this role: the node is ready for it again, or has an instance that it needs. */
export function availableFor(context: StepContext, group: GroupRecord, node: NodeId): void {
  if (!context.state.placement.failbackGroups.has(String(node), group.id)) return;
  if (!wouldGoBack(context, group, node) && !awaitsInstance(context, group, node)) return;
  // The window is checked at a deadline, because only that entry carries the local time.
  const waitMs = 1_000 * numberPropertyOf(groupProperties, group.properties, "FailbackDelay");
  context.state.tables.failbacks.put(group.id, {
    node,
    atMs: hasWindow(group) || waitMs > 0 ? context.now + waitMs : null,
  });
  failBackWhenOnline(context, group);
}

/** An instance has come online. A failback that was waiting for it keeps its time. */
export function instanceAvailable(context: StepContext, instance: GroupRecord): void {
  for (const follower of followersOf(context.state, instance)) {
    if (context.state.tables.failbacks.get(follower.id)?.atMs === null) continue;
    const followed = followedBy(context.state, follower).filter(({ role }) => role.id === roleOf(instance));
    for (const node of follower.preferredOwners)
      if (followed.some((one) => instancesNear(context, one, node).includes(instance.id)))
        availableFor(context, follower, node);
  }
}

/**
 * A role that a drain moved away cannot return now, because it is on hold or locked, or an instance that it follows is
 * still starting there. It returns when it can.
 *
 * @returns whether its return was put off
 */
export function putOffReturn(context: StepContext, group: GroupRecord, node: NodeId): boolean {
  if (!isHeld(context, group) && !isLocked(context, group) && !awaitsInstance(context, group, node)) return false;
  context.state.tables.failbacks.put(group.id, { node, atMs: null, isAfterDrain: true });
  return true;
}

/** Whether a role is still to return to the node after its drain, other than at the end of a hold. */
export function isReturnPending(context: StepContext, node: NodeId): boolean {
  return returnsTo(context, node).some((group) => !isHeld(context, group));
}

/** The roles that return to the node after its drain when their hold is released. */
export function heldReturns(context: StepContext, node: NodeId): GroupRecord[] {
  return returnsTo(context, node).filter((group) => isHeld(context, group));
}

function returnsTo(context: StepContext, node: NodeId): GroupRecord[] {
  const { failbacks } = context.state.tables;
  const returns = (id: GroupId): boolean =>
    failbacks.get(id)!.node === node && failbacks.get(id)!.isAfterDrain === true;
  return context.groupsByName(failbacks.keys().filter(returns));
}

/** Continues a failback that waits for an instance on its node. @returns whether the role moves */
export function failBackToInstance(context: StepContext, group: GroupRecord): boolean {
  if (!context.state.tables.failbacks.has(group.id) || followedBy(context.state, group).length === 0) return false;
  const { movingTo } = context.group(group.id);
  failBackWhenOnline(context, group);
  return context.group(group.id).movingTo !== movingTo;
}

/** The instances that the role follows are starting on the node, and it cannot go there before they are online. */
function awaitsInstance(context: StepContext, group: GroupRecord, node: NodeId): boolean {
  const all = followedBy(context.state, group).filter(({ rule }) => !rule.soft);
  if (all.length === 0 || obstacleFor(context, group, node)?.code !== "noInstance") return false;
  placeFollowed(context, group);
  const missing = all.filter((one) => !isServedNear(context, one, node));
  return (
    missing.length > 0 &&
    missing.every((one) => instancesNear(context, one, node).some((id) => isStarting(context, id)))
  );
}

function isHeld(context: StepContext, group: GroupRecord): boolean {
  return partyOf(context, group).some((one) => isOnHold(context.state, one));
}

function isLocked(context: StepContext, group: GroupRecord): boolean {
  return partyOf(context, group).some((one) => mustStay(context.state, one));
}

/** Called when a group has become online, too: what could not go back until then may go now. */
export function failBackWhenOnline(context: StepContext, group: GroupRecord): void {
  const { failbacks } = context.state.tables;
  const row = failbacks.get(group.id);
  if (row === undefined || row.atMs !== null) return;
  if (row.isAfterDrain === true) return failBack(context, group, row.node);
  if (!isOnline(context, group)) return;
  if (hasWindow(group)) failbacks.put(group.id, { ...row, atMs: context.now });
  else failBack(context, group, row.node);
}

/** The deadline of a failback: its window has begun, or it is to be found out when it does. */
export function failBackDue(context: StepContext, id: GroupId): void {
  const { failbacks, groups } = context.state.tables;
  const row = failbacks.get(id);
  const group = groups.get(id);
  if (row === undefined || row.atMs === null || group === undefined) return;
  const waitMs = hasWindow(group) ? untilWindowMs(context, group) : 0;
  if (waitMs > 0) failbacks.put(id, { ...row, atMs: context.now + waitMs });
  else if (!isOnline(context, group)) failbacks.put(id, { ...row, atMs: null });
  else failBack(context, group, row.node);
}

/** An administrator has decided where it is. */
export function forgetFailback(context: StepContext, group: GroupId): void {
  const { failbacks } = context.state.tables;
  const row = failbacks.get(group);
  if (row?.isAfterDrain === true) context.returning.add(row.node);
  failbacks.remove(group);
}

function failBack(context: StepContext, group: GroupRecord, to: NodeId): void {
  const { failbacks } = context.state.tables;
  const row = failbacks.get(group.id)!;
  // The end of the hold or of the lock, or the instance, asks again.
  if (
    isHeld(context, group) ||
    (row.isAfterDrain === true && isLocked(context, group)) ||
    awaitsInstance(context, group, to)
  )
    return void failbacks.put(group.id, { ...row, atMs: null });
  forgetFailback(context, group.id);
  const { owner, movingTo, drainedFrom } = context.group(group.id);
  const name = context.nodeName(to);
  const [goes, why] =
    row.isAfterDrain === true
      ? [
          drainedFrom === to && whyNot(context, group, to) === null,
          `${name}, which it left because of a drain, is back`,
        ]
      : [wouldGoBack(context, group, to), `its preferred owner ${name} is back`];
  if (owner !== null && movingTo === null && goes && !cancelHarmfulFailback(context, group, to))
    move(context, group, { to, kind: "failback", why });
}

/** The node is the best of its preferred owners that can have it, and better than where it is. */
function wouldGoBack(context: StepContext, group: GroupRecord, node: NodeId): boolean {
  const { owner, movingTo } = context.group(group.id);
  if (owner === null || owner === node || movingTo !== null) return false;
  if (numberPropertyOf(groupProperties, group.properties, "AutoFailbackType") !== 1) return false;
  if (
    partyOf(context, group).some((one) => numberPropertyOf(groupProperties, one.properties, "LockedFromMoving") === 1)
  )
    return false;
  if (isLocked(context, group)) return false;
  const ranked = rankNodes(context, group, { situation: "failback" }).filter(
    ({ node: other, obstacle }) => obstacle === null || other === owner,
  );
  const best = ranked.find(
    (candidate) =>
      candidate.obstacle === null && (candidate.node === owner || group.preferredOwners.includes(candidate.node)),
  );
  return best?.node === node;
}

function isOnline(context: StepContext, group: GroupRecord): boolean {
  const resources = context.resourcesOf(group.id).map((record) => ({ record, row: context.resource(record.id) }));
  return deriveGroupState(group, resources, context.group(group.id).movingTo !== null) === "Online";
}

// ---- the window, in hours of the cluster's local time ---------------------------

/** Both ends must be set (Windows: group properties). */
function hasWindow(group: GroupRecord): boolean {
  const { start, end } = windowOf(group);
  return start >= 0 && end >= 0 && start !== end;
}

function windowOf(group: GroupRecord): { readonly start: number; readonly end: number } {
  return {
    start: numberPropertyOf(groupProperties, group.properties, "FailbackWindowStart"),
    end: numberPropertyOf(groupProperties, group.properties, "FailbackWindowEnd"),
  };
}

/** 0 = it is open now. It may go round midnight. */
function untilWindowMs(context: StepContext, group: GroupRecord): number {
  const { start, end } = windowOf(group);
  const offset = context.state.tables.localTime.get(ONLY)?.utcOffsetMinutes ?? 0;
  const { wallTimeMs } = context.stamp;
  const minutes = Math.floor(wallTimeMs / MINUTE_MS) + offset;
  const ofDay = ((minutes % DAY_MINUTES) + DAY_MINUTES) % DAY_MINUTES;
  const hour = Math.floor(ofDay / 60);
  const open = start < end ? hour >= start && hour < end : hour >= start || hour < end;
  if (open) return 0;
  const wait = (start * 60 - ofDay + DAY_MINUTES) % DAY_MINUTES;
  return wait * MINUTE_MS - (wallTimeMs % MINUTE_MS);
}
