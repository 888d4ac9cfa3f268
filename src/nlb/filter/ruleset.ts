import type { SlotFamily } from "../../platform/network/lease-slots.ts";
import { slotLines } from "../../platform/network/lease-slots.ts";
import { hook } from "../../platform/network/ruleset-text.ts";
import type { FilterPlan, FilterRule } from "../core/filter-contract.ts";
import type { Delivery } from "./delivery.ts";
import { arpLines, ingressLines, maskLines, outputLines } from "./delivery.ts";
import type { Dispatch } from "./dispatch.ts";
import { dispatchChains, familiesOf } from "./dispatch.ts";
import { earlyDropOf } from "./early-drop.ts";
import { affinitySets, mineLines, numberSet, ruleLines } from "./rule-lines.ts";

/**
 * What the kernel of one host has, as nftables: pure. Three tables of one name, for an adapter.
 *
 * - netdev, ingress: takes frames for the cluster's hardware address, and drops what is certainly another host's before
 *   connection tracking.
 * - inet, prerouting: decides. A pure SYN, UDP and the rest go by rule, behind the lease; other TCP passes if its
 *   connection is open here.
 * - inet and arp, output: announces the cluster's hardware address in ARP and neighbour discovery.
 *
 * What is not this host's is dropped without a word: its owner sees the same packet.
 */

export const LEASE_FAMILY: SlotFamily = { name: "inet", key: "meta nfproto", values: ["ipv4", "ipv6"] };
/** After connections were looked up (-200), before destinations are changed (-100). */
const DECIDE = -150;
/** Before anything else of the adapter. */
const FIRST = -300;
/** Where the source of ARP and neighbour messages is final. */
const LAST = 0;
/** A packet of a connection that is open here. */
const OPEN = "tcp flags & (syn | ack | rst | fin) != syn ct state established";
/** These concern a virtual address, and no rule decides them. */
const UNDECIDED = ["iif lo accept", "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-advert } accept"];
/**
 * Shows the guard that the filter has seen a packet. A mark would clash with those of firewalls and policy routing,
 * whereas the class of traffic control means nothing on the way in.
 */
const SEEN = "4d55:5354";

/** Chains and what must outlast a change, by `family name` and `family kind name`. */
export interface Ruleset {
  readonly chains: ReadonlyMap<string, readonly string[]>;
  /** Sets and counters: what a change must not empty. */
  readonly kept: ReadonlyMap<string, readonly string[]>;
}

/** The table of an adapter. Letters and digits stay; others become their code. */
export function filterTable(adapter: string): string {
  const name = [...adapter].map((character) =>
    /[A-Za-z0-9]/.test(character) ? character : `_${character.codePointAt(0)!.toString(16)}_`,
  );
  return `muster_nlb_${name.join("")}`;
}

/** Makes the tables again, without a word in them: only together with a first plan. No slot is open. */
export function installText(table: string, adapter: string, masks: boolean): string {
  return [
    removeText(table),
    `table inet ${table} {`,
    "set life {",
    "type ipv6_addr",
    "}",
    "chain rules {",
    "}",
    ...slotLines(LEASE_FAMILY, "goto rules"),
    ...hook("prerouting", DECIDE, []),
    ...hook("output", LAST, []),
    "}",
    `table arp ${table} {`,
    ...hook("output", LAST, []),
    "}",
    `table netdev ${table} {`,
    "chain ingress {",
    `type filter hook ingress device "${adapter}" priority ${FIRST}; policy accept;`,
    "}",
    ...(masks ? ["chain egress {", egressHook(adapter), "}"] : []),
    "}",
  ].join("\n");
}

export function removeText(table: string): string {
  return (["inet", "arp", "netdev"] as const)
    .flatMap((family) => [`add table ${family} ${table}`, `delete table ${family} ${table}`])
    .join("\n");
}

/** The life that loaded the rules, kept beside them. */
export function incarnationText(table: string, incarnation: number): string {
  const digits = incarnation.toString(16).padStart(16, "0");
  const groups = [0, 4, 8, 12].map((start) => digits.slice(start, start + 4)).join(":");
  return `flush set inet ${table} life\nadd element inet ${table} life { fd00:0:0:0:${groups} }`;
}

/**
 * The rules of the plan, chain by chain. Names of chains begin with their table's family.
 *
 * @param numberOf a number for each rule key, the same for as long as the rule is there
 * @param decides false = a program of XDP decides what comes by the adapter: these chains are asked for other adapters
 *   only
 */
export function rulesetOf(
  plan: FilterPlan,
  delivery: Delivery,
  numberOf: (key: string) => number,
  decides = true,
): Ruleset {
  const chains = new Map<string, readonly string[]>();
  const kept = new Map<string, readonly string[]>();
  for (const rule of plan.rules) addRule(chains, kept, rule, numberOf(rule.key));
  kept.set("inet counter taken_default", []);
  chains.set("inet mine_default", ["counter name taken_default accept"]);
  const fallback = plan.isDefaultHost ? "goto mine_default" : "counter drop";
  const by = (name: string, target: (number: number, rule: FilterRule) => string, otherwise: string): Dispatch => ({
    name,
    plan,
    numberOf,
    target,
    otherwise,
  });
  for (const [name, lines] of dispatchChains(
    "inet",
    by("rules", (number) => `rule_${number}`, fallback),
  ))
    chains.set(name, lines);
  for (const [name, lines] of dispatchChains("inet", by("kept", keptTarget, "accept"))) chains.set(name, lines);
  chains.set("inet pass", ["accept"]);
  chains.set("inet echo", [fallback]);
  chains.set("inet virtual", virtualLines(plan));
  chains.set("inet prerouting", preroutingLines(plan, delivery, decides));
  chains.set("inet output", outputLines(plan, delivery));
  chains.set("arp output", arpLines(plan, delivery));
  const early = decides ? earlyDropOf(plan, numberOf) : null;
  for (const [name, lines] of early?.chains ?? []) chains.set(name, lines);
  // Most frames are another host's, so that is tested first.
  chains.set("netdev ingress", [...(early?.lines ?? []), ...ingressLines(plan)]);
  const mask = maskLines(plan);
  if (mask.length > 0) chains.set("netdev egress", mask);
  return { chains, kept };
}

function addRule(
  chains: Map<string, readonly string[]>,
  kept: Map<string, readonly string[]>,
  rule: FilterRule,
  number: number,
): void {
  for (const [name, lines] of affinitySets(rule, number)) kept.set(`inet set ${name}`, lines);
  kept.set(`inet counter taken_${number}`, []);
  chains.set(`inet mine_${number}`, mineLines(rule, number));
  chains.set(`inet rule_${number}`, ruleLines(rule, number));
  const { action } = rule;
  if (action.kind === "share" && action.extendedAffinityMs > 0)
    chains.set(`inet stay_${number}`, [...numberSet(rule, number), "accept"]);
}

/** TCP that is not a new connection, when its connection is open here. */
function keptTarget(number: number, { action }: FilterRule): string {
  if (action.kind === "drop") return `rule_${number}`;
  return action.kind === "share" && action.extendedAffinityMs > 0 ? `stay_${number}` : "pass";
}

/** Whether no rule affects open connections. */
function areAllKept(plan: FilterPlan): boolean {
  return plan.isMember && plan.rules.every((rule) => keptTarget(0, rule) === "pass");
}

function preroutingLines(plan: FilterPlan, { adapter }: Delivery, decides: boolean): readonly string[] {
  return [
    ...toVirtual(plan, `meta priority set ${SEEN}`),
    ...(decides ? [] : [`iifname "${adapter}" accept`]),
    // Most packets end here. Those for other addresses would pass in any case.
    ...(areAllKept(plan) ? [`${OPEN} accept`] : []),
    ...UNDECIDED,
    ...toVirtual(plan, "goto virtual"),
  ];
}

function toVirtual(plan: FilterPlan, statement: string): string[] {
  return familiesOf(plan).map(({ header, addresses }) => `${header} daddr { ${addresses.join(", ")} } ${statement}`);
}

/**
 * The tables whose held copy keeps a host closed when its filter is gone: they drop what that has not seen, and keep
 * the switch and the neighbours from learning this host's way. A copy of the filter itself would decide every packet
 * twice, and from its own lists of clients.
 */
export function guardText(table: string, plan: FilterPlan, delivery: Delivery): string {
  const seen = `meta priority ${SEEN} meta priority set none accept`;
  const mask = maskLines(plan);
  return [
    removeText(table),
    `table inet ${table} {`,
    ...hook("prerouting", DECIDE + 1, [seen, ...UNDECIDED, ...toVirtual(plan, "drop")]),
    ...hook("output", LAST, outputLines(plan, delivery)),
    "}",
    `table arp ${table} {`,
    ...hook("output", LAST, arpLines(plan, delivery)),
    "}",
    `table netdev ${table} {`,
    "chain egress {",
    ...(mask.length === 0 ? [] : [egressHook(delivery.adapter), ...mask]),
    "}",
    "}",
  ].join("\n");
}

function egressHook(adapter: string): string {
  return `type filter hook egress device "${adapter}" priority 0; policy accept;`;
}

function virtualLines(plan: FilterPlan): readonly string[] {
  if (!plan.isMember) return ["counter drop"];
  return [
    ...(areAllKept(plan) ? [] : [`${OPEN} goto kept`]),
    // ICMP messages from routers and clients about open connections.
    "ct state related accept",
    "tcp flags & (syn | ack | rst | fin) == syn goto lease",
    plan.filtersIcmp ? "icmp type echo-request goto echo" : "meta l4proto icmp accept",
    plan.filtersIcmp ? "icmpv6 type echo-request goto echo" : "meta l4proto ipv6-icmp accept",
    ...(plan.filtersIcmp ? ["meta l4proto { icmp, ipv6-icmp } accept"] : []),
    "meta l4proto tcp counter drop",
    "goto lease",
  ];
}
