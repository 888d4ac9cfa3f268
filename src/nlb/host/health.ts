import type { HealthLevel, HealthLine } from "../../model/health.ts";
import { muster } from "../../model/text/quote.ts";
import type { HostId } from "../core/parameters.ts";
import type { HostView, NlbStatus, RuleView } from "./facade.ts";

/** How a balancing cluster is, in the levels of a failover cluster. _checking_: it converges. */
export interface NlbHealth {
  readonly level: HealthLevel;
  readonly broken: readonly HealthLine[];
  /** Outages that the loss of one host would cause. */
  readonly risks: readonly HealthLine[];
  /** Hosts that an administrator has drained, stopped or suspended. They are not faults. */
  readonly maintenance: readonly HealthLine[];
}

/** Host states as the command line and the console show them. JSON keeps the Windows names. */
export const HOST_STATE_LABELS: Readonly<Record<HostView["state"], string>> = {
  converged: "Serving",
  default: "Serving (default host)",
  converging: "Converging",
  draining: "Draining",
  stopped: "Stopped",
  suspended: "Suspended",
  mediaDisconnected: "Disconnected",
  notHeard: "Not responding",
};

/** Whether the host accepts new connections. */
export function isServing({ state }: HostView): boolean {
  return state === "converged" || state === "default";
}

function isInMaintenance({ state }: HostView): boolean {
  return state === "draining" || state === "stopped" || state === "suspended";
}

/** Derives health from the displayed status, so that the two always agree. */
export function nlbHealth({ hosts, rules, map }: NlbStatus): NlbHealth {
  const isSettling = hosts.some(isInTransition);
  const served = rules.filter(({ rule }) => rule.mode !== "disabled");
  const maintenance = hosts.filter(isInMaintenance).flatMap(hostLine);
  const broken = [
    ...hosts.filter((host) => !isInMaintenance(host)).flatMap(hostLine),
    ...(hosts.every(isInMaintenance)
      ? [{ text: "No host accepts new connections.", command: maintenance[0]?.command ?? null }]
      : []),
    // Until there is a map, no host can have a share.
    ...(map === null || isSettling ? [] : served.flatMap((rule) => brokenRule(hosts, rule))),
  ];
  const risks = isSettling ? [] : risksOf(hosts, served);
  const level = broken.length > 0 ? "broken" : isSettling ? "checking" : risks.length > 0 ? "atRisk" : "well";
  return { level, broken, risks, maintenance };
}

/** A transient state is not a fault. */
function isInTransition({ state, reason }: HostView): boolean {
  return state === "converging" && ["none", "listening", "yielded"].includes(reason);
}

function hostLine(host: HostView): HealthLine[] {
  const { id, state, why } = host;
  if (why === null || isInTransition(host)) return [];
  const is = HOST_STATE_LABELS[state].toLowerCase();
  return [{ text: `Host ${nameOf(host)} is ${is}: ${why.text}`, command: why.next ?? muster`nlb why ${id}` }];
}

function brokenRule(hosts: readonly HostView[], { key, shares }: RuleView): HealthLine[] {
  const command = muster`nlb why ${key}`;
  if (shares.every(({ parts }) => parts === 0)) return [{ text: `No host serves the rule ${key}.`, command }];
  const failing = shares.filter(({ isHealthy }) => !isHealthy).map(({ host }) => named(hosts, host));
  return failing.length === 0
    ? []
    : [{ text: `The health probe of the rule ${key} fails on ${failing.join(", ")}.`, command }];
}

function risksOf(hosts: readonly HostView[], rules: readonly RuleView[]): HealthLine[] {
  const members = hosts.filter(isServing);
  const [only] = members;
  if (only === undefined) return [];
  if (members.length === 1) {
    const away = hosts.find((host) => host !== only);
    const text = `If ${nameOf(only)} is lost, the cluster stops responding: no other host is serving.`;
    return [
      { text, command: away === undefined ? "muster nlb token" : (away.why?.next ?? muster`nlb why ${away.id}`) },
    ];
  }
  return rules.flatMap(({ key, shares }) => {
    const able = shares.filter(
      ({ state, isHealthy, weight, capacity }) => state === "enabled" && isHealthy && weight !== 0 && capacity > 0,
    );
    const text = `If ${named(hosts, able[0]?.host)} is lost, no other host serves the rule ${key}.`;
    return able.length === 1 ? [{ text, command: muster`nlb rule show ${key}` }] : [];
  });
}

function nameOf({ id, name }: HostView): string {
  return name ?? String(id);
}

function named(hosts: readonly HostView[], id: HostId | undefined): string {
  const host = hosts.find((one) => one.id === id);
  return host === undefined ? String(id) : nameOf(host);
}
