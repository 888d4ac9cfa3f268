import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { peersOf } from "./affinity.ts";
import { assignAll } from "./assignment.ts";
import type { Piece, Steps, Tie } from "./assignment.ts";
import { freeCapacitiesFor, weightOfAll } from "./capacity.ts";
import { faultDomainOf } from "./fault-domains.ts";
import { isOpenTo, partyWith } from "./obstacles.ts";

/** Roles that go to one node. */
export type Party = readonly GroupRecord[];

export interface Together {
  /** By role; null = there is no place for all, or none was found within the steps. */
  readonly places: ReadonlyMap<GroupId, NodeId> | null;
  /** Roles that no node can have, whatever becomes of the others: they were left out. */
  readonly nowhere: readonly GroupId[];
}

/**
 * Places for all of these at the same time, beside everything else that stays where it is.
 *
 * @param possible by the first role of a party: the nodes that are known to be possible, and no others
 * @param only the same for places that are still to be checked
 */
export function placeTogether(
  context: StepContext,
  parties: readonly Party[],
  steps: Steps,
  possible: ReadonlyMap<GroupId, readonly NodeId[]> = new Map(),
  only: ReadonlyMap<GroupId, NodeId> = new Map(),
): Together {
  const free = new Set(parties.flat().map(({ id }) => id));
  const pieces: Piece[] = [];
  const placed: Party[] = [];
  const nowhere: GroupId[] = [];
  for (const party of parties) {
    const wanted = only.get(party[0]!.id);
    const open = possible.get(party[0]!.id) ?? nodesFor(context, party, free);
    const nodes = wanted === undefined ? open : open.filter((node) => node === wanted);
    steps.left -= nodes.length;
    if (nodes.length === 0) nowhere.push(...party.map(({ id }) => id));
    else {
      pieces.push({ nodes, weight: weightOfAll(party) });
      placed.push(party);
    }
  }
  const found = assignAll(
    {
      pieces,
      ties: tiesBetween(context, placed),
      capacityLeft: freeCapacitiesFor(context, parties.flat()),
      domainOf: (node) => faultDomainOf(context, node),
    },
    steps,
  );
  const places =
    found && new Map(placed.flatMap((party, position) => party.map(({ id }) => [id, found[position]!] as const)));
  return { places, nowhere };
}

/** The nodes whose only obstacles are capacity and the roles being placed now. */
function nodesFor(context: StepContext, party: Party, free: ReadonlySet<GroupId>): readonly NodeId[] {
  const view = partyWith(context, party, free);
  return context.state.nodeIds().filter((node) => isOpenTo(context, view, node));
}

function tiesBetween(context: StepContext, parties: readonly Party[]): readonly Tie[] {
  const positions = new Map(parties.flatMap((party, position) => party.map(({ id }) => [id, position] as const)));
  const ties: Tie[] = [];
  for (const [position, party] of parties.entries())
    for (const group of party)
      for (const { group: id, type, hard } of peersOf(context.state, group)) {
        const other = positions.get(id);
        if (hard && other !== undefined && other > position) ties.push({ between: [position, other], type });
      }
  return ties;
}
