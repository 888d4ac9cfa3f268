import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { lockedResources } from "../context/status-bits.ts";
import {
  followedBy,
  followersOf,
  instancesNear,
  isSamePlace,
  isServedNear,
  missingInstance,
  serves,
} from "../placement/following.ts";
import type { Followed } from "../placement/following.ts";
import { whyCompanionStays, whyPinned } from "../placement/locks.ts";
import { bestNode, whyNot } from "../placement/placement.ts";
import { hasRunning } from "../state/group-state.ts";
import { instancesOf, roleOf } from "../state/instances.ts";
import { isOnHold } from "../state/on-hold.ts";
import { whyCopyKeeps } from "../state/unmanaged-copies.ts";
import { wantsAnything } from "../state/wanted.ts";
import { companionsOf, move } from "./moving.ts";

/** Run-time behavior of a role that follows the instances of another (`placement/following.ts`). */

/**
 * Moves a role that has lost the instance on its node to another online instance. Without one, `advanceGroup` stops it.
 *
 * @returns whether it moves
 */
export function leaveLostInstance(context: StepContext, group: GroupRecord): boolean {
  const missing = missingInstance(context, group);
  const { owner, movingTo } = context.group(group.id);
  if (missing === null || owner === null || movingTo !== null || !wantsAnything(context.state, group.id)) return false;
  // The role stays if it can wait for an instance that is starting on its node.
  if (whyNot(context, group, owner) === null || context.state.tables.preempted.has(group.id)) return false;
  const stays =
    whyCopyKeeps(context.state, group) ?? whyCompanionStays(context, companionsOf(context, group), whyPinned);
  const to = stays === null ? bestNode(context, group, owner) : null;
  if (to === null) return false;
  const failed = instancesNear(context, missing, owner).some((id) => hasFailed(context, id));
  const what = failed ? "has failed" : "goes offline";
  const why = `it needs an instance of '${missing.role.name}', and the one ${near(context, missing, owner)} ${what}`;
  move(context, group, { to, kind: failed ? "failover" : "move", why });
  return true;
}

/** Why the group cannot run on its node, as the end of a sentence "it waits: …"; null = it can. */
export function whyInstanceIsMissing(context: StepContext, group: GroupRecord): string | null {
  const missing = missingInstance(context, group);
  if (missing === null) return null;
  const where = near(context, missing, context.group(group.id).owner!);
  return `an instance of '${missing.role.name}' must be online ${where} first`;
}

function near(context: StepContext, { rule }: Followed, node: NodeId): string {
  return `${rule.type === "SameNode" ? "on" : "in the fault domain of"} ${context.nodeName(node)}`;
}

function hasFailed(context: StepContext, group: GroupId): boolean {
  return context.state.someResourceOf(group, (id) => context.resource(id).state === "Failed");
}

/** A planned stop of an instance waits until the roles that use it have stopped. */
export function waitsForFollowers(context: StepContext, instance: GroupRecord): boolean {
  const followers = usersOf(context, instance);
  if (followers.length === 0 || hasFailed(context, instance.id)) return false;
  const { ignoreLocked } = context.group(instance.id);
  const isWaitedFor = (one: GroupRecord): boolean =>
    !isOnHold(context.state, one) && !(ignoreLocked && lockedResources(context, one).length > 0);
  return followers.some(isWaitedFor) && !serves(context, instance.id);
}

/**
 * Why a planned move of an instance would leave a role that uses it offline, as a clause; null = it would not.
 *
 * @param whyStays why a role may not leave its node
 */
export function whyFollowerStays(
  context: StepContext,
  instance: GroupRecord,
  whyStays: (context: StepContext, group: GroupRecord) => string | null,
): string | null {
  for (const one of usersOf(context, instance)) {
    const { owner, movingTo } = context.group(one.id);
    if (movingTo !== null) continue;
    const othersServe = instancesOf(context.state, roleOf(one)).some((id) => id !== one.id && serves(context, id));
    const why =
      whyStays(context, one) ??
      whyCompanionStays(context, companionsOf(context, one), whyStays) ??
      whyFollowerStays(context, one, whyStays) ??
      (othersServe || bestNode(context, one, owner) !== null ? null : "no other node can run it");
    if (why !== null) return `'${one.name}' needs it there and cannot leave: ${why}`;
  }
  return null;
}

/** The running followers that have no other instance than this one. */
export function usersOf(context: StepContext, instance: GroupRecord): GroupRecord[] {
  const node = context.group(instance.id).owner;
  const role = roleOf(instance);
  return followersOf(context.state, instance).filter((one) => {
    const { owner, reliesOn = [] } = context.group(one.id);
    if (node === null || owner === null || !reliesOn.includes(role) || !hasRunning(context.state, one.id)) return false;
    if (context.state.tables.affinityIgnored.get(one.id)?.node === owner) return false;
    return followedBy(context.state, one).some(
      (followed) =>
        followed.role.id === role &&
        !followed.rule.soft &&
        isSamePlace(context, followed, node, owner) &&
        instancesNear(context, followed, owner).every((id) => id === instance.id || !serves(context, id)),
    );
  });
}

/** Called after a group was advanced: its followers, and the instances that wait for it, are checked again. */
export function touchFollowing(context: StepContext, group: GroupRecord): void {
  for (const { id } of followersOf(context.state, group)) context.touched.add(id);
  const all = followedBy(context.state, group).filter(({ rule }) => !rule.soft);
  noteReliance(context, group, all);
  if (all.length === 0) return;
  // Only the input of a step stops a resource, so once is enough. Otherwise they would touch each other for ever.
  context.once(`instances near ${group.id}`, () => {
    for (const id of all.flatMap(({ role }) => instancesOf(context.state, role.id)))
      if (hasRunning(context.state, id) && !serves(context, id)) context.touched.add(id);
  });
}

function noteReliance(context: StepContext, group: GroupRecord, all: readonly Followed[]): void {
  const { owner, reliesOn: before = [] } = context.group(group.id);
  const runs = all.length > 0 && owner !== null && hasRunning(context.state, group.id);
  const reliesOn = all
    .filter((one) => runs && (before.includes(one.role.id) || isServedNear(context, one, owner)))
    .map(({ role }) => role.id);
  if (reliesOn.join() !== before.join()) context.setGroup(group.id, { reliesOn });
}

/** A rule has changed or lost a member. If it names a role with several instances, all members are checked again. */
export function touchRuleMembers(context: StepContext, roles: readonly GroupId[]): void {
  if (roles.every((id) => context.state.tables.groups.get(id)?.instances === undefined)) return;
  for (const id of roles.flatMap((role) => instancesOf(context.state, role))) context.touched.add(id);
}
