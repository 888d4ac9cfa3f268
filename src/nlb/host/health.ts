import type { HealthLevel, HealthLine } from "../../model/health.ts";
import type { HostId } from "../core/parameters.ts";
import type { HostView, NlbStatus, RuleView } from "./facade.ts";

/** How a balancing cluster is, in the levels of a failover cluster. _checking_: it converges. */
export interface NlbHealth {
  readonly level: HealthLevel;
  readonly broken: readonly HealthLine[];
  /** What the loss of one host would end. */
  readonly risks: readonly HealthLine[];
}

/** Out of what people are shown anyway, so that both say the same. */
export function nlbHealth({ hosts, rules, map }: NlbStatus): NlbHealth {
  const isSettling = hosts.some(isOnItsWay);
  const served = rules.filter(({ rule }) => rule.mode !== "disabled");
  const broken = [
    ...hosts.flatMap(brokenHost),
    // Until there is a map, nobody can have a share.
    ...(map === null || isSettling ? [] : served.flatMap((rule) => brokenRule(hosts, rule))),
  ];
  const risks = isSettling ? [] : risksOf(hosts, served);
  const level = broken.length > 0 ? "broken" : isSettling ? "checking" : risks.length > 0 ? "atRisk" : "well";
  return { level, broken, risks };
}

/** What ends by itself is no fault. */
function isOnItsWay({ state, reason }: HostView): boolean {
  return state === "converging" && ["none", "listening", "yielded"].includes(reason);
}

function brokenHost(host: HostView): HealthLine[] {
  const { id, state, why } = host;
  if (why === null || isOnItsWay(host)) return [];
  const is = state === "notHeard" ? "not heard" : state === "mediaDisconnected" ? "disconnected" : state;
  return [{ text: `Host ${nameOf(host)} is ${is}: ${why.text}`, command: why.next ?? `muster nlb why ${id}` }];
}

function brokenRule(hosts: readonly HostView[], { key, shares }: RuleView): HealthLine[] {
  const command = `muster nlb why '${key}'`;
  if (shares.every(({ parts }) => parts === 0)) return [{ text: `No host serves the rule ${key}.`, command }];
  const failing = shares.filter(({ isHealthy }) => !isHealthy).map(({ host }) => named(hosts, host));
  return failing.length === 0
    ? []
    : [{ text: `The health probe of the rule ${key} fails on ${failing.join(", ")}.`, command }];
}

function risksOf(hosts: readonly HostView[], rules: readonly RuleView[]): HealthLine[] {
  const members = hosts.filter(({ isMember }) => isMember);
  const [only] = members;
  if (only === undefined) return [];
  if (members.length === 1) {
    const away = hosts.find((host) => host !== only);
    const text = `If ${nameOf(only)} is lost, nobody answers: no other host takes part.`;
    return [
      { text, command: away === undefined ? "muster nlb token" : (away.why?.next ?? `muster nlb why ${away.id}`) },
    ];
  }
  return rules.flatMap(({ key, shares }) => {
    const able = shares.filter(
      ({ state, isHealthy, weight, capacity }) => state === "enabled" && isHealthy && weight !== 0 && capacity > 0,
    );
    const text = `If ${named(hosts, able[0]?.host)} is lost, nobody serves the rule ${key}: no other host does.`;
    return able.length === 1 ? [{ text, command: `muster nlb rule show '${key}'` }] : [];
  });
}

function nameOf({ id, name }: HostView): string {
  return name ?? String(id);
}

function named(hosts: readonly HostView[], id: HostId | undefined): string {
  const host = hosts.find((one) => one.id === id);
  return host === undefined ? String(id) : nameOf(host);
}
