import type { ExplainedNode, ExplainedResource, Explanation } from "../../model/explanations.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { limitsKey } from "../../model/properties/program-limits.ts";
import { UNSET } from "../../model/states.ts";
import type { TimeText } from "../../model/text/utc.ts";
import { utcText } from "../../model/text/utc.ts";
import { areOrIs, duration, quoted, roughly } from "../context/text.ts";
import { nodesToGoTo, rankNodes } from "../placement/placement.ts";
import { whyOnFailedAdapter } from "../roles/failed-adapter.ts";
import { lastOwner } from "../state/last-owner.ts";
import { isOnHold, roleOnHold } from "../state/on-hold.ts";
import { whyNotReady } from "../state/readiness.ts";
import type { ResourceRow } from "../state/records.ts";
import { findGroup } from "../state/resolve.ts";
import type { Sight } from "../state/sight.ts";
import type { ClusterState } from "../state/state.ts";
import { changedFiles } from "./checkpoints.ts";
import { restartForLimits } from "./conditions.ts";
import { describeGroup, describeResource, groupRow, nodeName, resourcesOf } from "./describe.ts";
import { degradedDisks } from "./disks.ts";
import { failoverTimeOf } from "./failover-time.ts";
import { ifNodeFails, WAITS_FOR_NODE } from "./losses.ts";
import { contextOf, untilMs } from "./query-context.ts";
import { hasCheckedRole } from "./readiness.ts";
import { explainResiliency } from "./resiliency.ts";
import { pausedVolume, volumeAdvice } from "./volumes.ts";

/** "Why?": the state of a group, the rule that made it so, the facts, and what would change it. */
export function explainGroup(state: ClusterState, name: string, time: TimeText = utcText): Explanation {
  const group = findGroup(state, name);
  const view = describeGroup(state, group.id);
  const resources = explainResources(state, group);
  const nodes = explainNodes(state, group);
  const where = view.ownerNode === null ? "" : ` on ${view.ownerNode}`;
  const waits = resourcesOf(state, group.id).find(({ row }) => row.waitsFor === "copy" || row.waitsFor === "program");
  const isOwnReason = view.known !== null || view.reason.rule === "unmanaged copy";
  const why = (isOwnReason ? undefined : waits?.row.reason.text) ?? view.reason.text;
  const volume = isOwnReason || waits === undefined ? null : volumeAdvice(state, group);
  const { conditions } = view;
  const paused = view.known === null && view.state === "Online" ? pausedVolume(state, group) : null;
  const isAllThere = view.reason.rule === "online" && resources.every((resource) => resource.state === "Online");
  const cutOff = view.known === null ? whyOnFailedAdapter(contextOf(state), group) : null;
  const facts = isAllThere && conditions === undefined ? "" : view.reason.text;
  const showsHold = facts !== "" && (view.reason.rule === "on hold" || roleOnHold(state, group));
  const hold = isOnHold(state, group) && !showsHold ? "It is on hold: it is neither restarted nor moved." : "";
  const limit = view.state === "Online" ? recentLimitFailure(state, group) : undefined;
  const summary =
    view.state === "Online"
      ? [`'${group.name}' is online${where}.`, facts, limit?.text ?? "", hold, cutOff ?? "", paused?.text ?? ""]
          .filter((sentence) => sentence !== "")
          .join(" ")
      : view.state === "StateUnknown" && view.known !== null
        ? `'${group.name}': ${why}`
        : `'${group.name}' is ${asText(view.state)}${where}: ${why}`;
  return {
    group: group.name,
    state: view.state,
    ...(conditions && { conditions }),
    known: view.known,
    ownerNode: view.ownerNode,
    summary,
    rule: view.reason.rule,
    sinceMs: view.reason.sinceMs,
    forMs: view.reason.forMs,
    nodes,
    resources,
    failovers: view.failovers,
    whatWouldChangeIt:
      view.known === null
        ? [...(volume === null ? [] : [volume.text]), ...changes(state, group, nodes, resources, time)]
        : [WITH_A_MAJORITY],
    command: (volume ?? paused)?.command ?? view.reason.command ?? limit?.command ?? null,
  };
}

/** A failure at a limit that was within the RestartPeriod of its resource. */
function recentLimitFailure(state: ClusterState, group: GroupRecord): ResourceRow["limitFailure"] {
  const found = resourcesOf(state, group.id).find(
    ({ record, row: { limitFailure } }) =>
      limitFailure !== undefined &&
      untilMs(state, limitFailure.atMs + describeResource(state, record.id).failures.periodMs) > 0,
  );
  if (found === undefined) return undefined;
  const failure = found.row.limitFailure!;
  // If the limits have changed since the failure, its advice could lower a limit that was raised.
  const isCurrent = failure.limits === limitsKey(found.record.privateProperties);
  return isCurrent ? failure : { ...failure, command: restartForLimits(state, found.record) };
}

/** The closing sentence of every explanation of an unknown state. */
export const WITH_A_MAJORITY =
  "As soon as a majority of the nodes is up, the cluster starts the stopped roles that are set to online.";

export function asText(state: string): string {
  const labels: Readonly<Record<string, string>> = {
    PartialOnline: "partly online",
    StateUnknown: "in an unknown state",
  };
  return labels[state] ?? state.toLowerCase();
}

function explainNodes(state: ClusterState, group: GroupRecord): ExplainedNode[] {
  if (state.sight !== null) return state.nodeIds().map((id) => withoutMajority(state, state.sight!, group, id));
  const context = contextOf(state);
  const { owner } = groupRow(state, group.id);
  return rankNodes(context, group, { situation: owner === null ? "start" : "best" }).map(
    ({ node, obstacle, place }) => {
      // A last resort, or the node where it runs now: the next start would fail there.
      const unready = obstacle === null ? whyNotReady(state, group, node) : null;
      return {
        node: nodeName(state, node),
        canHost: obstacle === null && unready === null,
        isChecked: hasCheckedRole(state, group, node),
        isOwner: node === owner,
        obstacle: obstacle?.code ?? (unready === null ? null : "notReady"),
        reason: obstacle?.text ?? unready ?? `can run it (${place})`,
      };
    },
  );
}

/** Only a majority decides which nodes can run the role. */
function withoutMajority(state: ClusterState, sight: Sight, group: GroupRecord, id: NodeId): ExplainedNode {
  const isHeard = sight.heard.includes(id);
  return {
    node: nodeName(state, id),
    canHost: false,
    isChecked: false,
    isOwner: (groupRow(state, group.id).owner ?? lastOwner(state, group)) === id,
    obstacle: "noMajority",
    reason: isHeard ? "has no majority, and starts nothing" : `is not reachable from ${nodeName(state, sight.self)}`,
  };
}

function explainResources(state: ClusterState, group: GroupRecord): ExplainedResource[] {
  return resourcesOf(state, group.id).map(({ record }) => {
    const { name, state: now, reason, failures, nextAttemptMs, conditions } = describeResource(state, record.id);
    const shown = { resource: name, state: now, ...(conditions && { conditions }) };
    return { ...shown, reason: reason.text, sinceMs: reason.sinceMs, failures, nextAttemptMs };
  });
}

function changes(
  state: ClusterState,
  group: GroupRecord,
  nodes: readonly ExplainedNode[],
  resources: readonly ExplainedResource[],
  time: TimeText,
): string[] {
  const view = describeGroup(state, group.id);
  const sentences = resourcesOf(state, group.id)
    .flatMap(({ record }) => changedFiles(state, record) ?? [])
    .map(({ text, command }) => `${text} To go back: ${command}`);
  sentences.push(...degradedDisks(state, group, time).map(({ text, command }) => `${text} See: ${command}`));
  for (const resource of resources) {
    if (resource.nextAttemptMs !== null)
      sentences.push(
        `'${resource.resource}' will be started again in ${roughly(untilMs(state, resource.nextAttemptMs))}.`,
      );
  }
  if (isOnHold(state, group)) sentences.push("If it or its node fails, nothing is done until the hold is released.");
  else if (view.state === "Online") {
    const others = nodesToGoTo(contextOf(state), group).map((node) => nodeName(state, node));
    const time = others.length === 0 ? null : failoverTimeOf(state, group);
    const loss = ifNodeFails(state, group, others);
    // The failover time states such a wait too, with its reason.
    if (time === null || !loss.startsWith(WAITS_FOR_NODE)) sentences.push(loss);
    sentences.push(...explainResiliency(state, group));
    if (time !== null) sentences.push(time.text, time.advice);
    for (const resource of resources) {
      sentences.push(`If '${resource.resource}' fails: ${resourceAllows(resource.failures)}`);
    }
  }
  if (view.reason.rule === "waiting") {
    const coming = nodes
      .filter((node) => !node.canHost && node.obstacle !== "notPossibleOwner" && node.obstacle !== "instance")
      .map((node) => `${node.node}, which ${node.reason}`);
    sentences.push(
      coming.length === 0
        ? "It starts as soon as the cluster has another node that can run it."
        : `It starts as soon as one of these nodes can run it: ${coming.join(", ")}.`,
    );
  }
  if (view.waitsFor.length > 0) {
    const { lookAtMs: checkAtMs } = groupRow(state, group.id);
    sentences.push(`It starts when ${quoted(view.waitsFor)} ${areOrIs(view.waitsFor)} ready.`);
    if (checkAtMs !== null) sentences.push(`The next check is in ${roughly(untilMs(state, checkAtMs))}.`);
  }
  if (view.reason.rule === "by hand") sentences.push("It only starts when an administrator starts it.");
  if (view.queuedMoveTo !== null)
    sentences.push("Its queued move begins as soon as nothing that has to move is locked.");
  if (view.wantedState === "Offline") sentences.push("It stays offline until an administrator brings it online.");
  if (view.movingTo !== null)
    sentences.push(`It goes to ${view.movingTo} once everything is offline on ${view.ownerNode ?? "its node"}.`);
  return sentences;
}

/** The effect of the next failure, as a clause. */
export function resourceAllows({ count, threshold, periodMs }: ExplainedResource["failures"]): string {
  const left = threshold - count;
  const allowed =
    threshold >= UNSET
      ? "any number of restarts"
      : left <= 0
        ? "no further restart"
        : left === 1
          ? "one further restart"
          : `${left} further restarts`;
  return `${allowed} on this node within ${duration(periodMs)}.`;
}
