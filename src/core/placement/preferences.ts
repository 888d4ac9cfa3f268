import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { clusterProperties, ownPropertyOf, propertyOf } from "../../model/properties.ts";
import { groupProperties } from "../../model/properties/group.ts";
import type { StepContext } from "../context/context.ts";
import { quoted } from "../context/text.ts";
import { PIECES_MAX } from "../state/limits.ts";
import { compareStart, priorityOf } from "../state/start-priority.ts";
import { ONLY } from "../state/state.ts";
import { wantsAnything } from "../state/wanted.ts";
import { affinityOf, anchor, peersOf } from "./affinity.ts";
import type { AffinityView } from "./affinity.ts";
import { faultDomainOf, siteOf, standsInSite } from "./fault-domains.ts";
import { whyNeverOn } from "./obstacles.ts";
import type { PartyRules } from "./obstacles.ts";

/**
 * Preferred sites, soft rules and preferred owners of roles that are placed together. Each kind is compared for all
 * members before the next kind, so the result does not depend on which member is placed first.
 */

/** One thing that nodes are compared by. */
export interface Criterion {
  /** Less is better. */
  value(node: NodeId): number;
  /** Why a node comes before another one, when this decides. */
  better(node: NodeId): string;
  worse(node: NodeId): string;
}

/** A role whose wishes count for the choice of a node. */
export interface Member {
  readonly group: GroupRecord;
  readonly affinity: AffinityView | null;
  /** Where it could be if that node is chosen. Never empty. */
  places(node: NodeId): readonly NodeId[];
}

/**
 * The party, and the roles that hard rules will take into the fault domain of its node. The most important is first.
 *
 * @param isOpen whether a node can take roles
 */
export function membersOf(
  context: StepContext,
  { groups, affinities, companions = null }: PartyRules,
  isOpen: (node: NodeId) => boolean,
): Member[] {
  const own = groups.map((group, position) => ({ ...onSameNode(group), affinity: affinities[position]! }));
  const others = tiedToDomain(context, groups, new Set(companions?.units.flat().map(({ id }) => id)));
  if (others.length === 0) return own;
  const free = new Set([...groups, ...others].map(({ id }) => id));
  const inDomain = (group: GroupRecord): Member => {
    const possible = context.state.nodeIds().filter((one) => isOpen(one) && whyNeverOn(context, group, one) === null);
    const byDomain = Map.groupBy(possible, (node) => faultDomainOf(context, node));
    const places = (node: NodeId): readonly NodeId[] => byDomain.get(faultDomainOf(context, node)) ?? [node];
    return { group, affinity: affinityOf(context, group, free), places };
  };
  return [...own, ...others.map(inDomain)].sort((left, right) => compareStart(left.group, right.group));
}

/** A member that goes to the chosen node itself, without its rules. */
export function onSameNode(group: GroupRecord): Member {
  return { group, affinity: null, places: (node) => [node] };
}

/** @param leaving roles that have a node, and would leave its fault domain with the party */
function tiedToDomain(
  context: StepContext,
  party: readonly GroupRecord[],
  leaving: ReadonlySet<GroupId>,
): GroupRecord[] {
  const found = new Map(party.map((group) => [group.id, group]));
  // The loop also visits what it adds.
  for (const group of found.values()) {
    if (found.size >= PIECES_MAX) break;
    for (const { group: id, hard, type } of peersOf(context.state, group))
      if (hard && type.startsWith("Same") && !found.has(id) && (leaving.has(id) || isUnplaced(context, id)))
        found.set(id, context.state.tables.groups.get(id)!);
  }
  return [...found.values()].slice(party.length, PIECES_MAX);
}

/** Roles without a node that a soft rule will send to the node of the party. */
export function softPartnersOf(context: StepContext, party: readonly GroupRecord[]): Member[] {
  const ids = party
    .flatMap((group) => peersOf(context.state, group))
    .filter(({ group: id, hard, type }) => !hard && type === "SameNode" && !party.some((one) => one.id === id))
    .map(({ group }) => group);
  const unplaced = [...new Set(ids)].filter((id) => isUnplaced(context, id));
  return context.groupsByName(unplaced).sort(compareStart).map(onSameNode);
}

function isUnplaced(context: StepContext, id: GroupId): boolean {
  return wantsAnything(context.state, id) && anchor(context, id) === null;
}

/**
 * The sites of the roles, then that of the cluster, then that of the node they leave. A node that an administrator
 * named for one of the roles counts as being in the last two, because a name is more exact than a rule for all roles.
 */
export function bySites(context: StepContext, members: readonly Member[], from: NodeId | null): Criterion[] {
  if (context.state.tables.faultDomains.size === 0) return [];
  const sitePreference = ({ group }: Member): string =>
    String(ownPropertyOf(groupProperties, group.properties, "PreferredSite") ?? "");
  const criteria = byPriority(members.filter((member) => sitePreference(member) !== "")).map((tier): Criterion => {
    const misses = (node: NodeId): Member[] => tier.filter((one) => !standsInSite(context, node, sitePreference(one)));
    const site = (one: Member): string =>
      members.length === 1
        ? `the role's preferred site '${sitePreference(one)}'`
        : `the preferred site '${sitePreference(one)}' of '${one.group.name}'`;
    return {
      value: (node) => misses(node).length,
      better: (node) => `it is in ${site(tier.find((one) => !misses(node).includes(one)) ?? tier[0]!)}`,
      worse: (node) => `it is not in ${site(misses(node)[0] ?? tier[0]!)}`,
    };
  });
  const isNamed = (node: NodeId): boolean => members.some((member) => isPreferred(member, node));
  const inSite = (is: (node: NodeId) => boolean, site: string): Criterion =>
    yesOrNo((node) => isNamed(node) || is(node), `it is in ${site}`, `it is not in ${site}`);
  const cluster = context.once("preferred site", () =>
    String(propertyOf(clusterProperties, context.state.tables.cluster.get(ONLY)?.properties ?? {}, "PreferredSite")),
  );
  if (cluster !== "")
    criteria.push(inSite((node) => standsInSite(context, node, cluster), `the cluster's preferred site '${cluster}'`));
  const left = from === null ? null : siteOf(context, from);
  if (from !== null && left !== null)
    criteria.push(inSite((node) => siteOf(context, node) === left, `the same site as ${context.nodeName(from)}`));
  return criteria;
}

/** How many soft rules all members together would break. */
export function bySoftRules(members: readonly Member[]): Criterion[] {
  const ruled = members.filter(({ affinity }) => affinity !== null);
  if (ruled.length === 0) return [];
  const bent = (node: NodeId): string[] =>
    ruled.flatMap(({ affinity, places }) =>
      places(node)
        .map((place) => affinity!.bent(place))
        .reduce((fewest, one) => (one.length < fewest.length ? one : fewest)),
    );
  return [
    {
      value: (node) => bent(node).length,
      better: () => "it breaks affinity rules less",
      worse: (node) => `it ${bent(node)[0] ?? "breaks an affinity rule"}`,
    },
  ];
}

/**
 * For each priority, highest first: how many roles prefer the node, then how high it is in their lists. Where that is
 * equal, the first role by name decides, so that the choice is the same every time.
 *
 * @param isOwn whether the only member is the role that is being explained
 */
export function byPreferredOwners(members: readonly Member[], isOwn = members.length === 1): Criterion[] {
  const listing = members.filter(({ group }) => group.preferredOwners.length > 0);
  const sum = (some: readonly Member[]): Criterion =>
    ofLists(some, isOwn, (node) => some.reduce((total, member) => total + positionOf(member, node), 0));
  if (listing.length < 2) return listing.map((member) => sum([member]));
  return [
    ...byPriority(listing).flatMap((tier) => [byBeingPreferred(tier), sum(tier)]),
    ...listing.map((member) => sum([member])),
  ];
}

/** Whether the members prefer one node to the other. The order within a list of preferred owners does not count. */
export function prefers(context: StepContext, members: readonly Member[], one: NodeId, other: NodeId): boolean {
  const preferred = byPriority(members).map(byBeingPreferred);
  return compareBy([...bySites(context, members, null), ...bySoftRules(members), ...preferred], one, other) < 0;
}

/** Negative = the left node is better; 0 = the criteria make no difference. */
export function compareBy(criteria: readonly Criterion[], left: NodeId, right: NodeId): number {
  for (const criterion of criteria) {
    const difference = criterion.value(left) - criterion.value(right);
    if (difference !== 0) return difference;
  }
  return 0;
}

function byBeingPreferred(tier: readonly Member[]): Criterion {
  return ofLists(tier, false, (node) => tier.filter((member) => !isPreferred(member, node)).length);
}

function ofLists(members: readonly Member[], isOwn: boolean, value: (node: NodeId) => number): Criterion {
  const names = (some: readonly Member[]): string => quoted(some.map(({ group }) => group.name));
  const explain = (node: NodeId): string => {
    const preferring = members.filter((member) => isPreferred(member, node));
    if (preferring.length === 0) return `it is not a preferred owner${isOwn ? "" : ` of ${names(members)}`}`;
    if (preferring.length > 1) return `a preferred owner of ${names(preferring)}`;
    const [member] = preferring;
    const of = isOwn ? "" : ` of ${names(preferring)}`;
    if (!member!.group.preferredOwners.includes(node)) return `it is in the fault domain of a preferred owner${of}`;
    return `preferred owner number ${member!.group.preferredOwners.indexOf(node) + 1}${of}`;
  };
  return { value, better: explain, worse: explain };
}

function isPreferred(member: Member, node: NodeId): boolean {
  return positionOf(member, node) < member.group.preferredOwners.length;
}

/** From 0; the length of the list if the member would be on none of its preferred owners. */
function positionOf({ group, places }: Member, node: NodeId): number {
  const there = places(node);
  const position = group.preferredOwners.findIndex((one) => there.includes(one));
  return position < 0 ? group.preferredOwners.length : position;
}

/** @param members the most important first */
function byPriority(members: readonly Member[]): Member[][] {
  return [...Map.groupBy(members, ({ group }) => priorityOf(group)).values()];
}

export function yesOrNo(is: (node: NodeId) => boolean, yes: string, no: string): Criterion {
  return { value: (node) => (is(node) ? 0 : 1), better: () => yes, worse: () => no };
}
