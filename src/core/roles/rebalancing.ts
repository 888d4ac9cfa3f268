import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import type { StepContext } from "../context/context.ts";
import { obstacleOf } from "../placement/eligibility.ts";
import { whyLocked } from "../placement/locks.ts";
import { partyWith } from "../placement/obstacles.ts";
import { membersOf, prefers } from "../placement/preferences.ts";
import { measuredScale, statedScale } from "../placement/scales.ts";
import type { Scale } from "../placement/scales.ts";
import { unitOf } from "../placement/units.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { BALANCING_MOVES_MAX } from "../state/limits.ts";
import { mustStay } from "../state/locks.ts";
import { clusterHold } from "../state/on-hold.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf } from "../state/vms.ts";
import { whyNotMigrated } from "./migration-obstacles.ts";
import { move } from "./moving.ts";

/**
 * Evening out the load of nodes (Windows: AutoBalancerMode and AutoBalancerLevel). Virtual machines are balanced
 * by measured load. A move interrupts any other role, so that is moved only with AutoBalance, by its stated weight.
 */

/** Load of a node above which the balancer acts by itself, by AutoBalancerLevel, as a part of its capacity. */
const LIMITS: Readonly<Record<number, number>> = { 1: 0.8, 2: 0.7, 3: 0.6 };
const AGAIN_MS = 30 * 60_000;
/** A node that has come up gets roles when it has been steady for so long. */
const STEADY_MS = 10 * 60_000;
/** As a fraction of capacity: a move that improves the balance by no more than this is skipped. */
const MARGIN = 0.05;
/** Only the least loaded nodes are considered; the others are no better. */
const TARGETS_MAX = 4;

interface Shift {
  readonly unit: readonly GroupRecord[];
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Moves roles from nodes with much to nodes with little load, each at most once.
 *
 * @param limit nodes below that part of their capacity are left alone; null = all are evened out
 * @param chosen the roles that may be moved; null = those with AutoBalance
 * @returns how many roles set out
 */
export function balance(
  context: StepContext,
  options: { readonly limit: number | null; readonly chosen: ReadonlySet<GroupId> | null },
): number {
  const { state } = context;
  const isChosen = (group: GroupRecord): boolean => options.chosen?.has(group.id) ?? mayBalance(state, group);
  const hasVm = ({ id }: GroupRecord): boolean => vmOf(state, id) !== undefined;
  const measured = state.tables.loads.size === 0 ? null : measuredScale(context);
  const plans = [new Plan(context, statedScale(context), (group) => isChosen(group) && !hasVm(group))];
  if (measured !== null) plans.push(new Plan(context, measured, (group) => isChosen(group) && hasVm(group)));
  let count = 0;
  for (const plan of plans)
    for (; count < BALANCING_MOVES_MAX; count++) {
      const shift = plan.next(options.limit);
      if (shift === null) break;
      const why = `${context.nodeName(shift.from)} has more load than ${context.nodeName(shift.to)}`;
      move(context, shift.unit[0]!, { to: shift.to, kind: "move", why, mayStay: true });
    }
  return count;
}

class Plan {
  readonly #context: StepContext;
  readonly #scale: Scale;
  readonly #isChosen: (group: GroupRecord) => boolean;
  readonly #moved = new Set<GroupId>();

  constructor(context: StepContext, scale: Scale, isChosen: (group: GroupRecord) => boolean) {
    this.#context = context;
    this.#scale = scale;
    this.#isChosen = isChosen;
  }

  next(limit: number | null): Shift | null {
    const scale = this.#scale;
    const nodes = this.#context.state
      .nodeIds()
      .filter((node) => this.#context.node(node).state === "Up")
      .sort((left, right) => scale.share(right) - scale.share(left) || left - right);
    for (const from of nodes) {
      if (limit !== null && scale.isRelative && scale.share(from) <= limit) return null;
      const found = this.#best(from, nodes.slice(-TARGETS_MAX).reverse());
      if (found === null) continue;
      scale.shift(found.unit, from, found.to);
      for (const { id } of found.unit) this.#moved.add(id);
      return found;
    }
    return null;
  }

  /** Choose the move that leaves the two nodes most even. */
  #best(from: NodeId, targets: readonly NodeId[]): Shift | null {
    const context = this.#context;
    const scale = this.#scale;
    let best: (Shift & { readonly highest: number }) | null = null;
    for (const group of context.groupsByName(context.state.groupIdsOwnedBy(from))) {
      if (!this.#mayMove(group)) continue;
      const unit = unitOf(context, group);
      for (const to of targets) {
        const highest = Math.max(scale.share(from, unit, -1), scale.share(to, unit));
        if (highest + (scale.isRelative ? MARGIN : 0) >= scale.share(from)) continue;
        if (best !== null && highest >= best.highest) continue;
        if (this.#suits(unit, from, to)) best = { unit, from, to, highest };
      }
    }
    return best;
  }

  /** Load is the last criterion of placement, so it overrides no preference and no soft rule. */
  #suits(unit: readonly GroupRecord[], from: NodeId, to: NodeId): boolean {
    const context = this.#context;
    const party = partyWith(context, unit);
    if (obstacleOf(context, unit[0]!, to, party) !== null) return false;
    return !prefers(
      context,
      membersOf(context, party, () => true),
      from,
      to,
    );
  }

  #mayMove(group: GroupRecord): boolean {
    const { owner } = this.#context.group(group.id);
    return unitOf(this.#context, group).every((one) => {
      const row = this.#context.group(one.id);
      return (
        this.#isChosen(one) &&
        !this.#moved.has(one.id) &&
        row.owner === owner &&
        row.movingTo === null &&
        row.announced === "Online" &&
        !mustStay(this.#context.state, one) &&
        whyLocked(this.#context, one) === null
      );
    });
  }
}

/** A machine that migrates live needs no permission. PlacementOptions=1 excludes it, as on Windows. */
export function mayBalance(state: ClusterState, group: GroupRecord): boolean {
  if (numberPropertyOf(groupProperties, group.properties, "AutoBalance") === 1) return true;
  const vm = state.tables.loads.size === 0 ? undefined : vmOf(state, group.id);
  const owner = state.tables.groupRuntime.get(group.id)?.owner ?? null;
  if (vm === undefined || numberPropertyOf(groupProperties, group.properties, "PlacementOptions") === 1) return false;
  return whyNotMigrated(state, vm, "live", owner ?? state.nodeIds()[0]!) === null;
}

/** A node has come up: what it can take comes when it has been steady for a while. */
export function rebalanceAfterArrival(context: StepContext): void {
  if (clusterNumber(context.state, "AutoBalancerMode") > 0) expectBalancing(context, STEADY_MS, false);
}

/** There may be something to even out from now on. */
export function rebalanceRegularly(context: StepContext): void {
  if (clusterNumber(context.state, "AutoBalancerMode") === 2 && !context.state.tables.balancing.has(ONLY))
    expectBalancing(context, AGAIN_MS, true);
}

function expectBalancing(context: StepContext, waitMs: number, isRegular: boolean): void {
  const { groups, balancing } = context.state.tables;
  if (groups.keys().some((id) => mayBalance(context.state, groups.get(id)!)))
    balancing.put(ONLY, { atMs: context.now + waitMs, isRegular });
}

export function rebalancingDue(context: StepContext): void {
  context.state.tables.balancing.remove(ONLY);
  if (clusterHold(context.state) !== null) return;
  if (clusterNumber(context.state, "AutoBalancerMode") === 0) return;
  balance(context, { limit: LIMITS[clusterNumber(context.state, "AutoBalancerLevel")] ?? null, chosen: null });
  rebalanceRegularly(context);
}
