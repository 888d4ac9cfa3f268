import type { EventId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { logGroupNews } from "../context/news.ts";
import { missingInstance } from "../placement/following.ts";
import { hostOf, isEnding, isStarting, works } from "../placement/instances.ts";
import { bestNode } from "../placement/placement.ts";
import { isServedOn, whyNotPrimary } from "../placement/primary.ts";
import { whyNotReadable } from "../placement/replicas.ts";
import { isRunning } from "../state/group-state.ts";
import { instancesOf, isOfPrimary, primaryOf, roleOf } from "../state/instances.ts";
import { PREEMPTED } from "../state/placement-indices.ts";
import { wantsAnything } from "../state/wanted.ts";
import { whyElectionWaits } from "./election.ts";
import { whyInstanceIsMissing } from "./following.ts";
import { changeOwner, isStopped, move } from "./moving.ts";
import { whyReplicasAreAwaited } from "./replica-election.ts";
import { whyVolumeIsOffline } from "./volumes.ts";

/** Run-time behavior of roles with several instances. */

/**
 * Stops an instance that must leave its node and has no other, as long as another instance serves. It starts again as
 * soon as a node can run it.
 *
 * @returns whether it stops
 */
export function endInstance(context: StepContext, group: GroupRecord, why: string, cause: EventId | null): boolean {
  const { owner } = context.group(group.id);
  const others = instancesOf(context.state, roleOf(group)).filter((id) => id !== group.id);
  if (owner === null || !others.some((id) => works(context, id) && !isEnding(context, id))) return false;
  const what = `stops on ${context.nodeName(owner)}: ${why}, and no other node can have this instance.`;
  logGroupNews(context, group, { event: "GroupMoving", rule: PREEMPTED, what, node: owner, cause });
  // The instance is recorded as preempted by itself: it frees capacity, but not for another role.
  context.state.tables.preempted.put(group.id, { by: group.id });
  context.forgetLoads();
  context.touched.add(group.id);
  const primary = primaryOf(context.state, roleOf(group));
  if (primary !== undefined) context.touched.add(primary.id);
  return true;
}

/** The primary does not stay on a node that its instance has left. @returns whether it has no node now */
export function leaveWithInstance(context: StepContext, group: GroupRecord): boolean {
  const { owner, movingTo } = context.group(group.id);
  if (!isOfPrimary(group) || owner === null || movingTo !== null || hostOf(context, group, owner) !== undefined)
    return false;
  if (!isStopped(context, group)) return false;
  changeOwner(context, group, null);
  return true;
}

/** The primary goes to an instance that is online, when its own is not. @returns whether it goes */
export function followInstance(context: StepContext, group: GroupRecord): boolean {
  const { owner, movingTo } = context.group(group.id);
  if (!isOfPrimary(group) || owner === null || movingTo !== null || !wantsAnything(context.state, group.id))
    return false;
  if (isServedOn(context, group, owner)) return false;
  const to = bestNode(context, group, owner);
  if (to === null || !isServedOn(context, group, to)) return false;
  const from = context.nodeName(owner);
  const host = hostOf(context, group, owner);
  // The replica that happens to start first is not the better one.
  if (host !== undefined && isStarting(context, host) && whyReplicasAreAwaited(context, group) !== null) return false;
  const declines = whyNotPrimary(context, group, owner);
  // Where the instance is on its way out, or is restarted, nothing has failed.
  if (host === undefined) move(context, group, { to, kind: "move", why: `its instance leaves ${from}` });
  else if (declines !== null) move(context, group, { to, kind: "move", why: `${from} ${declines}` });
  else if (context.state.someResourceOf(host, (id) => context.resource(id).isRestarting))
    move(context, group, { to, kind: "move", why: `its instance on ${from} is being restarted` });
  else if (context.state.someResourceOf(host, (id) => context.resource(id).state === "Failed"))
    move(context, group, { to, kind: "failover", why: `the instance on ${from} has failed` });
  else if (works(context, host)) move(context, group, { to, kind: "move", why: `its instance on ${from} must stop` });
  else move(context, group, { to, kind: "move", why: `the instance on ${from} is not online yet` });
  return true;
}

/** Why the group cannot use the instance on its node, as the end of a sentence "it waits: …"; null = it can. */
export function whyNotServed(context: StepContext, group: GroupRecord): string | null {
  const { owner } = context.group(group.id);
  if (!isOfPrimary(group)) {
    const unreadable = owner === null ? null : whyNotReadable(context, group, owner);
    if (unreadable !== null) return `${context.nodeName(owner!)} ${unreadable}`;
    return whyInstanceIsMissing(context, group) ?? whyVolumeIsOffline(context, group);
  }
  if (owner === null) return null;
  if (isServedOn(context, group, owner))
    return whyElectionWaits(context, group) ?? whyReplicasAreAwaited(context, group);
  const name = context.nodeName(owner);
  const declines = whyNotPrimary(context, group, owner);
  return declines === null ? `the instance on ${name} must be online first` : `${name} ${declines}`;
}

/** An instance that moves or stops waits until its dependents on that node have stopped. */
export function waitsForPrimary(context: StepContext, group: GroupRecord): boolean {
  const primary = isOfPrimary(group) ? undefined : primaryOf(context.state, roleOf(group));
  const { owner, movingTo, ignoreLocked } = context.group(group.id);
  if (primary === undefined || ignoreLocked || context.group(primary.id).owner !== owner) return false;
  const leaves =
    movingTo !== null ||
    isEnding(context, group.id) ||
    !wantsAnything(context.state, group.id) ||
    missingInstance(context, group) !== null ||
    (context.state.tables.replicaSets.has(roleOf(group)) && context.group(primary.id).movingTo !== null);
  return leaves && context.state.someResourceOf(primary.id, (id) => isRunning(context.resource(id)));
}

/** Called after a group was advanced: an instance may have been waiting for this primary to stop. */
export function touchWaitingInstance(context: StepContext, group: GroupRecord): void {
  const { owner } = context.group(group.id);
  if (!isOfPrimary(group) || owner === null || !isStopped(context, group)) return;
  const host = hostOf(context, group, owner);
  if (host === undefined || isServedOn(context, group, owner)) return;
  // Once, because the instance touches the primary in turn.
  context.once(`instance under ${group.id}`, () => context.touched.add(host));
}
