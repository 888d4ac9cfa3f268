import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { AffinityRuleRecord, GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { hasRunning } from "../state/group-state.ts";
import { instancesOf, isOfPrimary, roleOf } from "../state/instances.ts";
import { compareText } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { wantsAnything } from "../state/wanted.ts";
import { faultDomainOf } from "./fault-domains.ts";
import { isRestartDue, isStarting, works } from "./instances.ts";

/**
 * A rule that keeps a role together with one that has several instances is not symmetric. The role *follows* the
 * other: it may be wherever an instance is online. The instances are not restricted by it.
 */

/** A role with several instances that a group follows. */
export interface Followed {
  readonly role: GroupRecord;
  readonly rule: AffinityRuleRecord;
}

/** The roles that the group follows, by hard and by soft rules. Usually none, which costs one look-up. */
export function followedBy(state: ClusterState, group: GroupRecord): Followed[] {
  return partnersOf(state, group, (own, other) => follows(state, own, other));
}

/** The groups that follow the role of this instance by a hard rule. */
export function followersOf(state: ClusterState, instance: GroupRecord): GroupRecord[] {
  if (state.tables.groups.get(roleOf(instance))?.instances === undefined) return [];
  const roles = partnersOf(state, instance, (own, other) => follows(state, other, own))
    .filter(({ rule }) => !rule.soft)
    .map(({ role }) => role.id);
  return [...new Set(roles)].flatMap((role) => instancesOf(state, role)).map((id) => state.tables.groups.get(id)!);
}

/** The roles that are set to online and need the role of this instance, directly or through others. */
export function rolesThatNeed(state: ClusterState, instance: GroupRecord): GroupRecord[] {
  const direct = (group: GroupRecord): GroupRecord[] =>
    followersOf(state, group).filter((one) => one.instance === undefined && wantsAnything(state, one.id));
  const found = new Set(direct(instance));
  // The loop also visits what it adds.
  for (const role of found) for (const next of direct(role)) found.add(next);
  return [...found];
}

function partnersOf(
  state: ClusterState,
  group: GroupRecord,
  fits: (own: GroupRecord, other: GroupRecord) => boolean,
): Followed[] {
  if (isOfPrimary(group) || state.placement.rulesByGroup.count(roleOf(group)) === 0) return [];
  const { groups, affinityRules } = state.tables;
  const own = groups.get(roleOf(group))!;
  const found: Followed[] = [];
  for (const id of state.placement.rulesByGroup.of(own.id)) {
    const rule = affinityRules.get(id)!;
    if (!rule.enabled || (rule.type !== "SameNode" && rule.type !== "SameFaultDomain")) continue;
    for (const other of rule.groups) {
      const role = groups.get(other);
      if (role !== undefined && other !== own.id && fits(own, role)) found.push({ role, rule });
    }
  }
  return found;
}

/**
 * If both have several instances, the one that is later in the start order follows, or else the one with fewer
 * instances, or else the first by name. This is a total order, so roles never wait for each other in a cycle.
 */
function follows(state: ClusterState, role: GroupRecord, other: GroupRecord): boolean {
  if (other.instances === undefined || role.instances === undefined) return other.instances !== undefined;
  const count = ({ instances }: GroupRecord): number => (instances === "all" ? Number.MAX_SAFE_INTEGER : instances!);
  const order =
    startsBefore(state, other).size - startsBefore(state, role).size ||
    count(role) - count(other) ||
    compareText(role.name, other.name);
  return order < 0;
}

/** Everything that the role starts after, directly or indirectly. */
function startsBefore(state: ClusterState, role: GroupRecord): ReadonlySet<string> {
  const found = new Set<string>(role.startsAfter);
  // The loop also visits what it adds.
  for (const id of found) for (const next of state.tables.groups.get(id)?.startsAfter ?? []) found.add(next);
  return found;
}

/** Whether the rule counts the two nodes as one place. */
export function isSamePlace(context: StepContext, { rule }: Followed, one: NodeId, other: NodeId): boolean {
  return rule.type === "SameNode" ? one === other : faultDomainOf(context, one) === faultDomainOf(context, other);
}

/** The instances of the followed role that are on the node, or in its fault domain. */
export function instancesNear(context: StepContext, followed: Followed, node: NodeId): GroupId[] {
  return instancesOf(context.state, followed.role.id).filter((id) => {
    const { owner } = context.group(id);
    return owner !== null && isSamePlace(context, followed, owner, node);
  });
}

/** Whether the instance is online and is not about to stop. */
export function serves(context: StepContext, id: GroupId): boolean {
  const { groups, preempted } = context.state.tables;
  if (context.group(id).movingTo !== null || preempted.has(id) || !works(context, id)) return false;
  return !isRestartDue(context, groups.get(id)!) && missingInstance(context, groups.get(id)!) === null;
}

/**
 * Where the rule allows the group to be placed: near an online instance. While none is online, a starting one is
 * enough, so that preferences decide at a cold start and not the instance that happens to be first.
 */
export function placesFor(context: StepContext, group: GroupRecord, followed: Followed): (node: NodeId) => boolean {
  const instances = instancesOf(context.state, followed.role.id);
  const nodesOf = (ids: readonly GroupId[]): NodeId[] => ids.flatMap((id) => context.group(id).owner ?? []);
  const online = nodesOf(instances.filter((id) => serves(context, id)));
  const mayWait = (id: GroupId): boolean =>
    isStarting(context, id) &&
    (online.length === 0 || hasRunning(context.state, id) || context.state.tables.copyChecks.has(id));
  const starting = hasRunning(context.state, group.id) ? [] : nodesOf(instances.filter(mayWait));
  const { owner } = context.group(group.id);
  const isNear = (nodes: readonly NodeId[], node: NodeId): boolean =>
    nodes.some((one) => isSamePlace(context, followed, one, node));
  return (node) => isNear(online, node) || ((online.length === 0 || node === owner) && isNear(starting, node));
}

/** The end of a sentence "node X …". */
export function lacksInstance({ role, rule }: Followed): string {
  const where = rule.type === "SameNode" ? "" : " in its fault domain";
  return `has no online instance of '${role.name}'${where}, which affinity rule '${rule.name}' requires`;
}

/**
 * The role whose instance the group needs on its node and does not have; null = it may run there. A new rule does not
 * stop a running role: the rule applies once the role has been near an online instance, or at its next start.
 */
export function missingInstance(context: StepContext, group: GroupRecord): Followed | null {
  const all = followedBy(context.state, group);
  if (all.length === 0) return null;
  const { owner, reliesOn = [] } = context.group(group.id);
  if (owner === null || !context.node(owner).inventoryKnown) return null;
  if (context.state.tables.affinityIgnored.get(group.id)?.node === owner) return null;
  const runs = hasRunning(context.state, group.id);
  const applies = ({ role, rule }: Followed): boolean => !rule.soft && (!runs || reliesOn.includes(role.id));
  return all.find((one) => applies(one) && !isServedNear(context, one, owner)) ?? null;
}

/** Whether an instance of the followed role serves on the node, or in its fault domain. */
export function isServedNear(context: StepContext, followed: Followed, node: NodeId): boolean {
  return instancesNear(context, followed, node).some((id) => serves(context, id));
}
