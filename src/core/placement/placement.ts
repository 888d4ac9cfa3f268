import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { surelyReached } from "./adapters.ts";
import { lackingCapacity } from "./capacity.ts";
import { placesOfCompanions } from "./companions.ts";
import { criteriaOf } from "./criteria.ts";
import { obstacleFor, obstacleOf, partyFor } from "./eligibility.ts";
import { faultDomainOf } from "./fault-domains.ts";
import { chooseForAll, needsLookahead } from "./lookahead.ts";
import { isComing, isOpenTo, partyWith } from "./obstacles.ts";
import type { Obstacle, PartyRules } from "./obstacles.ts";
import { compareBy } from "./preferences.ts";
import type { Criterion } from "./preferences.ts";
import type { PlacementRequest } from "./request.ts";

/**
 * Choosing a node for a group (Windows: choice of a node, fault domains): the one place that decides where a role goes.
 */

export { whyNot } from "./eligibility.ts";
export { whyNeverOn } from "./obstacles.ts";

export interface RankedNode {
  readonly node: NodeId;
  /** The obstacle on this node; null = it can host the group now. */
  readonly obstacle: Obstacle | null;
  /** Why it comes where it does among those that can. */
  readonly place: string;
}

/** The node for the group, or null when none can run it. */
export function choose(context: StepContext, group: GroupRecord, request: PlacementRequest): NodeId | null {
  const party = partyFor(context, group, request.ignoreAffinity === true);
  const isPlaced = request.situation === "start" || request.situation === "nodeLost";
  const candidates = new Candidates(context, group, request, party);
  if (!isPlaced || !needsLookahead(context, party.groups)) return candidates.best();
  const able = nearest(context, party, candidates);
  const coming = candidates.nodes().filter((node) => candidates.mayBeAbleSoon(node));
  able.sort((left, right) => candidates.compare(left, right));
  if (able.length + coming.length > 0) return chooseForAll(context, party.groups, { able, coming });
  // Roles that cannot start with it wait. Running roles are never separated.
  return party.groups.length > 1 ? new Candidates(context, group, request, partyWith(context, [group])).best() : null;
}

/** The eligible nodes. If some of them force no other role out of a fault domain, only those. */
function nearest(context: StepContext, { companions = null }: PartyRules, candidates: Candidates): NodeId[] {
  const able = candidates.nodes().filter((node) => candidates.obstacle(node) === null);
  const near = companions === null ? able : able.filter((node) => faultDomainOf(context, node) === companions.home);
  return near.length > 0 ? near : able;
}

/** Where it can go when it has to leave its node, the best first. */
export function nodesToGoTo(context: StepContext, group: GroupRecord): readonly NodeId[] {
  const party = partyFor(context, group, false);
  const candidates = new Candidates(context, group, { situation: "best", from: context.group(group.id).owner }, party);
  return nearest(context, party, candidates).sort((left, right) => candidates.compare(left, right));
}

/** All nodes, the best for the role first, whether or not they can run it. */
export function nodesByPreference(context: StepContext, group: GroupRecord, party: PartyRules): readonly NodeId[] {
  const candidates = new Candidates(context, group, { situation: "best" }, party);
  return context.state.nodeIds().toSorted((left, right) => candidates.compare(left, right));
}

/** Where those go that leave their fault domain with the role, when it goes to the node. */
export function companionsAlong(context: StepContext, group: GroupRecord, to: NodeId): ReadonlyMap<GroupId, NodeId> {
  const inOrder = (unit: PartyRules): readonly NodeId[] => nodesByPreference(context, unit.groups[0]!, unit);
  return placesOfCompanions(context, partyFor(context, group, false), to, inOrder);
}

/**
 * Every node: first those that can, best first, each with its reason; then those that cannot, each with what keeps it.
 */
export function rankNodes(context: StepContext, group: GroupRecord, request: PlacementRequest): RankedNode[] {
  const candidates = new Candidates(context, group, request, partyFor(context, group, request.ignoreAffinity === true));
  const able: NodeId[] = [];
  const unable: RankedNode[] = [];
  for (const node of candidates.nodes()) {
    const obstacle = candidates.obstacle(node);
    if (obstacle === null) able.push(node);
    else unable.push({ node, obstacle, place: "" });
  }
  able.sort((left, right) => candidates.compare(left, right));
  const ranked = able.map((node, position) => ({
    node,
    obstacle: null,
    place: candidates.place(node, able[position - 1], able[position + 1]),
  }));
  return [...ranked, ...unable];
}

class Candidates {
  readonly #context: StepContext;
  readonly #group: GroupRecord;
  readonly #request: PlacementRequest;
  readonly #party: PartyRules;
  readonly #criteria: readonly Criterion[];

  constructor(context: StepContext, group: GroupRecord, request: PlacementRequest, party: PartyRules) {
    this.#context = context;
    this.#group = group;
    this.#request = request;
    this.#party = party;
    this.#criteria = criteriaOf(context, request, this.#party);
  }

  nodes(): readonly NodeId[] {
    const { from, avoid = [], surelyReached: surely } = this.#request;
    const nodes = this.#context.state.nodeIds();
    const all = surely === true ? nodes.filter((node) => surelyReached(this.#context, this.#group, node)) : nodes;
    return all.filter((node) => node !== from && !avoid.includes(node));
  }

  best(): NodeId | null {
    let best: NodeId | null = null;
    for (const node of this.nodes()) {
      // Eligibility is checked last, and only for nodes that would win.
      if (best !== null && this.compare(node, best) >= 0) continue;
      if (this.obstacle(node) === null) best = node;
    }
    return best;
  }

  /** Whether the node's only obstacle is that it has just joined. */
  mayBeAbleSoon(node: NodeId): boolean {
    return (
      isComing(this.#context, node) &&
      isOpenTo(this.#context, this.#party, node) &&
      lackingCapacity(this.#context, this.#party.groups, node) <= 0
    );
  }

  compare(left: NodeId, right: NodeId): number {
    return compareBy(this.#criteria, left, right) || left - right;
  }

  obstacle(node: NodeId): Obstacle | null {
    return obstacleOf(this.#context, this.#group, node, this.#party);
  }

  /** The criterion that decided, in words. */
  place(node: NodeId, before: NodeId | undefined, after: NodeId | undefined): string {
    const other = before ?? after;
    if (other === undefined) return "the only node that can";
    const criterion = this.#criteria.find((candidate) => candidate.value(node) !== candidate.value(other));
    if (before === undefined) return `first choice: ${criterion?.better(node) ?? "the first in the order of nodes"}`;
    return `ranks below ${this.#context.nodeName(before)}: ${criterion?.worse(node) ?? "later in the order of nodes"}`;
  }
}

/** "node1 is down, node2 is paused": for everyone who asks why a group waits. */
export function whyNowhere(context: StepContext, group: GroupRecord, except: NodeId | null): string {
  const reasons: string[] = [];
  let others = 0;
  for (const id of context.state.nodeIds()) {
    if (id === except) continue;
    const obstacle = obstacleFor(context, group, id);
    // Nodes that have the other instances are not worth listing.
    if (obstacle?.code === "instance") others += 1;
    else if (obstacle !== null) reasons.push(`${context.nodeName(id)} ${obstacle.text}`);
  }
  if (reasons.length > 0) return reasons.join(", ");
  if (others === 0) return "there is no other node";
  return `all ${except === null ? "" : "other "}nodes already have an instance of it`;
}

/** After a failure: further down the list from the node it is on, round the end, never back to the top. */
export function nextNode(context: StepContext, group: GroupRecord, from: NodeId): NodeId | null {
  return choose(context, group, { situation: "failure", from });
}

/** The best possible node but one. */
export function bestNode(
  context: StepContext,
  group: GroupRecord,
  except: NodeId | null,
  options: { readonly ignoreAffinity?: boolean } = {},
): NodeId | null {
  return choose(context, group, { situation: "best", from: except, ...options });
}
