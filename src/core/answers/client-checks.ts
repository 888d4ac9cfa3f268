import type { HealthLine } from "../../model/health.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { ClientChecksInput } from "../../model/inputs.ts";
import { isVersion6 } from "../../model/networks/addresses.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { CLIENT_CHECK_MS } from "../../model/status/client-checks.ts";
import type { ClientCheckView, ClientResult, Endpoint } from "../../model/status/client-checks.ts";
import type { StepContext } from "../context/context.ts";
import {
  adaptersFor,
  clientCheckPlan,
  findingOf,
  groupWithAddresses,
  probersOf,
  shouldReach,
  verdictOn,
} from "../networks/client-checks.ts";
import type { CheckedEndpoint, ClientCheckPlan } from "../networks/client-checks.ts";
import { describeAlarm, howAlarmEnds, whereTo } from "../roles/unreachable.ts";
import { steppedMembers } from "../state/cluster-properties.ts";
import type { ClusterState } from "../state/state.ts";
import { hangNoticedMs } from "./check-times.ts";
import { contextOf } from "./query-context.ts";

/** The checks of roles from another node: what a node has to probe, and what people see of it. Reads only. */

export interface ClientCheckDuty extends Endpoint, Pick<ClientResult, "group" | "endpoint" | "start"> {
  /** The result of this node that the state has; null = it has none, or needs it again. */
  readonly shown: Pick<ClientResult, "outcome" | "reachesOthers"> | null;
  /** The endpoint has worked before, so a failure matters. */
  readonly hasWorked: boolean;
  /** How long a failure must last before it is reported. */
  readonly patienceMs: number;
  /** The same if connections are refused. The program may be down then, which its owner is to notice first. */
  readonly refusedPatienceMs: number;
  /** Addresses of other nodes in the subnet. If one answers, the network of this node works. */
  readonly controls: readonly string[];
}

const CONTROLS_MAX = 3;
/** A health check with a longer interval is not waited for. A program without one may take this long to listen. */
const OWN_CHECK_MAX_MS = 120_000;

export function clientCheckDuties(state: ClusterState, self: NodeId): ClientCheckDuty[] {
  const context = contextOf(state);
  const { groups } = state.tables;
  return groups.keys().flatMap((id) => {
    const plan = context.group(id).owner === self ? null : clientCheckPlan(context, groups.get(id)!);
    if (plan === null || typeof plan === "string") return [];
    return plan.endpoints
      .filter((one) => probersOf(context, plan, one).includes(self))
      .map((one) => dutyOf(context, plan, one, self));
  });
}

function dutyOf(context: StepContext, plan: ClientCheckPlan, one: CheckedEndpoint, self: NodeId): ClientCheckDuty {
  const { state } = context;
  const { address, port, text: endpoint, start } = one;
  const isSecond = self !== one.checker;
  // The second node is asked when the checker has waited already.
  const patienceMs = isSecond ? CLIENT_CHECK_MS : checkerPatienceMs(state);
  const ownCheckMs = isSecond ? 0 : Math.min(hangNoticedMs(state, one.server) ?? Infinity, OWN_CHECK_MAX_MS);
  const controls = adaptersFor(context, one.holder)
    .filter(({ node }) => node !== self && context.node(node).state !== "Down")
    .flatMap(
      ({ addresses }) =>
        addresses.map((own) => own.split("/")[0]!).find((own) => isVersion6(own) === isVersion6(address)) ?? [],
    );
  return {
    group: plan.group.id,
    endpoint,
    start,
    address,
    port,
    shown: needsResultAgain(context, plan, one) ? null : (findingOf(context, plan, one, self) ?? null),
    hasWorked: shouldReach(context, plan, one, self),
    patienceMs,
    refusedPatienceMs: patienceMs + ownCheckMs,
    controls: controls.slice(0, CONTROLS_MAX),
  };
}

/** Whether a new result would raise the alarm or move the role: after a hold, or when a node has become ready. */
function needsResultAgain(context: StepContext, plan: ClientCheckPlan, one: CheckedEndpoint): boolean {
  if (verdictOn(context, plan, one).is !== "lost") return false;
  const alarm = context.state.tables.unreachable.get(plan.group.id);
  return alarm === undefined || typeof whereTo(context, plan.group, alarm) !== "string";
}

/**
 * How long a checker's failure is tolerated: longer than it takes to detect a lost owner, or to repair a removed
 * address.
 */
function checkerPatienceMs(state: ClusterState): number {
  return 2 * CLIENT_CHECK_MS + (state.failoverWaits?.detectionMs ?? 0);
}

/** From the moment that packets to a role are dropped until the alarm, at worst. */
export function unreachableNoticedMs(state: ClusterState): number {
  const hasSecond = steppedMembers(state).length > 2;
  // Each prober needs a round to see the failure, and its last round must time out.
  const rounds = Math.ceil(checkerPatienceMs(state) / CLIENT_CHECK_MS) + 1.5 + (hasSecond ? 2.5 : 0);
  return rounds * CLIENT_CHECK_MS;
}

/** For "what if?": what the nodes would report, in this order, if the owner's firewall dropped the role's clients. */
export function blockedReports(state: ClusterState, group: GroupRecord): ClientChecksInput[] {
  const context = contextOf(state);
  const plan = clientCheckPlan(context, group);
  return (typeof plan === "string" ? [] : plan.endpoints).flatMap(({ text: endpoint, start, checker, second }) =>
    (second === null ? [checker] : [checker, second]).map((node) => ({
      kind: "clientChecks",
      from: { node, incarnation: context.node(node).incarnation! },
      results: [{ group: group.id, endpoint, start, outcome: "silent", reachesOthers: true }],
    })),
  );
}

export function describeClientCheck(context: StepContext, role: GroupRecord): ClientCheckView {
  const { state } = context;
  const group = groupWithAddresses(state, role);
  if (state.sight !== null) return notChecked("this node is not an active member");
  const alarm = alarmOf(context, group.id);
  if (alarm !== null) return { state: "unreachable", ...alarm };
  const plan = clientCheckPlan(context, group);
  if (typeof plan === "string") return notChecked(plan);
  const owner = context.nodeName(plan.owner);
  const reached: string[] = [];
  const unchecked: string[] = [];
  for (const one of plan.endpoints) {
    const verdict = verdictOn(context, plan, one);
    const checker = context.nodeName(one.checker);
    if (verdict.is === "reached") reached.push(`${context.nodeName(verdict.by)} reaches ${one.text}.`);
    else if (verdict.is === "ownFault") unchecked.push(`the network from ${checker} to ${one.text} does not work`);
    else if (verdict.is !== "keptOut") unchecked.push(`there is no result for ${one.text} yet`);
    else unchecked.push(`${checker} has never reached ${one.text} on ${owner}, so a firewall may keep the nodes out`);
  }
  const text = [...reached, ...unchecked.map((why) => notChecked(why).text)].join(" ");
  return { state: reached.length > 0 ? "reachable" : "notChecked", text, command: null };
}

function notChecked(why: string): ClientCheckView {
  return { state: "notChecked", text: `Not checked: ${why}.`, command: null };
}

function alarmOf(context: StepContext, id: GroupId): HealthLine | null {
  const { groups, unreachable } = context.state.tables;
  const alarm = unreachable.get(id);
  // A hold, for example, takes effect before the role is served again.
  if (alarm === undefined || howAlarmEnds(context, groups.get(id)!, alarm) !== null) return null;
  return describeAlarm(context, groups.get(id)!, alarm);
}

/** For `status`. None on a node without a majority, whose knowledge is old. */
export function unreachableRoles(state: ClusterState): HealthLine[] {
  const ids = state.sight === null ? state.tables.unreachable.keys() : [];
  const context = contextOf(state);
  return ids.flatMap((id) => alarmOf(context, id) ?? []);
}
