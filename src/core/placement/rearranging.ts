import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { hasRunning } from "../state/group-state.ts";
import { PLACEMENT_STEPS_MAX, REARRANGED_MAX } from "../state/limits.ts";
import { compareStart, priorityOf } from "../state/start-priority.ts";
import type { Steps } from "./assignment.ts";
import { rolesThatNeed } from "./following.ts";
import { unitsWithoutNode } from "./lookahead.ts";
import { placeTogether } from "./together.ts";
import type { Party } from "./together.ts";
import { unitOf } from "./units.ts";

export interface Rearrangement {
  /** Where the role gets its place. */
  readonly node: NodeId;
  /** The groups that must leave their nodes. */
  readonly others: readonly GroupRecord[];
}

/**
 * A role for which there is no place, although there would be one if others that run went elsewhere: which ones, as few
 * as possible. Only if an administrator allows it, because that interrupts them, and never more important ones.
 *
 * @param mayGo whether a role can leave its node now
 */
export function rearrange(
  context: StepContext,
  group: GroupRecord,
  mayGo: (other: GroupRecord) => boolean,
): Rearrangement | null {
  if (clusterNumber(context.state, "PlacementMayMove") !== 1) return null;
  const unit = unitOf(context, group);
  const isMovable = (other: GroupRecord): boolean =>
    rolesThatNeed(context.state, other).length === 0 &&
    (!hasRunning(context.state, other.id) || (priorityOf(other) <= priorityOf(group) && mayGo(other)));
  if (!unit.every((one) => one.id === group.id || isMovable(one))) return null;
  const steps = { left: PLACEMENT_STEPS_MAX };
  const others = movableUnits(context, unit, isMovable);
  const waiting = unitsWithoutNode(context, unit);
  // Best of all are places for all that wait, so that none is moved twice.
  const places =
    search(context, [unit, ...waiting], others, steps) ??
    (waiting.length === 0 ? null : search(context, [unit], others, steps));
  const node = places?.get(group.id);
  if (places === null || node === undefined) return null;
  const moved = [...places].filter(([id, to]) => id !== group.id && isElsewhere(context, id, to));
  return moved.length === 0 ? null : { node, others: moved.map(([id]) => context.state.tables.groups.get(id)!) };
}

/** The first of the wanted parties may have roles that run: where it joins some of them, these stay. */
function search(
  context: StepContext,
  wanted: readonly Party[],
  others: readonly Party[],
  steps: Steps,
): ReadonlyMap<GroupId, NodeId> | null {
  const [unit = []] = wanted;
  const running = unit.filter(({ id }) => hasRunning(context.state, id)).map(({ id }) => context.group(id).owner!);
  const preferences = [
    ...[...Map.groupBy(running, (node) => node)].map(([node, there]) => ({
      moved: running.length - there.length,
      only: new Map([[unit[0]!.id, node]]),
    })),
    { moved: running.length, only: new Map<GroupId, NodeId>() },
  ];
  for (let roles = 0; roles <= REARRANGED_MAX; roles++)
    for (const { moved, only } of preferences)
      for (const chosen of roles < moved ? [] : combinations(others, roles - moved)) {
        if (steps.left <= 0) return null;
        const { places, nowhere } = placeTogether(context, [...wanted, ...chosen], steps, undefined, only);
        if (places !== null && nowhere.length === 0) return places;
      }
  return null;
}

function isElsewhere(context: StepContext, id: GroupId, node: NodeId): boolean {
  return context.group(id).owner !== node && hasRunning(context.state, id);
}

/** The least important first: of equal numbers these are interrupted. */
function movableUnits(context: StepContext, own: Party, isMovable: (other: GroupRecord) => boolean): readonly Party[] {
  const seen = new Set(own.map(({ id }) => id));
  const found: Party[] = [];
  for (const node of context.state.nodeIds())
    for (const group of context.groupsByName(context.state.groupIdsOwnedBy(node))) {
      if (seen.has(group.id)) continue;
      const unit = unitOf(context, group);
      for (const { id } of unit) seen.add(id);
      if (unit.every(isMovable)) found.push(unit);
    }
  return found.sort((left, right) => compareStart(right[0]!, left[0]!));
}

/** Combinations of units with this many roles in total. */
function* combinations(units: readonly Party[], roles: number, from = 0): Generator<readonly Party[]> {
  if (roles === 0) yield [];
  else
    for (let position = from; position < units.length; position++) {
      const unit = units[position]!;
      if (unit.length > roles) continue;
      for (const rest of combinations(units, roles - unit.length, position + 1)) yield [unit, ...rest];
    }
}
