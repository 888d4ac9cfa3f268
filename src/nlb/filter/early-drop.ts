import type { FilterPlan, FilterRule } from "../core/filter-contract.ts";
import { dispatchChains, familiesOf, portsOf } from "./dispatch.ts";
import { foreignTest } from "./rule-lines.ts";

/**
 * Drops packets that certainly belong to another host at the ingress hook: pure. This only saves time, as what passes
 * is decided behind connection tracking. Fragments pass: only the first has ports, and the kernel would wait for it
 * with the others for half a minute.
 */
export interface EarlyDrop {
  /** For the hook. */
  readonly lines: readonly string[];
  /** The chains that they lead to, by `netdev name`. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
}

/** With two rules, a line for each was faster than a look-up and two jumps. Each further line costs every frame. */
const IN_A_ROW_MAX = 4;

const HEADERS = {
  ip: { version: 4, protocol: "ip protocol", whole: "ip frag-off & 0x3fff == 0" },
  ip6: { version: 6, protocol: "meta l4proto", whole: "exthdr frag missing" },
} as const;
const BOTH = "{ tcp, udp }";
const DROP = "counter drop";

export function earlyDropOf(plan: FilterPlan, numberOf: (key: string) => number): EarlyDrop {
  // A rule of one address hides a part of the others.
  const isPlain = plan.rules.length <= IN_A_ROW_MAX && plan.rules.every((rule) => rule.virtualAddress === null);
  return isPlain ? { lines: inARow(plan), chains: new Map() } : lookedUp(plan, numberOf);
}

/** The port comes first, because it is the cheapest to test. */
function inARow(plan: FilterPlan): string[] {
  return familiesOf(plan).flatMap(({ header, addresses }) => {
    const { version, protocol, whole } = HEADERS[header];
    const virtual = `${header} daddr { ${addresses.join(", ")} } ${whole} ${protocol}`;
    const lines = plan.rules.flatMap((rule) => {
      const test = foreignTest(rule, version);
      const protocols = rule.protocol === "both" ? BOTH : rule.protocol;
      return test === null ? [] : [`th dport ${portsOf(rule)} ${virtual} ${protocols} ${test} ${DROP}`];
    });
    const otherPorts = plan.rules.map((rule) => `th dport != ${portsOf(rule)}`).join(" ");
    return isRestForeign(plan) ? [...lines, `${otherPorts} ${virtual} ${BOTH} ${DROP}`] : lines;
  });
}

function lookedUp(plan: FilterPlan, numberOf: (key: string) => number): EarlyDrop {
  const chains = dispatchChains("netdev", {
    name: "cold",
    plan,
    numberOf,
    target: (number) => `cold_${number}`,
    otherwise: isRestForeign(plan) ? `meta l4proto ${BOTH} ${DROP}` : "return",
  });
  for (const rule of plan.rules) chains.set(`netdev cold_${numberOf(rule.key)}`, linesOf(rule));
  const lines = familiesOf(plan).map(
    ({ header, addresses }) => `${header} daddr { ${addresses.join(", ")} } ${HEADERS[header].whole} jump cold`,
  );
  return { lines, chains };
}

function linesOf(rule: FilterRule): string[] {
  return Object.entries(HEADERS).flatMap(([header, { version }]) => {
    const test = foreignTest(rule, version);
    return test === null ? [] : [`meta protocol ${header} ${test} ${DROP}`];
  });
}

/** Traffic that no rule covers. */
function isRestForeign({ isMember, isDefaultHost, wasDefaultHost }: FilterPlan): boolean {
  return isMember && !isDefaultHost && !wasDefaultHost;
}
