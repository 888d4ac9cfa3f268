import type { HealthLine } from "../../model/health.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { ClientCheck } from "../../model/status/client-checks.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { duration, HOUR_MS, times } from "../context/text.ts";
import { clientCheckMode, clientCheckPlan, ownersReachedOn, verdictOn } from "../networks/client-checks.ts";
import type { CheckedEndpoint, ClientCheckPlan, ClientVerdict } from "../networks/client-checks.ts";
import { whyCompanionStays, whyPinned } from "../placement/locks.ts";
import { choose, nextNode, whyNowhere } from "../placement/placement.ts";
import type { UnreachableRow } from "../state/client-checks.ts";
import { titleOf } from "../state/instances.ts";
import { FAILOVERS_KEPT } from "../state/limits.ts";
import { countedFailovers } from "./failure.ts";
import { companionsOf, move } from "./moving.ts";

/** A role that passes the checks of its owner, and that other nodes no longer reach: the alarm, and the failover. */

type Lost = Extract<ClientVerdict, { is: "lost" }>;

/**
 * Raises the alarm. Only a new result does that, and never a change of something else, which may come before the
 * result that it causes. A role has one alarm at a time.
 */
export function noteUnreachable(context: StepContext, plan: ClientCheckPlan): void {
  const { group, owner } = plan;
  const { unreachable } = context.state.tables;
  endUnreachable(context, group);
  const before = unreachable.get(group.id);
  for (const one of plan.endpoints) {
    const verdict = verdictOn(context, plan, one);
    if (before?.endpoint === one.text && verdict.is === "ownFault")
      unreachable.put(group.id, { ...before, isConfirmed: false });
    if (verdict.is !== "lost" || (before !== undefined && before.endpoint !== one.text)) continue;
    const text = alarmText(context, plan, one, verdict);
    const cause =
      before?.cause ??
      context.event("RoleUnreachable", { node: owner, group: group.name, text, next: moveCommand(group) });
    const { isConfirmed } = verdict;
    unreachable.put(group.id, { ...before, endpoint: one.text, start: one.start, text, isConfirmed, cause });
    context.touched.add(group.id);
    return;
  }
}

function moveCommand({ name }: GroupRecord): string {
  return muster`role move ${name.replace(/#.*$/, "")}`;
}

/** An alarm that lasts, with the present names. While there is no verdict, it keeps the text of the last one. */
export function describeAlarm(context: StepContext, group: GroupRecord, alarm: UnreachableRow): HealthLine {
  const plan = clientCheckPlan(context, group) as ClientCheckPlan;
  const one = plan.endpoints.find(({ text }) => text === alarm.endpoint)!;
  const verdict = verdictOn(context, plan, one);
  const { isConfirmed } = alarm;
  const text = verdict.is === "lost" ? alarmText(context, plan, one, { ...verdict, isConfirmed }) : alarm.text;
  const stays = alarm.stays === undefined ? "" : ` It stays there because ${alarm.stays}.`;
  return { text: text + stays, command: moveCommand(group) };
}

function alarmText(context: StepContext, { group, owner }: ClientCheckPlan, one: CheckedEndpoint, lost: Lost): string {
  const node = context.nodeName(owner);
  const probers = lost.by.map((finding) => context.nodeName(finding.node)).join(" and ");
  const isRefused = lost.by.some(({ outcome }) => outcome === "refused");
  const suspect = isRefused ? `that '${one.server.name}' listens there, and the firewall` : "the firewall";
  return (
    `${titleOf(context.state, group)} passes its checks on ${node}, but ${probers} can no longer connect to ` +
    `${one.text} (${isRefused ? "refused" : "no answer"}). Check ${suspect} of ${node}` +
    (lost.isConfirmed ? "." : `, and the network of ${probers}, which is not known to work.`)
  );
}

/**
 * Withdraws the alarm when a node reaches the endpoint, or when that start is no longer checked. It outlasts a change
 * of the checker.
 */
export function endUnreachable(context: StepContext, group: GroupRecord): void {
  const { clientChecks, unreachable } = context.state.tables;
  // So a firewall that is meant to keep the nodes out can be made the new normal.
  if (clientChecks.has(group.id) && clientCheckMode(group) === ClientCheck.off) clientChecks.remove(group.id);
  const alarm = unreachable.get(group.id);
  const how = alarm === undefined ? null : howAlarmEnds(context, group, alarm);
  if (how !== null) withdraw(context, group, how);
}

/** @returns the end of a sentence about the role; null = the alarm lasts */
export function howAlarmEnds(context: StepContext, group: GroupRecord, alarm: UnreachableRow): string | null {
  const plan = clientCheckPlan(context, group);
  const unchecked = `is no longer reported as unreachable at ${alarm.endpoint}`;
  if (typeof plan === "string") return `${unchecked}: ${plan}`;
  const one = plan.endpoints.find(({ text, start }) => text === alarm.endpoint && start === alarm.start);
  if (one === undefined) return `${unchecked}: what served there has stopped, or fails its own health check`;
  const verdict = verdictOn(context, plan, one);
  return verdict.is === "reached" ? `is reached again at ${one.text}, from ${context.nodeName(verdict.by)}` : null;
}

function withdraw(context: StepContext, group: GroupRecord, how: string): void {
  const { unreachable } = context.state.tables;
  context.event("RoleUnreachableOver", {
    node: context.group(group.id).owner,
    group: group.name,
    text: `${titleOf(context.state, group)} ${how}.`,
    cause: unreachable.get(group.id)!.cause,
  });
  unreachable.remove(group.id);
}

export function forgetClientChecks(context: StepContext, group: GroupRecord): void {
  if (context.state.tables.unreachable.has(group.id)) withdraw(context, group, "was deleted");
  context.state.tables.clientChecks.remove(group.id);
}

/** Fails over, if the role is set to. @returns whether it does */
export function leaveUnreachable(context: StepContext, group: GroupRecord): boolean {
  const { clientChecks, unreachable } = context.state.tables;
  if (!unreachable.has(group.id)) return false;
  endUnreachable(context, group);
  const alarm = unreachable.get(group.id);
  if (alarm === undefined) return false;
  const to = whereTo(context, group, alarm);
  if (typeof to === "string") {
    if (alarm.stays !== to) unreachable.put(group.id, { ...alarm, stays: to });
    return false;
  }
  const owner = context.group(group.id).owner!;
  const row = clientChecks.get(group.id)!;
  const left = [
    ...row.left.filter(({ node }) => node !== owner),
    { node: owner, endpoint: alarm.endpoint, atMs: context.now },
  ];
  clientChecks.put(group.id, { ...row, left });
  const { failoversMs } = countedFailovers(context.state, group, context.group(group.id).failoversMs, context.now);
  context.setGroup(group.id, { failoversMs: [...failoversMs, context.now].slice(-FAILOVERS_KEPT) });
  const why = `other nodes no longer reach ${alarm.endpoint} on ${context.nodeName(owner)}`;
  move(context, group, { to, kind: "failover", why, cause: alarm.cause });
  return true;
}

/** @returns the node to fail over to, or why it stays, as a clause */
export function whereTo(context: StepContext, group: GroupRecord, alarm: UnreachableRow): NodeId | string {
  if (clientCheckMode(group) !== ClientCheck.failover) return "its ClientCheck is not set to failover";
  if (!alarm.isConfirmed) return "the fault may be that of the checking node";
  const pinned = whyPinned(context, group) ?? whyCompanionStays(context, companionsOf(context, group), whyPinned);
  if (pinned !== null) return pinned;
  const counted = (timesMs: readonly number[]) => countedFailovers(context.state, group, timesMs, context.now);
  const { owner, failoversMs: earlier } = context.group(group.id);
  const { failoversMs, threshold, hours } = counted(earlier);
  if (threshold === 0) return "it may not fail over (FailoverThreshold 0)";
  if (failoversMs.length >= threshold) {
    const count = `${times(failoversMs.length)} in ${duration(hours * HOUR_MS)}`;
    return `it has failed over ${count} already (FailoverThreshold ${threshold})`;
  }
  // Whatever the threshold, it does not bounce between nodes that all keep clients out.
  const { left } = context.state.tables.clientChecks.get(group.id)!;
  const avoid = left.filter(({ atMs }) => counted([atMs]).failoversMs.length > 0).map(({ node }) => node);
  // If it has never worked here, the firewall may keep out only the nodes. So only a node where it has is better.
  const reached = ownersReachedOn(context.state, group.id, alarm.endpoint);
  if (!reached.includes(owner!)) avoid.push(...context.state.nodeIds().filter((node) => !reached.includes(node)));
  const to = choose(context, group, { situation: "failure", from: owner, avoid, surelyReached: true });
  if (to !== null) return to;
  return nextNode(context, group, owner!) === null
    ? whyNowhere(context, group, owner)
    : "no other node that can run it is known to be better";
}
