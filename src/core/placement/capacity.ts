import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { ownPropertyOf } from "../../model/properties.ts";
import { groupProperties } from "../../model/properties/group.ts";
import { nodeProperties } from "../../model/properties/node.ts";
import { UNSET } from "../../model/states.ts";
import type { StepContext } from "../context/context.ts";
import { quoted } from "../context/text.ts";
import { isRunning } from "../state/group-state.ts";
import { LIMITED } from "../state/placement-indices.ts";
import type { ClusterState } from "../state/state.ts";
import { wantsAnything } from "../state/wanted.ts";

/**
 * How much each node serves. Until resources measure what they need, an administrator states it: the GroupWeight of a
 * role (1 by default, so that weights count roles) and the NodeCapacity of a node.
 */

export function weightOf(group: GroupRecord | undefined): number {
  return Number(ownPropertyOf(groupProperties, group?.properties ?? {}, "GroupWeight") ?? 1);
}

/** The capacity of the node; null = it has capacity for everything. */
function capacityOf(state: ClusterState, node: NodeId): number | null {
  const capacity = Number(
    ownPropertyOf(nodeProperties, state.tables.nodes.get(String(node))?.properties ?? {}, "NodeCapacity") ?? UNSET,
  );
  return capacity === UNSET ? null : capacity;
}

/** The capacities of all nodes; null = one of them has no limit. */
export function capacitiesOf(state: ClusterState): ReadonlyMap<NodeId, number> | null {
  if (!capacityMatters(state)) return null;
  const capacities = new Map<NodeId, number>();
  for (const node of state.nodeIds()) {
    const capacity = capacityOf(state, node);
    if (capacity === null) return null;
    capacities.set(node, capacity);
  }
  return capacities;
}

/** Whether any node has a limit: without one nothing of this costs anything. */
export function capacityMatters(state: ClusterState): boolean {
  return state.placement.limited.count(LIMITED) > 0;
}

/** The load of a node: roles that are set to online or still run, and are not preempted. */
function loadOf(context: StepContext, node: NodeId): number {
  return context.load(node, (id: GroupId) =>
    takesCapacity(context, id) ? weightOf(context.state.tables.groups.get(id)) : 0,
  );
}

export function loadsOf(context: StepContext): Map<NodeId, number> {
  return new Map(context.state.nodeIds().map((node) => [node, loadOf(context, node)]));
}

export function takesCapacity(context: StepContext, id: GroupId): boolean {
  if (context.state.tables.preempted.has(id)) return false;
  return (
    wantsAnything(context.state, id) ||
    context.state.someResourceOf(id, (resource) => isRunning(context.resource(resource)))
  );
}

/** The group's own load, and where it counts. */
export function ownLoad(
  context: StepContext,
  group: GroupRecord,
): { readonly weight: number; readonly nodes: readonly (NodeId | null)[] } {
  const { owner, movingTo } = context.group(group.id);
  return takesCapacity(context, group.id)
    ? { weight: weightOf(group), nodes: [owner, movingTo] }
    : { weight: 0, nodes: [] };
}

/** The node's load without these roles. */
function loadWithout(context: StepContext, party: readonly GroupRecord[], node: NodeId): number {
  return party.reduce(
    (load, group) => {
      const own = ownLoad(context, group);
      return own.nodes.includes(node) ? load - own.weight : load;
    },
    loadOf(context, node),
  );
}

/** The node's free capacity for these roles; null = no limit. */
function freeCapacityOn(context: StepContext, node: NodeId, party: readonly GroupRecord[]): number | null {
  const capacity = capacityOf(context.state, node);
  return capacity === null ? null : capacity - loadWithout(context, party, node);
}

/** The free capacity for these roles on each node that has a limit. */
export function freeCapacitiesFor(context: StepContext, party: readonly GroupRecord[]): Map<NodeId, number> {
  const capacities = new Map<NodeId, number>();
  for (const node of context.state.nodeIds()) {
    const capacity = capacityOf(context.state, node);
    if (capacity !== null) capacities.set(node, capacity - loadOf(context, node));
  }
  for (const group of party) {
    const { weight, nodes } = ownLoad(context, group);
    for (const node of new Set(nodes)) {
      const capacityLeft = node === null ? undefined : capacities.get(node);
      if (capacityLeft !== undefined) capacities.set(node!, capacityLeft + weight);
    }
  }
  return capacities;
}

export function weightOfAll(party: readonly GroupRecord[]): number {
  return party.reduce((sum, group) => sum + weightOf(group), 0);
}

/** How much would have to go for the roles to fit together; 0 or less = they fit. */
export function lackingCapacity(context: StepContext, party: readonly GroupRecord[], node: NodeId): number {
  const capacityLeft = capacityMatters(context.state) ? freeCapacityOn(context, node, party) : null;
  // A primary weighs nothing, and so fits on a node that is over its capacity.
  return capacityLeft === null || weightOfAll(party) === 0 ? 0 : weightOfAll(party) - capacityLeft;
}

/** The end of a sentence "node X …"; null = the roles fit together. */
export function capacityProblem(context: StepContext, party: readonly GroupRecord[], node: NodeId): string | null {
  if (lackingCapacity(context, party, node) <= 0) return null;
  const used = `${loadWithout(context, party, node)} of ${capacityOf(context.state, node)}`;
  const [whom, needs] = party.length === 1 ? ["it", "it needs"] : [quoted(party.map(({ name }) => name)), "they need"];
  return `does not have capacity for ${whom} (${needs} ${weightOfAll(party)}, and ${used} are in use)`;
}
