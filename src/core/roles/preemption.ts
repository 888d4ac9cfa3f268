import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { logGroupNews } from "../context/news.ts";
import { lackingCapacity, weightOf } from "../placement/capacity.ts";
import { obstacleOf, partyFor } from "../placement/eligibility.ts";
import { rolesThatNeed } from "../placement/following.ts";
import { whyLocked } from "../placement/locks.ts";
import type { PartyRules } from "../placement/obstacles.ts";
import { nodesByPreference } from "../placement/placement.ts";
import { rearrange } from "../placement/rearranging.ts";
import { unitOf } from "../placement/units.ts";
import { lackingMemory, sizeOf } from "../placement/vms.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { mustStay } from "../state/locks.ts";
import { isOnHold } from "../state/on-hold.ts";
import { PREEMPTED } from "../state/placement-indices.ts";
import { priorityOf } from "../state/start-priority.ts";
import { wantsAnything } from "../state/wanted.ts";

/**
 * Preemption (Windows: choice of a node): a role that fits nowhere may displace roles of lower priority. They go
 * offline and wait until there is capacity; their desired state does not change.
 */

interface Sacrifice {
  readonly node: NodeId;
  readonly victims: readonly GroupRecord[];
}

type Filter = (other: GroupRecord) => boolean;

/**
 * Frees capacity for the group on some node. Returns that node, or null when no role may leave for it.
 *
 * @param isFailover only a failover displaces a role that a procedure has locked
 */
export function freeCapacity(context: StepContext, group: GroupRecord, { isFailover = false } = {}): NodeId | null {
  if (!wantsAnything(context.state, group.id) || isPreempted(context, group.id)) return null;
  const isFree: Filter = (other) => isFailover || !mustStay(context.state, other);
  const sacrifice = leastSacrifice(context, group, isFree);
  if (sacrifice !== null) {
    for (const victim of sacrifice.victims)
      pushOut(context, victim, group, "which has a higher priority. It comes back when there is capacity");
    return sacrifice.node;
  }
  const found = rearrange(context, group, (other) => isFree(other) && whyLocked(context, other) === null);
  if (found === null) return null;
  for (const other of found.others)
    pushOut(context, other, group, "which cannot be placed otherwise. It starts again on another node at once");
  return found.node;
}

function leastSacrifice(context: StepContext, group: GroupRecord, isFree: Filter): Sacrifice | null {
  if (priorityOf(group) < clusterNumber(context.state, "MinimumPreemptorPriority")) return null;
  const party = partyFor(context, group, false);
  let best: Sacrifice | null = null;
  for (const node of nodesByPreference(context, group, party)) {
    const obstacle = obstacleOf(context, group, node, party);
    if (obstacle?.code !== "room" && obstacle?.code !== "affinity") continue;
    const victims = victimsOn(context, group, party, node, isFree);
    if (
      victims !== null &&
      (best === null ||
        costs(victims) < costs(best.victims) ||
        (costs(victims) === costs(best.victims) && victims.length < best.victims.length))
    )
      best = { node, victims };
  }
  return best;
}

/**
 * The roles to preempt on `node` so that `group` can run there: the roles that a rule keeps apart from it, and then as
 * few others as needed, lowest priority first.
 *
 * @returns null if not even all of them would free enough capacity
 */
function victimsOn(
  context: StepContext,
  group: GroupRecord,
  party: PartyRules,
  node: NodeId,
  isFree: Filter,
): GroupRecord[] | null {
  const victims = new Map<GroupId, GroupRecord>();
  const never = clusterNumber(context.state, "MinimumNeverPreemptPriority");
  const mayGo = (other: GroupRecord): boolean =>
    priorityOf(other) < priorityOf(group) &&
    priorityOf(other) < never &&
    !party.groups.includes(other) &&
    isFree(other) &&
    !isOnHold(context.state, other);
  /** An instance is as important as the roles that need it. */
  const mayLeave = (other: GroupRecord): boolean => [other, ...rolesThatNeed(context.state, other)].every(mayGo);
  /** Roles that must run together are preempted together. */
  const take = (other: GroupRecord): boolean => {
    const unit = unitOf(context, other);
    if (!unit.every(mayLeave)) return false;
    for (const one of unit) victims.set(one.id, one);
    return true;
  };
  for (const affinity of party.affinities) {
    const blockers = affinity === null ? [] : affinity.keptAwayBy(node);
    if (blockers === null) return null;
    for (const id of blockers) if (!take(context.state.tables.groups.get(id)!)) return null;
  }
  const candidates = context
    .groupsByName(context.state.groupIdsOwnedBy(node))
    .filter(mayGo)
    .filter((other) => wantsAnything(context.state, other.id) && !isPreempted(context, other.id))
    .sort((left, right) => priorityOf(left) - priorityOf(right));
  const freed = (measure: (victim: GroupRecord) => number): number =>
    [...victims.values()]
      .filter(({ id }) => context.group(id).owner === node)
      .reduce((sum, victim) => sum + measure(victim), 0);
  const memoryOf = ({ id }: GroupRecord): number => sizeOf(context.state, id).memoryMib;
  const needs = [
    [lackingMemory(context, party.groups, node), memoryOf],
    [lackingCapacity(context, party.groups, node), weightOf],
  ] as const;
  for (const [lacking, measure] of needs) {
    for (const candidate of candidates) {
      if (freed(measure) >= lacking) break;
      if (measure(candidate) > 0) take(candidate);
    }
    if (freed(measure) < lacking) return null;
  }
  return victims.size > 0 ? [...victims.values()] : null;
}

/** The cost: the highest priority that would be preempted. */
function costs(victims: readonly GroupRecord[]): number {
  return victims.reduce((highest, victim) => Math.max(highest, priorityOf(victim)), 0);
}

function pushOut(context: StepContext, victim: GroupRecord, by: GroupRecord, why: string): void {
  const { owner } = context.group(victim.id);
  const what = `is taken offline to make way for '${by.name}', ${why}.`;
  const next = muster`why ${victim.name}`;
  logGroupNews(context, victim, { event: "GroupPreempted", rule: PREEMPTED, what, node: owner, next });
  context.state.tables.preempted.put(victim.id, { by: by.id });
  context.setGroup(victim.id, { movingTo: null, moveKind: null });
  context.forgetLoads();
  context.touched.add(victim.id);
}

export function isPreempted(context: StepContext, group: GroupId): boolean {
  return context.state.tables.preempted.has(group);
}

/** The role has capacity again, or is no longer set to online. */
export function endPreemption(context: StepContext, group: GroupId): void {
  if (!isPreempted(context, group)) return;
  context.state.tables.preempted.remove(group);
  context.forgetLoads();
}

/**
 * Why a role that has its node is not started there yet; null = it may be. Its capacity is still taken by the roles
 * that it preempts.
 */
export function whyCapacityIsTaken(context: StepContext, group: GroupRecord): string | null {
  const { preempted } = context.state.tables;
  if (preempted.size === 0) return null;
  for (const id of preempted.keys()) {
    if (preempted.get(id)?.by === group.id && context.group(id).owner !== null)
      return `'${context.state.tables.groups.get(id)?.name ?? id}' is still making way for it`;
  }
  return null;
}
