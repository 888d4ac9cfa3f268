import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import type { StepContext } from "../context/context.ts";
import { capacitiesOf, loadsOf, weightOfAll } from "../placement/capacity.ts";
import { obstacleOf } from "../placement/eligibility.ts";
import { whyLocked } from "../placement/locks.ts";
import { partyWith } from "../placement/obstacles.ts";
import { unitOf } from "../placement/units.ts";
import { membersOf, prefers } from "../placement/wishes.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { BALANCING_MOVES_MAX } from "../state/limits.ts";
import { clusterHold } from "../state/on-hold.ts";
import { ONLY } from "../state/state.ts";
import { move } from "./moving.ts";

/**
 * Evening out the load of nodes (Windows: AutoBalancerMode and AutoBalancerLevel). A move interrupts a role here, so
 * only roles are moved of which an administrator said that they may be (AutoBalance).
 */

/** Load of a node above which the balancer acts by itself, by AutoBalancerLevel, as a part of its capacity. */
const LIMITS: Readonly<Record<number, number>> = { 1: 0.8, 2: 0.7, 3: 0.6 };
const AGAIN_MS = 30 * 60_000;
/** A node that has come up gets roles when it has been steady for so long. */
const STEADY_MS = 10 * 60_000;
/** Of the capacity: what does not change more than that is left alone. */
const MARGIN = 0.05;
/** The least used nodes are looked at; the others are no better. */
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
  const plan = new Plan(context, options.chosen);
  let count = 0;
  for (; count < BALANCING_MOVES_MAX; count++) {
    const shift = plan.next(options.limit);
    if (shift === null) break;
    const [first] = shift.unit;
    const why = `${context.nodeName(shift.from)} has more load than ${context.nodeName(shift.to)}`;
    move(context, first!, { to: shift.to, kind: "move", why, mayStay: true });
  }
  return count;
}

class Plan {
  readonly #context: StepContext;
  readonly #chosen: ReadonlySet<GroupId> | null;
  /** As they will be: a role on its way counts on both nodes until it has arrived. */
  readonly #loads: Map<NodeId, number>;
  readonly #capacities: ReadonlyMap<NodeId, number> | null;
  readonly #moved = new Set<GroupId>();

  constructor(context: StepContext, chosen: ReadonlySet<GroupId> | null) {
    this.#context = context;
    this.#chosen = chosen;
    this.#loads = loadsOf(context);
    this.#capacities = capacitiesOf(context.state);
  }

  next(limit: number | null): Shift | null {
    const nodes = this.#context.state
      .nodeIds()
      .filter((node) => this.#context.node(node).state === "Up")
      .sort((left, right) => this.#share(right, 0) - this.#share(left, 0) || left - right);
    for (const from of nodes) {
      if (limit !== null && this.#capacities !== null && this.#share(from, 0) <= limit) return null;
      const found = this.#best(from, nodes.slice(-TARGETS_MAX).reverse());
      if (found === null) continue;
      const weight = weightOfAll(found.unit);
      this.#loads.set(from, (this.#loads.get(from) ?? 0) - weight);
      this.#loads.set(found.to, (this.#loads.get(found.to) ?? 0) + weight);
      for (const { id } of found.unit) this.#moved.add(id);
      return found;
    }
    return null;
  }

  /** What leaves the two nodes most alike. */
  #best(from: NodeId, targets: readonly NodeId[]): Shift | null {
    const context = this.#context;
    let best: (Shift & { readonly highest: number }) | null = null;
    for (const group of context.groupsByName(context.state.groupIdsOwnedBy(from))) {
      if (!this.#mayMove(group)) continue;
      const unit = unitOf(context, group);
      const weight = weightOfAll(unit);
      for (const to of targets) {
        const highest = Math.max(this.#share(from, -weight), this.#share(to, weight));
        if (highest + (this.#capacities === null ? 0 : MARGIN) >= this.#share(from, 0)) continue;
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

  #share(node: NodeId, more: number): number {
    const load = (this.#loads.get(node) ?? 0) + more;
    return this.#capacities === null ? load : load / Math.max(1, this.#capacities.get(node) ?? 1);
  }

  #mayMove(group: GroupRecord): boolean {
    const { owner } = this.#context.group(group.id);
    return unitOf(this.#context, group).every((one) => {
      const row = this.#context.group(one.id);
      return (
        (this.#chosen === null ? mayBalance(one) : this.#chosen.has(one.id)) &&
        !this.#moved.has(one.id) &&
        row.owner === owner &&
        row.movingTo === null &&
        row.announced === "Online" &&
        whyLocked(this.#context, one) === null
      );
    });
  }
}

export function mayBalance(group: GroupRecord): boolean {
  return numberPropertyOf(groupProperties, group.properties, "AutoBalance") === 1;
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
  if (groups.keys().some((id) => mayBalance(groups.get(id)!)))
    balancing.put(ONLY, { atMs: context.now + waitMs, isRegular });
}

export function rebalancingDue(context: StepContext): void {
  context.state.tables.balancing.remove(ONLY);
  if (clusterHold(context.state) !== null) return;
  if (clusterNumber(context.state, "AutoBalancerMode") === 0) return;
  balance(context, { limit: LIMITS[clusterNumber(context.state, "AutoBalancerLevel")] ?? null, chosen: null });
  rebalanceRegularly(context);
}
