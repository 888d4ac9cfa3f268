import { MusterError } from "../../model/errors.ts";
import { heldTables } from "../../platform/network/held-tables.ts";
import { closeSlots, SlotBatches } from "../../platform/network/lease-slots.ts";
import { NftablesSocket } from "../../platform/network/nftables-batch.ts";
import type { Nftables } from "../../platform/network/nftables.ts";
import type { FilterLeftover, FilterPlan, LeaseOrder } from "../core/filter-contract.ts";
import type { AffinityEntry, KernelFilter, TakenCounts } from "./contract.ts";
import type { Delivery } from "./delivery.ts";
import { parseAffinity, parseCounters, parseIncarnation } from "./listing.ts";
import type { Ruleset } from "./ruleset.ts";
import {
  LEASE_FAMILY,
  filterTable,
  guardText,
  installText,
  incarnationText,
  removeText,
  rulesetOf,
} from "./ruleset.ts";

const NOTHING: Ruleset = { chains: new Map(), kept: new Map() };
/** Elements in one statement: a longer one is slow to read for the library. */
const ELEMENTS_AT_ONCE = 2_000;
const VERSIONS = [4, 6] as const;
/** One in each table. */
const HOOKED_CHAINS = [
  ["inet", "prerouting"],
  ["arp", "output"],
  ["netdev", "ingress"],
] as const;
const FAMILIES = HOOKED_CHAINS.map(([family]) => family);

/** The filter in nftables. A change writes the chains that differ, and nothing else. */
export class NftFilter implements KernelFilter {
  readonly name = "nftables";
  readonly #nftables: Nftables;
  readonly #table: string;
  readonly #delivery: Delivery;
  readonly #incarnation: number;
  readonly #slots: SlotBatches;
  /** Numbers of rules, for the names of their chains. */
  readonly #numbers = new Map<string, number>();
  #openSocket: NftablesSocket | null = null;
  #loaded: Ruleset = NOTHING;
  #guarded: string | null = null;
  #masks = false;
  #decides = true;
  #plan: FilterPlan | null = null;

  /** @param incarnation of this life: a later one finds it beside the rules */
  constructor(nftables: Nftables, delivery: Delivery, incarnation: number) {
    this.#nftables = nftables;
    this.#delivery = delivery;
    this.#table = filterTable(delivery.adapter);
    this.#incarnation = incarnation;
    this.#slots = new SlotBatches([LEASE_FAMILY], this.#table);
  }

  leftover(): FilterLeftover {
    return {
      incarnation: this.#isThere() ? parseIncarnation(this.#nftables.run(`list set inet ${this.#table} life`)) : null,
    };
  }

  apply(plan: FilterPlan): void {
    this.#load(plan, this.#plan === null || (plan.operationMode === "windowsUnicast") !== this.#masks);
  }

  /**
   * Another program may have deleted the tables (`nft flush ruleset`). Then they are loaded again, from the last plan,
   * and closed: a slot that was not armed since opens nothing.
   *
   * @returns whether they were gone
   */
  repair(): boolean {
    if (this.#plan === null || !this.#isGone()) return false;
    this.#load(this.#plan, true);
    return true;
  }

  #load(plan: FilterPlan, isFresh: boolean): void {
    const masks = plan.operationMode === "windowsUnicast";
    const ruleset = rulesetOf(plan, this.#delivery, (key) => this.#numberOf(key), this.#decides);
    const change = this.#change(isFresh ? NOTHING : this.#loaded, ruleset);
    // An empty change makes no kernel call, so it would not reveal missing tables.
    if (change.length === 0 && this.#isGone())
      throw new MusterError("MUSTER_PACKET_FILTER", { problem: `the tables ${this.#table} are gone` });
    this.#nftables.run(
      isFresh
        ? [
            installText(this.#table, this.#delivery.adapter, masks),
            incarnationText(this.#table, this.#incarnation),
            ...change,
          ].join("\n")
        : change.join("\n"),
    );
    this.#loaded = ruleset;
    this.#masks = masks;
    this.#plan = plan;
    this.#forgetNumbers(plan);
    this.#guard(plan);
  }

  /** Only the copy stays: the original would outlast this process, and close what the next release's filter lets in. */
  #guard(plan: FilterPlan): void {
    const text = guardText(this.#guardTable, plan, this.#delivery);
    if (text === this.#guarded) return;
    this.#nftables.run(text);
    const isHeld = heldTables().hold(this.#guardTable, ...FAMILIES);
    this.#nftables.run(removeText(this.#guardTable));
    // A flush may have come in between. Then the repair tries again.
    this.#guarded = isHeld || !this.#isGone() ? text : null;
  }

  get #guardTable(): string {
    return `${this.#table}_guard`;
  }

  /**
   * false = a program of XDP decides what comes by the adapter, and the tables only see to it that frames get to this
   * host. They continue following plans and lease, so that one transaction makes them decide again; and as they name
   * connections, these are tracked.
   */
  decide(decides: boolean): void {
    const before = this.#decides;
    this.#decides = decides;
    try {
      if (this.#plan !== null && decides !== before) this.apply(this.#plan);
    } catch (error) {
      this.#decides = before;
      throw error;
    }
  }

  lease(order: LeaseOrder): void {
    // A new life closes what a former one left, if there is anything.
    if (this.#plan === null && order.do === "close" && !this.#isThere()) return;
    if (order.do === "arm") this.#socket.run(this.#slots.arm(order.slot, order.lengthMs));
    else if (order.do === "point") this.#socket.run(this.#slots.point(order.slot));
    else this.#nftables.run(closeSlots([LEASE_FAMILY], this.#table));
  }

  taken(): TakenCounts {
    const counts = parseCounters(this.#nftables.run(`list counters table inet ${this.#table}`));
    const byRule: Record<string, number> = { default: counts.get("taken_default") ?? 0 };
    for (const { key } of this.#plan?.rules ?? []) byRule[key] = counts.get(`taken_${this.#numbers.get(key)!}`) ?? 0;
    return byRule;
  }

  staying(rule: string): readonly AffinityEntry[] {
    const number = this.#numbers.get(rule);
    if (number === undefined) return [];
    return VERSIONS.flatMap((version) =>
      this.#loaded.kept.has(`inet set stay_${number}_${version}`)
        ? parseAffinity(this.#nftables.run(`list set inet ${this.#table} stay_${number}_${version}`))
        : [],
    );
  }

  setAway(rule: string, entries: readonly AffinityEntry[]): void {
    const number = this.#affinityNumber(rule);
    if (number === null) return;
    this.#nftables.run(
      VERSIONS.flatMap((version) => [
        `flush set inet ${this.#table} away_${number}_${version}`,
        ...this.#elements(`away_${number}_${version}`, entries, version),
      ]).join("\n"),
    );
  }

  addStaying(rule: string, entries: readonly AffinityEntry[]): void {
    const number = this.#affinityNumber(rule);
    if (number === null) return;
    const lines = VERSIONS.flatMap((version) => this.#elements(`stay_${number}_${version}`, entries, version));
    if (lines.length > 0) this.#nftables.run(lines.join("\n"));
  }

  /** Replaces the clients who stay with this host. */
  setStaying(rule: string, entries: readonly AffinityEntry[]): void {
    const number = this.#affinityNumber(rule);
    this.#nftables.run(
      VERSIONS.flatMap((version) => [
        `flush set inet ${this.#table} stay_${number}_${version}`,
        ...this.#elements(`stay_${number}_${version}`, entries, version),
      ]).join("\n"),
    );
  }

  remove(): void {
    this.#openSocket?.close();
    this.#openSocket = null;
    heldTables().release(this.#guardTable, ...FAMILIES);
    this.#guarded = null;
    this.#nftables.run([this.#table, this.#guardTable].map(removeText).join("\n"));
    this.#loaded = NOTHING;
    this.#decides = true;
    this.#plan = null;
  }

  #isThere(): boolean {
    return this.#nftables.run("list tables").split("\n").includes(`table inet ${this.#table}`);
  }

  #isGone(): boolean {
    return HOOKED_CHAINS.some(([family, chain]) => this.#socket.lacksChain(family, this.#table, chain));
  }

  /** For what is done every second: the library would read all tables each time. */
  get #socket(): NftablesSocket {
    return (this.#openSocket ??= new NftablesSocket());
  }

  #elements(set: string, entries: readonly AffinityEntry[], version: 4 | 6): string[] {
    const ours = entries.filter(({ client }) => client.includes(":") === (version === 6));
    const lines: string[] = [];
    for (let at = 0; at < ours.length; at += ELEMENTS_AT_ONCE) {
      lines.push(
        `add element inet ${this.#table} ${set} { ${ours
          .slice(at, at + ELEMENTS_AT_ONCE)
          .map(({ client, leftMs }) => `${client} timeout ${Math.max(1, leftMs)}ms`)
          .join(", ")} }`,
      );
    }
    return lines;
  }

  /**
   * The number of a rule's affinity list; null = the kernel does not have the rule, or it has no extended affinity
   * there (yet).
   */
  #affinityNumber(rule: string): number | null {
    const number = this.#numbers.get(rule);
    return number === undefined || !this.#loaded.kept.has(`inet set stay_${number}_4`) ? null : number;
  }

  #numberOf(key: string): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    const used = new Set(this.#numbers.values());
    let number = 0;
    while (used.has(number)) number++;
    this.#numbers.set(key, number);
    return number;
  }

  #forgetNumbers({ rules }: FilterPlan): void {
    for (const key of this.#numbers.keys()) if (!rules.some((rule) => rule.key === key)) this.#numbers.delete(key);
  }

  /** Adds new objects, then updates changed chains, then deletes unreferenced objects. */
  #change(before: Ruleset, after: Ruleset): string[] {
    const lines: string[] = [];
    for (const [name, body] of after.kept) {
      const [family, kind, own] = name.split(" ");
      if (!before.kept.has(name))
        lines.push(`add ${kind} ${family} ${this.#table} ${own}${body.length === 0 ? "" : ` { ${body.join("; ")}; }`}`);
    }
    for (const name of after.chains.keys()) if (!before.chains.has(name)) lines.push(`add chain ${this.#place(name)}`);
    for (const [name, rules] of after.chains) {
      const known = before.chains.get(name);
      if (
        known !== undefined &&
        known.length === rules.length &&
        known.every((rule, position) => rule === rules[position])
      )
        continue;
      if (known !== undefined) lines.push(`flush chain ${this.#place(name)}`);
      lines.push(...rules.map((rule) => `add rule ${this.#place(name)} ${rule}`));
    }
    const gone = [...before.chains.keys()].filter((name) => !after.chains.has(name));
    // The chains may refer to each other, so flush all before deleting any.
    lines.push(
      ...gone.map((name) => `flush chain ${this.#place(name)}`),
      ...gone.map((name) => `delete chain ${this.#place(name)}`),
    );
    for (const name of before.kept.keys()) {
      const [family, kind, own] = name.split(" ");
      if (!after.kept.has(name)) lines.push(`delete ${kind} ${family} ${this.#table} ${own}`);
    }
    return lines;
  }

  #place(name: string): string {
    const [family, own] = name.split(" ");
    return `${family} ${this.#table} ${own}`;
  }
}
