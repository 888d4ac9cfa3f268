import type { ClusterParameters, PortRule } from "../../../nlb/core/parameters.ts";
import { isTied, ruleKey } from "../../../nlb/core/parameters.ts";
import type { ClusterChangeOutcome, RuleView } from "../../../nlb/host/facade.ts";
import { table } from "../../output.ts";

/** Port rules and changes of a cluster for people: pure. */

type Share = RuleView["shares"][number];

export function rulesTable(rules: readonly RuleView[]): string {
  if (rules.length === 0) return "No rules: the default host takes everything.";
  const hasProblem = rules.some(({ health }) => health.reason !== null);
  return table(
    ["RULE", "MODE", "SHARES", "OPEN HERE", "TAKEN HERE", ...(hasProblem ? ["HEALTH HERE"] : [])],
    rules.map(({ key, rule, shares, openConnections, taken, health }) => [
      key,
      ruleText(rule),
      shares.map(shortShare).join("  ") || "-",
      String(openConnections),
      String(taken),
      ...(hasProblem ? [health.reason ?? "-"] : []),
    ]),
  );
}

/** One rule, with its settings and state on each host. */
export function ruleDetails({ key, rule, shares }: RuleView): string {
  const { probe, metric } = rule;
  const head = [
    `${key}: ${ruleText(rule)}`,
    ...(probe === null ? [] : [`Health probe every ${probe.intervalMs / 1_000} s: ${probeText(probe)}`]),
    ...(metric === null ? [] : [`Metric every ${metric.intervalMs / 1_000} s: ${metric.command}`]),
  ];
  if (shares.length === 0) return [...head, "No host serves it."].join("\n");
  const rows = shares.map((share) => [
    String(share.host),
    partText(share),
    String(rule.mode === "single" ? share.handlingPriority : (share.weight ?? "equal")),
    [
      share.state,
      ...(share.isHealthy ? [] : ["not healthy"]),
      ...(share.capacity === 100 ? [] : [`capacity ${share.capacity}%`]),
    ].join(", "),
  ]);
  return [...head, table(["HOST", "SHARE", rule.mode === "single" ? "PRIORITY" : "WEIGHT", "STATE"], rows)].join("\n");
}

function shortShare(share: Share): string {
  const state = share.state === "enabled" ? "" : ` ${share.state}`;
  return `${share.host}: ${partText(share)}${state}${share.isHealthy ? "" : " not healthy"}`;
}

function partText({ parts, of }: Share): string {
  return of === 0 ? "-" : `${Math.round((100 * parts) / of)}%`;
}

function probeText(probe: NonNullable<PortRule["probe"]>): string {
  if (probe.kind === "command") return probe.command;
  return probe.kind === "tcp" ? `a connection to port ${probe.port}` : `http, port ${probe.port}, ${probe.path}`;
}

function ruleText(rule: PortRule): string {
  const { mode, affinity, timeoutMinutes, probe, metric } = rule;
  const scope = affinity === "none" || isTied(rule) ? "" : " in this rule alone";
  const time = timeoutMinutes > 0 ? ` for ${timeoutMinutes} min` : "";
  const sharing = mode === "multiple" ? `, affinity ${affinity}${scope}${time}` : "";
  return `${mode}${sharing}${probe === null ? "" : `, probe ${probe.kind}`}${metric === null ? "" : ", metric"}`;
}

export function outcomeText({ before, after, moves, hosts }: ClusterChangeOutcome): string {
  const lines = differences(before, after).map((line) => `  ${line}`);
  const moved = Object.entries(moves ?? {})
    .filter(([, buckets]) => buckets > 0)
    .map(([key, buckets]) => `  ${buckets} bucket${buckets === 1 ? "" : "s"} of '${key}' get another owner`);
  return [
    "Changes:",
    ...(lines.length === 0 ? ["  none"] : lines),
    ...(moves === null ? [] : ["Moves:", ...(moved.length === 0 ? ["  none"] : moved)]),
    `On the hosts ${hosts.map(({ host }) => host).join(", ")}.`,
  ].join("\n");
}

function differences(before: ClusterParameters, after: ClusterParameters): string[] {
  const lines: string[] = [];
  const old = new Map(before.rules.map((rule) => [ruleKey(rule), rule]));
  const now = new Map(after.rules.map((rule) => [ruleKey(rule), rule]));
  for (const key of old.keys()) if (!now.has(key)) lines.push(`- ${key}`);
  for (const [key, rule] of now) {
    const former = old.get(key);
    if (former === undefined) lines.push(`+ ${key}: ${ruleText(rule)}`);
    else if (ruleText(former) !== ruleText(rule)) lines.push(`  ${key}: ${ruleText(former)} -> ${ruleText(rule)}`);
  }
  for (const field of Object.keys(after) as (keyof ClusterParameters)[])
    if (field !== "rules" && String(before[field]) !== String(after[field]))
      lines.push(`  ${field}: ${String(before[field])} -> ${String(after[field])}`);
  return lines;
}
