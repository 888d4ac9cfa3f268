import { GateModel } from "../../../src/consensus/lease/rules/gate.ts";
import type { FilterPlan, LeaseOrder } from "../../../src/nlb/core/filter-contract.ts";
import type { HostLifecycle, NlbMap } from "../../../src/nlb/core/map.ts";
import type { SlewedClock } from "../lease/host.ts";

/** What outlives the agent: the rules that were loaded last, the lease, and the machine's clock. */
export class Kernel {
  readonly #clock: SlewedClock;
  readonly #gate = new GateModel(4);
  /** By rule and seed: a bit for each part that passes. */
  served: ReadonlyMap<string, bigint> = new Map();
  /** What the last taking added, and the members and the counter of its map. */
  taken: ReadonlyMap<string, bigint> = new Map();
  takenMembers: readonly HostLifecycle[] = [];
  takenCounter = 0;
  /** What every taking of this boot has added. */
  takings: { readonly counter: number; readonly parts: ReadonlyMap<string, bigint> }[] = [];
  /** Whose rules these are. */
  lifecycle: HostLifecycle | null = null;
  /** The members and the counter of the map whose evidence opened the lease. */
  gateMembers: readonly HostLifecycle[] = [];
  gateCounter = 0;
  /** The machine is down. */
  isOff = false;

  constructor(clock: SlewedClock) {
    this.#clock = clock;
  }

  /** @param map that the plan is for */
  load(plan: FilterPlan, lifecycle: HostLifecycle, map: NlbMap | null): void {
    const before = this.served;
    this.lifecycle = lifecycle;
    this.served = new Map(plan.isMember ? partsOf(plan) : []);
    if (plan.phase !== "take") return;
    this.taken = new Map([...this.served].map(([rule, parts]) => [rule, parts & ~(before.get(rule) ?? 0n)]));
    this.takenMembers = map?.members ?? [];
    this.takenCounter = map?.id.counter ?? 0;
    this.takings.push({ counter: this.takenCounter, parts: this.taken });
  }

  lease(order: LeaseOrder, members: readonly HostLifecycle[], counter: number): void {
    if (order.do === "arm") this.#gate.arm(order.slot, order.lengthMs, this.#clock.exactMs);
    if (order.do === "close") this.#gate.close();
    if (order.do !== "point") return;
    this.#gate.point(order.slot);
    this.gateMembers = members;
    this.gateCounter = counter;
  }

  get isOpen(): boolean {
    return !this.isOff && this.#gate.isOpen(this.#clock.exactMs);
  }

  reboot(): void {
    this.#gate.close();
    this.taken = new Map();
    this.takings = [];
    this.served = new Map();
    this.lifecycle = null;
  }

  /** Parts that pass now. */
  *serving(): Generator<readonly [string, bigint]> {
    if (!this.isOpen) return;
    for (const [rule, parts] of this.served) if (parts !== 0n) yield [rule, parts];
  }
}

function* partsOf(plan: FilterPlan): Generator<[string, bigint]> {
  for (const { key, action } of plan.rules) {
    if (action.kind === "share")
      yield [`${key} ${action.seed}`, action.owned.reduce((bits, bucket) => bits | (1n << BigInt(bucket)), 0n)];
    if (action.kind === "whole") yield [`${key} whole`, action.accepts ? 1n : 0n];
  }
  yield ["default", plan.isDefaultHost ? 1n : 0n];
}
