import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { PIECES_MAX, PLACEMENT_STEPS_MAX } from "../state/limits.ts";
import { compareStart } from "../state/start-priority.ts";
import { wantsAnything } from "../state/wanted.ts";
import { hasPeers, peersOf } from "./affinity.ts";
import type { Steps } from "./assignment.ts";
import { capacityMatters } from "./capacity.ts";
import { placeTogether } from "./together.ts";
import type { Party } from "./together.ts";
import { unitOf } from "./units.ts";

/**
 * Roles without a node are placed one after the other, and each takes the node that is best for itself. Before it does,
 * this checks whether the others still have one then.
 */

/** The results of a step so far. */
interface Findings {
  readonly steps: Steps;
  /** The latest placement found for all roles. */
  places: ReadonlyMap<GroupId, NodeId>;
  /** There is no place for them beside more important ones. */
  readonly givenUp: Set<GroupId>;
}

/** Whether placing the party can take a node from other roles, which is rare. */
export function needsLookahead(context: StepContext, party: readonly GroupRecord[]): boolean {
  return capacityMatters(context.state) || party.some((group) => hasPeers(context.state, group));
}

/**
 * The best node that leaves one to all others that need one. If there is none, the least important of them do not
 * count; so a role that can have a node gets one.
 *
 * @param nodes that can have the role and its party, the best first, and those that may in a moment
 * @returns null = it waits for one of these
 */
export function chooseForAll(
  context: StepContext,
  party: readonly GroupRecord[],
  { able, coming }: { readonly able: readonly NodeId[]; readonly coming: readonly NodeId[] },
): NodeId | null {
  const best = able[0] ?? null;
  if (best === null || able.length + coming.length < 2) return best;
  const findings = context.once<Findings>("a place for all", () => ({
    steps: { left: PLACEMENT_STEPS_MAX },
    places: new Map(),
    givenUp: new Set(),
  }));
  const others = unitsWithoutNode(context, party, findings.givenUp);
  while (others.length > 0 && findings.steps.left > 0) {
    // Mostly, where one node leaves no places, none does: that is one search instead of one for each.
    if (leavesPlaces(context, party, [...able, ...coming], others, findings)) {
      for (const node of able) if (leavesPlaces(context, party, [node], others, findings)) return node;
      for (const node of coming) if (leavesPlaces(context, party, [node], others, findings)) return null;
    }
    for (const { id } of others.pop()!) findings.givenUp.add(id);
  }
  return best;
}

/** Units without a node that rules or the capacity on nodes connect with this one, the most important first. */
export function unitsWithoutNode(
  context: StepContext,
  party: Party,
  givenUp: ReadonlySet<GroupId> = new Set(),
): Party[] {
  const { state } = context;
  const found = new Map<GroupId, Party>();
  const seen = new Set<GroupId>(party.map(({ id }) => id));
  const add = (id: GroupId): void => {
    const group = state.tables.groups.get(id);
    if (seen.has(id) || givenUp.has(id) || group === undefined || !needsNode(context, id)) return;
    const unit = unitOf(context, group).filter((one) => needsNode(context, one.id));
    for (const one of unit) seen.add(one.id);
    found.set(id, unit);
  };
  const addPeers = (one: Party): void => {
    for (const group of one) for (const peer of peersOf(state, group)) if (peer.hard) add(peer.group);
  };
  if (capacityMatters(state)) {
    const lost = state.nodeIds().filter((node) => context.node(node).state === "Down");
    const ids = [...[null, ...lost].flatMap((node) => state.groupIdsOwnedBy(node)), ...state.tables.preempted.keys()];
    for (const id of ids) if (found.size <= PIECES_MAX) add(id);
  }
  addPeers(party);
  // The loop also visits the items that it adds.
  for (const one of found.values()) if (found.size <= PIECES_MAX) addPeers(one);
  return found.size > PIECES_MAX ? [] : [...found.values()].sort((left, right) => compareStart(left[0]!, right[0]!));
}

/** A preempted role is still there, and gets a node when it has left. */
function needsNode(context: StepContext, id: GroupId): boolean {
  const { owner, movingTo } = context.group(id);
  const hasNone = owner === null || context.node(owner).state === "Down" || context.state.tables.preempted.has(id);
  return movingTo === null && hasNone && wantsAnything(context.state, id);
}

/** Whether all others have places when the party is on one of these nodes. */
function leavesPlaces(
  context: StepContext,
  party: Party,
  nodes: readonly NodeId[],
  others: readonly Party[],
  findings: Findings,
): boolean {
  const { places, steps, givenUp } = findings;
  const parties = [party, ...others.filter(([first]) => !givenUp.has(first!.id))];
  const isKnown = parties.slice(1).every(([first]) => places.has(first!.id));
  const isThere = (node: NodeId): boolean => party.every(({ id }) => places.get(id) === node);
  if (isKnown && nodes.some(isThere)) return true;
  const here = [party[0]!.id, nodes] as const;
  // Mostly the others can keep the places that were found for them.
  const known = [...places].map(([id, node]) => [id, [node]] as const);
  const kept = isKnown ? placeTogether(context, parties, steps, new Map([...known, here])) : null;
  const found = kept !== null && kept.places !== null ? kept : placeTogether(context, parties, steps, new Map([here]));
  // Some wait whatever becomes of this one.
  for (const id of found.nowhere) givenUp.add(id);
  if (found.places === null) return false;
  findings.places = found.places;
  return true;
}
