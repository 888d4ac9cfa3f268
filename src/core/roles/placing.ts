import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { stopAskingIfDone } from "../context/recording.ts";
import { wholeRole } from "../context/text.ts";
import { hasPeers, peersOf } from "../placement/affinity.ts";
import { capacityMatters } from "../placement/capacity.ts";
import { makesPlace } from "../placement/companions.ts";
import { obstacleFor, obstacleOf } from "../placement/eligibility.ts";
import { followedBy } from "../placement/following.ts";
import { isComing, partyWith } from "../placement/obstacles.ts";
import { bestNode, choose, whyNowhere } from "../placement/placement.ts";
import { isElected, scoreOn } from "../placement/primary.ts";
import { unitOf } from "../placement/units.ts";
import { instancesOf, isOfPrimary, roleOf, titleOf } from "../state/instances.ts";
import { lastOwner } from "../state/last-owner.ts";
import { INVENTORY_WAIT_MS } from "../state/limits.ts";
import { PREEMPTED, WAITING } from "../state/placement-indices.ts";
import { awaitsTakeOver, isWaitOrdinary, replicaSetOf, sourceOf } from "../state/replicas.ts";
import { wantsAnything } from "../state/wanted.ts";
import { touchRuleMembers } from "./following.ts";
import { changeOwner } from "./moving.ts";
import { isLeftAlone } from "./on-hold.ts";
import { awaitedOwner, endOwnerWait, restartedOwner } from "./owner-wait.ts";
import { endPreemption, freeCapacity } from "./preemption.ts";

/** Giving a group that has no owner one, and what happens while no node can run it. */

/** Gives a group without an owner one, if a node can run it. */
export function placeGroup(context: StepContext, group: GroupRecord): boolean {
  const row = context.group(group.id);
  const wanted = wantsAnything(context.state, group.id);
  const restarted = restartedOwner(context, group);
  const awaited = wanted ? awaitedOwner(context, group) : null;
  if (awaited !== null) {
    logOwnerAwaited(context, group, awaited);
    return false;
  }
  for (const one of unitOf(context, group)) placeFollowed(context, one);
  const to = restarted ?? choose(context, group, { situation: "start" }) ?? freeCapacity(context, group);
  if (to === null) {
    // A preempted role keeps that reason until it is back. If it is started again meanwhile, it waits and is rechecked
    // like any other.
    if (wanted && context.group(group.id).reason.rule !== PREEMPTED) logWaiting(context, group);
    return false;
  }
  const last = lastOwner(context.state, group);
  endPreemption(context, group.id);
  changeOwner(context, group, to);
  if (wanted) {
    const why = restarted === null ? whyChosen(context, group, to, last) : "it has restarted";
    const event = context.event("GroupPlaced", {
      node: to,
      group: group.name,
      text: `${titleOf(context.state, group)} is placed on ${context.nodeName(to)}: ${why}.`,
      cause: row.cause,
    });
    if (row.startGate === "byHand") return true;
    context.setGroup(group.id, {
      cause: event,
      reason: context.reason("placed", `It was placed on ${context.nodeName(to)}: ${why}.`),
    });
  }
  return true;
}

/** Places the instances that the group follows, if they have no node: where they are decides where it may be. */
export function placeFollowed(context: StepContext, group: GroupRecord): void {
  if (context.view?.open !== true) return;
  for (const id of followedBy(context.state, group).flatMap(({ role }) => instancesOf(context.state, role.id))) {
    const instance = context.state.tables.groups.get(id)!;
    if (context.group(id).owner === null && !isLeftAlone(context.state, instance)) placeGroup(context, instance);
  }
}

/**
 * The whole ranking is the answer to "why"; this is its short form, for an event that thousands of groups may need at
 * once.
 */
function whyChosen(context: StepContext, group: GroupRecord, to: NodeId, last: NodeId | null): string {
  if (isOfPrimary(group) && context.state.tables.replicaSets.has(roleOf(group))) return "its copy is complete";
  if (isElected(context, group))
    return scoreOn(context, group, to) < 0
      ? "no instance has reported yet how suitable it is as the primary"
      : "it has the highest score";
  if (group.preferredOwners.includes(to) && unitOf(context, group).length === 1)
    return "it is the first preferred owner that can run it";
  if (group.preferredOwners.length === 0 && last === to) return "it ran there last";
  const ranked =
    context.state.tables.faultDomains.size > 0 || hasPeers(context.state, group) || capacityMatters(context.state);
  return ranked
    ? "it is the best of the nodes that can run it"
    : "it has the fewest roles of the nodes that can run it";
}

const NODE_LIST = "muster node list";
/** Obstacles that go away by themselves, or that another role or a volume reports. */
const PASSING: readonly string[] = ["joining", "stopping", "noInstance", "noVolume", "score"];

/** A role with instances still works without one of them. */
function needsPerson(context: StepContext, group: GroupRecord): boolean {
  if (!isOfPrimary(group) && hasOtherInstance(context, group)) return false;
  if (awaitsTakeOver(context.state, group)) return false;
  const isSoonFree = (node: NodeId): boolean =>
    isComing(context, node) || PASSING.includes(obstacleFor(context, group, node)?.code ?? "");
  const nodes = context.state.nodeIds();
  return nodes.some((node) => context.node(node).state !== "Down") && !nodes.some(isSoonFree);
}

/** Whether another instance has a node, or is about to get one. */
function hasOtherInstance(context: StepContext, group: GroupRecord): boolean {
  const { groups } = context.state.tables;
  const others = instancesOf(context.state, roleOf(group)).filter((id) => id !== group.id);
  const hasNode = (id: GroupId): boolean =>
    context.group(id).owner !== null || bestNode(context, groups.get(id)!, null) !== null;
  return others.some(hasNode);
}

/** No node may host it: shown until one can. Logged once, and again when it turns out to need a person. */
export function logWaiting(context: StepContext, group: GroupRecord): void {
  const row = context.group(group.id);
  // Stop waiting for a node that never sends its inventory.
  if (row.lookAtMs === null && context.state.nodeIds().some((node) => isComing(context, node)))
    context.setGroup(group.id, { lookAtMs: context.now + INVENTORY_WAIT_MS });
  const text = `No node can run it: ${whyNowhere(context, group, null)}.`;
  const isKnown = row.reason.rule === WAITING;
  if (isKnown && row.reason.text !== text)
    context.setGroup(group.id, { reason: { ...row.reason, text, command: commandThatHelps(context, group) } });
  if (isKnown && row.hasCalled === true) return;
  const hasCalled = needsPerson(context, group);
  if (isKnown && !hasCalled) return;
  const command = commandThatHelps(context, group);
  if (!hasCalled && isWaitOrdinary(context.state, group))
    return context.setGroup(group.id, { hasCalled, reason: context.reason(WAITING, text, command) });
  const event = context.event(hasCalled ? "GroupHasNoNode" : "GroupWaiting", {
    node: row.owner,
    group: group.name,
    text: `${titleOf(context.state, group)} waits. ${text}`,
    next: hasCalled && command !== NODE_LIST ? command : muster`why ${group.name}`,
    cause: row.cause,
  });
  context.setGroup(group.id, {
    cause: event,
    hasCalled,
    ...(!isKnown && { reason: context.reason(WAITING, text, command) }),
  });
}

/** The group has waited on its node, which can run it again. */
export function endWaiting(context: StepContext, group: GroupRecord): void {
  const { owner, reason, startGate } = context.group(group.id);
  if (reason.rule !== WAITING || owner === null || startGate === "byHand") return;
  if (obstacleFor(context, group, owner) !== null) return;
  context.setGroup(group.id, { reason: context.reason("placed", `${context.nodeName(owner)} can run it again.`) });
}

function logOwnerAwaited(context: StepContext, group: GroupRecord, node: NodeId): void {
  const row = context.group(group.id);
  if (row.reason.rule === "preferred owner") return;
  const isRestart = context.state.tables.ownerWaits.get(group.id)?.isRestart === true;
  const whose =
    group.preferredOwners[0] === node || !hasPeers(context.state, group)
      ? "its most preferred owner"
      : "the node that the roles tied to it prefer";
  const text = isRestart
    ? `It waits for its node ${context.nodeName(node)} to restart (NodeRestartWait).`
    : `It waits for ${context.nodeName(node)}, ${whose}, to come up (ClusterGroupWaitDelay).`;
  const event = context.event("GroupWaiting", {
    node: null,
    group: group.name,
    text: `${titleOf(context.state, group)} waits. ${text}`,
    next: muster`role start ${wholeRole(group.name)}`,
    cause: row.cause,
  });
  context.setGroup(group.id, {
    cause: event,
    reason: context.reason("preferred owner", text, muster`role start ${wholeRole(group.name)}`),
  });
}

/**
 * Roles that must run with it may hold it where it has no place. A paused node needs only a command; a node that is
 * down needs investigation.
 */
function commandThatHelps(context: StepContext, group: GroupRecord): string {
  const set = replicaSetOf(context.state, group) ?? sourceOf(context.state, group);
  if (set !== null) return muster`replica list ${set.role.name}`;
  if (isElected(context, group)) return muster`why ${context.state.tables.groups.get(roleOf(group))!.name}`;
  const stopped = followedBy(context.state, group).find(
    ({ role, rule }) => !rule.soft && !wantsAnything(context.state, role.id),
  );
  if (stopped !== undefined) return muster`role start ${wholeRole(stopped.role.name)}`;
  const unit = unitOf(context, group);
  const holder = unit.find(({ id }) => id !== group.id && context.group(id).owner !== null);
  if (holder !== undefined) {
    const all = partyWith(context, unit);
    const node = context.state.nodeIds().find((id) => obstacleOf(context, holder, id, all) === null);
    if (node !== undefined) return muster`role move ${holder.name} --to ${context.nodeName(node)}`;
  }
  for (const peer of peersOf(context.state, group)) {
    const other = context.state.tables.groups.get(peer.group);
    if (!peer.hard || peer.type !== "SameFaultDomain" || other === undefined) continue;
    const node = makesPlace(context, other, unit);
    if (node !== null) return muster`role move ${other.name} --to ${context.nodeName(node)}`;
  }
  const paused = context.state.nodeIds().find((id) => obstacleFor(context, group, id)?.code === "paused");
  return paused === undefined ? NODE_LIST : muster`node resume ${context.nodeName(paused)}`;
}

/** Rechecks the groups that had no possible node, after their obstacles have changed. Returns whether there are any. */
export function touchFreed(context: StepContext): boolean {
  const { state } = context;
  const changed = [...context.changed];
  context.changed.clear();
  const { waiting } = state.placement;
  if (changed.length === 0 || waiting.count(WAITING) === 0) return context.touched.size > 0;
  if (capacityMatters(state) || state.tables.loads.size > 0) {
    // A role that has stopped in this step no longer uses capacity.
    context.forgetLoads();
    context.touchWaiting();
  }
  for (const id of changed) {
    const group = state.tables.groups.get(id);
    if (group === undefined) continue;
    for (const peer of peersOf(state, group)) if (waiting.has(WAITING, peer.group)) context.touched.add(peer.group);
    for (const other of instancesOf(state, roleOf(group)))
      if (other !== id && waiting.has(WAITING, other)) context.touched.add(other);
  }
  return context.touched.size > 0;
}

/** A deleted group leaves nothing behind. */
export function forgetPlacement(context: StepContext, group: GroupId): void {
  const { unrecorded, affinityRules, affinityIgnored, failbacks, preempted } = context.state.tables;
  const returnsTo = failbacks.get(group)?.node;
  if (returnsTo !== undefined) context.returning.add(returnsTo);
  for (const table of [unrecorded, affinityIgnored, failbacks, preempted]) table.remove(group);
  endOwnerWait(context, group);
  stopAskingIfDone(context);
  context.forgetLoads();
  context.touchWaiting();
  // An instance may have been waiting for it to stop.
  for (const id of affinityRules.keys()) touchRuleMembers(context, affinityRules.get(id)!.groups);
  // Roles that it was to free capacity for, or that freed capacity for it, continue without it.
  for (const id of preempted.keys()) if (preempted.get(id)?.by === group) context.touched.add(id);
}
