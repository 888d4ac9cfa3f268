import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { COMPANION_STEPS_MAX } from "../state/limits.ts";
import { compareStart, priorityOf } from "../state/start-priority.ts";
import { anchor, hasPeers, peersOf } from "./affinity.ts";
import { faultDomainOf } from "./fault-domains.ts";
import { whyLocked } from "./locks.ts";
import { partyWith } from "./obstacles.ts";
import type { Companions, PartyRules } from "./obstacles.ts";
import { placeTogether } from "./together.ts";
import type { Party } from "./together.ts";
import { partyOf } from "./units.ts";

/**
 * The roles that would leave the fault domain with the party; null = none has to, or one of them may not: it is locked,
 * on its way, or more important than all of the party.
 */
export function companionsOf(context: StepContext, party: Party): Companions | null {
  if (!party.some((group) => hasPeers(context.state, group))) return null;
  const units = unitsTiedTo(context, party);
  if (units.length === 0) return null;
  const highest = Math.max(...party.map(priorityOf));
  const mayGo = (one: GroupRecord): boolean =>
    context.group(one.id).movingTo === null && priorityOf(one) <= highest && whyLocked(context, one) === null;
  const nodes = units.flat().map(({ id }) => anchor(context, id));
  const homes = new Set(nodes.filter((node) => node !== null).map((node) => faultDomainOf(context, node)));
  return homes.size === 1 && units.flat().every(mayGo) ? { home: [...homes][0]!, units } : null;
}

/**
 * Roles that have a node, each with its companions, and that hard rules tie to the fault domain of the party, directly
 * or through each other.
 */
function unitsTiedTo(context: StepContext, party: Party): readonly Party[] {
  const seen = new Set<GroupId>(party.map(({ id }) => id));
  const found: Party[] = [];
  const visit = (one: Party): void => {
    for (const { group: id, hard, type } of one.flatMap((group) => peersOf(context.state, group))) {
      const other = context.state.tables.groups.get(id);
      if (!hard || type !== "SameFaultDomain" || seen.has(id) || other === undefined) continue;
      if (anchor(context, id) === null) continue;
      const unit = partyOf(context, other).filter((member) => !seen.has(member.id));
      for (const member of unit) seen.add(member.id);
      found.push(unit);
    }
  };
  visit(party);
  // The loop also visits the items that it adds.
  for (const unit of found) visit(unit);
  return found.sort((left, right) => compareStart(left[0]!, right[0]!));
}

/** Whether the party can have the node when its company leaves the fault domain with it, and has places there, too. */
export function canLeaveWith(context: StepContext, party: Party, companions: Companions, node: NodeId): boolean {
  if (companions.home === faultDomainOf(context, node)) return false;
  return placesWith(context, [party, ...companions.units], new Map([[party[0]!.id, node]]));
}

/** A node in another fault domain to which a role could go, so that the one that waits has a place there, too. */
export function makesPlace(context: StepContext, holder: GroupRecord, waiting: Party): NodeId | null {
  const unit = partyOf(context, holder);
  const from = context.group(holder.id).owner;
  const home = from === null ? null : faultDomainOf(context, from);
  const others = companionsOf(context, unit)?.units ?? [];
  const nodes = context.state.nodeIds().filter((node) => faultDomainOf(context, node) !== home);
  return nodes.find((node) => placesWith(context, [unit, waiting, ...others], new Map([[unit[0]!.id, node]]))) ?? null;
}

/**
 * Where the others go when the party leaves their fault domain for the node: the best place for each that leaves places
 * to the rest. Empty = they stay.
 *
 * @param inOrder the nodes, the best for a unit first
 */
export function placesOfCompanions(
  context: StepContext,
  { groups: party, companions = null }: PartyRules,
  to: NodeId,
  inOrder: (unit: PartyRules) => readonly NodeId[],
): ReadonlyMap<GroupId, NodeId> {
  const places = new Map<GroupId, NodeId>();
  if (companions === null || companions.home === faultDomainOf(context, to)) return places;
  const parties = [party, ...companions.units];
  const fixed = new Map([[party[0]!.id, to]]);
  for (const unit of companions.units) {
    const node = inOrder(partyWith(context, unit, idsOf(parties))).find((one) =>
      placesWith(context, parties, new Map([...fixed, [unit[0]!.id, one]])),
    );
    if (node === undefined) continue;
    fixed.set(unit[0]!.id, node);
    for (const { id } of unit) places.set(id, node);
  }
  return places;
}

function placesWith(context: StepContext, parties: readonly Party[], requested: ReadonlyMap<GroupId, NodeId>): boolean {
  const { places, nowhere } = placeTogether(context, parties, { left: COMPANION_STEPS_MAX }, undefined, requested);
  return places !== null && nowhere.length === 0;
}

function idsOf(parties: readonly Party[]): ReadonlySet<GroupId> {
  return new Set(parties.flat().map(({ id }) => id));
}
