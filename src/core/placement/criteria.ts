import { hashText } from "../../model/hash.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { idOfInstance, instancesOf, isOfPrimary, roleOf } from "../state/instances.ts";
import { lastOwner } from "../state/last-owner.ts";
import { replicaSetOf, reportOn, sourceOf } from "../state/replicas.ts";
import { compareStart } from "../state/start-priority.ts";
import { wantsAnything } from "../state/wanted.ts";
import { capacitiesOf, loadsOf, ownLoad, weightOfAll } from "./capacity.ts";
import { faultDomainOf } from "./fault-domains.ts";
import { followersOf } from "./following.ts";
import { isComing, whyNeverOn, whyNotNow } from "./obstacles.ts";
import type { Companions, PartyRules } from "./obstacles.ts";
import {
  byPreferredOwners,
  bySites,
  bySoftRules,
  compareBy,
  membersOf,
  onSameNode,
  softPartnersOf,
  yesOrNo,
} from "./preferences.ts";
import type { Criterion, Member } from "./preferences.ts";
import { isElected, isServedOn, scoreOn } from "./primary.ts";
import { isQuarantined } from "./quarantine.ts";
import { positionOn, unfitness } from "./replicas.ts";
import type { PlacementRequest } from "./request.ts";
import { bySize } from "./vms.ts";

/**
 * The criteria for comparing the nodes that can host a group, most important first. Criteria that cannot make a
 * difference are omitted: without sites, rules and lists, at most three remain.
 *
 * The order is the reference's (2.10 "Sites"): storage, then the group's site, then the cluster's. Storage affinity is
 * not implemented; it would be the first criterion. The role's PreferredSite takes precedence over its preferred
 * owners: both are settings of the role, and a site that yielded to every list would be useless.
 */
export function criteriaOf(context: StepContext, request: PlacementRequest, party: PartyRules): Criterion[] {
  const { groups, companions = null } = party;
  const first = groups[0]!;
  const isAlone = request.ignoreAffinity === true;
  const isOpen = (node: NodeId): boolean => whyNotNow(context, node) === null || isComing(context, node);
  const members = isAlone ? groups.map(onSameNode) : membersOf(context, party, isOpen);
  const lists = [
    ...byPreferredOwners(members),
    ...(isAlone ? [] : byPreferredOwners(softPartnersOf(context, groups), false)),
  ];
  return [
    ...(isOfPrimary(first) ? byInstance(context, first) : []),
    ...byReplicas(context, first),
    ...byQuarantine(context),
    ...(companions === null ? [] : byCompanions(context, request, groups, companions)),
    ...byFollowers(context, first),
    ...bySites(context, members, request.from ?? null),
    ...bySoftRules(members),
    ...byOrder(context, request, members, lists),
    ...(request.situation === "failure"
      ? []
      : [...bySize(context, groups), byLoad(context, groups), byLot(context, first)]),
  ];
}

function byQuarantine(context: StepContext): Criterion[] {
  if (context.state.tables.quarantines.size === 0) return [];
  return [yesOrNo((node) => !isQuarantined(context, node), "it is not quarantined", "it is quarantined")];
}

function byInstance(context: StepContext, primary: GroupRecord): Criterion[] {
  const isOnline = (node: NodeId): boolean => isServedOn(context, primary, node);
  const online = yesOrNo(isOnline, "its instance is already online", "its instance is not online yet");
  if (!isElected(context, primary)) return [online];
  const explain = (node: NodeId): string => `its score is ${scoreOn(context, primary, node)}`;
  return [online, { value: (node) => -scoreOn(context, primary, node), better: explain, worse: explain }];
}

/** The criteria for the primary of a replicated role, or for its read address; none for other groups. */
function byReplicas(context: StepContext, group: GroupRecord): Criterion[] {
  const source = sourceOf(context.state, group);
  if (source !== null) {
    const primary = context.group(idOfInstance(source.role.id, 0)).owner;
    const value = (node: NodeId): number => Number(node === primary);
    return [{ value, better: () => "it has a current replica", worse: () => "it has the primary" }];
  }
  const set = isOfPrimary(group) ? replicaSetOf(context.state, group) : null;
  if (set === null) return [];
  const problem = (node: NodeId): string => reportOn(context.state, set, node)?.problem ?? "";
  return [
    { value: (node) => unfitness(context, set, node), better: () => "its replica has no problem", worse: problem },
    {
      value: (node) => -positionOn(context, set, node),
      better: () => "its replica has received the most changes",
      worse: () => "its replica has received less",
    },
  ];
}

/** An instance goes to a possible owner of a role that follows it, if that role has no other instance. */
function byFollowers(context: StepContext, instance: GroupRecord): Criterion[] {
  const followers = followersOf(context.state, instance);
  if (followers.length === 0) return [];
  const taken = instancesOf(context.state, roleOf(instance))
    .filter((id) => id !== instance.id)
    .flatMap((id) => context.group(id).movingTo ?? context.group(id).owner ?? []);
  const waiting = followers.filter(
    (one) => wantsAnything(context.state, one.id) && taken.every((node) => whyNeverOn(context, one, node) !== null),
  );
  const excluded = (node: NodeId): GroupRecord[] => waiting.filter((one) => whyNeverOn(context, one, node) !== null);
  return [
    {
      value: (node) => excluded(node).length,
      better: () => "it can run the roles that need an instance",
      worse: (node) => `it cannot run '${excluded(node)[0]?.name}', which needs an instance`,
    },
  ];
}

/**
 * Avoid interrupting other roles. A failback interrupts them anyway, so there the preferences of more important roles
 * come first.
 */
function byCompanions(
  context: StepContext,
  { situation }: PlacementRequest,
  party: readonly GroupRecord[],
  { home, units }: Companions,
): readonly Criterion[] {
  const first = units.flat().find((one) => situation !== "failback" || compareStart(one, party[0]!) < 0);
  if (situation !== "failback")
    return [
      yesOrNo(
        (node) => faultDomainOf(context, node) === home,
        `'${first!.name}' can stay where it is`,
        `'${first!.name}' would have to leave its fault domain, too`,
      ),
    ];
  const requested = first?.preferredOwners[0];
  if (first === undefined || requested === undefined) return [];
  const domain = faultDomainOf(context, requested);
  const where = `the fault domain that '${first.name}' prefers`;
  return [yesOrNo((node) => faultDomainOf(context, node) === domain, `it is in ${where}`, `it is not in ${where}`)];
}

/** The lists of preferred owners, the node that the roles ran on last, or the order of nodes. */
function byOrder(
  context: StepContext,
  { situation, from = null }: PlacementRequest,
  members: readonly Member[],
  lists: readonly Criterion[],
): Criterion[] {
  if (from !== null && situation === "failure") return [roundFrom(context, lists, from)];
  if (from !== null && situation === "nodeLost" && keepsToOrder(context))
    return [...lists, roundFrom(context, lists, from)];
  const last = members
    .filter(({ group }) => situation === "start" && group.preferredOwners.length === 0)
    .flatMap(({ group, places }) => {
      const owner = lastOwner(context.state, group);
      const isThere = (node: NodeId): boolean => places(node).includes(owner!);
      return owner === null ? [] : [yesOrNo(isThere, "it ran there last", "it ran elsewhere last")];
    });
  return [...lists, ...last];
}

/** Circular: the next in the list after the node it leaves, and never back to the top. */
function roundFrom(context: StepContext, lists: readonly Criterion[], from: NodeId): Criterion {
  const order = context.state.nodeIds().toSorted((left, right) => compareBy(lists, left, right) || left - right);
  const positions = new Map(order.map((node, position) => [node, position]));
  const start = positions.get(from) ?? 0;
  return {
    value: (node) => ((positions.get(node) ?? 0) - start + order.length) % order.length,
    better: () => `next in the order of owners after ${context.nodeName(from)}`,
    worse: () => "later in the order of owners",
  };
}

/**
 * After the loss of a node roles without a list are placed at random, unless an administrator wants the order of nodes
 * (Windows: cluster properties).
 */
function keepsToOrder(context: StepContext): boolean {
  return context.once(
    "order of nodes",
    () => clusterNumber(context.state, "DisableGroupPreferredOwnerRandomization") === 1,
  );
}

/** Nodes of different size are compared by the part of their capacity that is used, if all have one. */
function byLoad(context: StepContext, party: readonly GroupRecord[]): Criterion {
  const loads = loadsOf(context);
  const own = party.map((group) => ownLoad(context, group));
  const others = (node: NodeId): number =>
    own.reduce((load, { weight, nodes }) => (nodes.includes(node) ? load - weight : load), loads.get(node) ?? 0);
  const capacities = context.once("capacities", () => capacitiesOf(context.state));
  if (capacities === null) {
    const explain = (node: NodeId): string => `the load of its other roles is ${others(node)}`;
    return { value: others, better: explain, worse: explain };
  }
  const value = (node: NodeId): number => (others(node) + weightOfAll(party)) / Math.max(1, capacities.get(node) ?? 1);
  const explain = (node: NodeId): string => `${Math.round(100 * value(node))} % of its capacity would be in use`;
  return { value, better: explain, worse: explain };
}

/** Spreads groups over equally loaded nodes without any order of nodes being favoured; the same on every node. */
/** Drawn from the generation: a what-if draws the same lot as the step that follows. */
function byLot(context: StepContext, group: GroupRecord): Criterion {
  const draw = (node: NodeId): number =>
    hashText(`${context.group(group.id).generation} ${group.id} ${node}`).high >>> 0;
  return { value: draw, better: () => "picked at random", worse: () => "picked at random" };
}
