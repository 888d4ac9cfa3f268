import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import type { StepContext } from "../context/context.ts";
import { duration } from "../context/text.ts";
import { isStarting, works } from "../placement/instances.ts";
import { whyLocked } from "../placement/locks.ts";
import { bestNode } from "../placement/placement.ts";
import { isElected, isServedOn, scoreOf, scoreOn, scoredResources } from "../placement/primary.ts";
import { hasRunning } from "../state/group-state.ts";
import { instancesOf, roleOf } from "../state/instances.ts";
import { SCORE_DELIVERY_MS, SCORE_LEAD_INTERVALS } from "../state/limits.ts";
import type { Election } from "../state/records.ts";
import { move, whyCopyForbidsMove } from "./moving.ts";

/**
 * When the primary of a role with scores is chosen. Promoting a stale copy cannot be undone, so the choice waits for
 * current scores of all instances. Afterwards the primary moves only for a score that stays higher.
 */

/** Keeps the phase of the election, and its deadline, in step with the group. */
export function noteElection(context: StepContext, group: GroupRecord): void {
  if (!isElected(context, group)) return;
  const { election: before = "first", lookAtMs: checkAtMs, outscoredSinceMs = null } = context.group(group.id);
  const election = nextPhase(context, group, before);
  if (election !== before) context.setGroup(group.id, { election, outscoredSinceMs: null });
  const leadEndsMs = outscoredSinceMs === null || election !== before ? 0 : outscoredSinceMs + leadMs(context, group);
  const dueMs = typeof election === "number" ? election : leadEndsMs;
  if (dueMs > context.now && dueMs < (checkAtMs ?? Infinity)) context.setGroup(group.id, { lookAtMs: dueMs });
}

function nextPhase(context: StepContext, group: GroupRecord, before: Election): Election {
  const { owner, movingTo } = context.group(group.id);
  if (!instancesOf(context.state, roleOf(group)).some((id) => works(context, id))) return "first";
  const isServed = owner !== null && isServedOn(context, group, owner);
  const phase = before === "done" && movingTo === null && !isServed ? "due" : before;
  if (!hasRunning(context.state, group.id)) {
    // While all decline, the wait has not begun. Otherwise the first to change its mind would win.
    const hasCandidate = context.state.nodeIds().some((node) => isServedOn(context, group, node));
    if (!hasCandidate && (phase !== "first" || whyElectionWaits(context, group) === null)) return "due";
    return phase === "due" ? context.now + intervalMs(context, group) + SCORE_DELIVERY_MS : phase;
  }
  const isStopping = context.state.someResourceOf(group.id, (id) => context.resource(id).state === "OfflinePending");
  return isServed && movingTo === null && !isStopping ? "done" : phase;
}

/** Why the primary is not chosen yet, as the end of a sentence "it waits: …"; null = nothing is waited for. */
export function whyElectionWaits(context: StepContext, group: GroupRecord): string | null {
  if (!isElected(context, group) || hasRunning(context.state, group.id)) return null;
  const { election = "first" } = context.group(group.id);
  if (election === "done" || (typeof election === "number" && election <= context.now)) return null;
  if (election !== "first") return "the instances must report their current scores first";
  // A start is limited by PendingTimeout, and a ScoreCommand that keeps failing declines, so this wait is bounded.
  const awaited = instancesOf(context.state, roleOf(group)).filter((id) =>
    works(context, id)
      ? scoreOf(context, id)?.value === "unknown"
      : isStarting(context, id) && (hasRunning(context.state, id) || context.state.tables.copyChecks.has(id)),
  );
  const nodes = awaited.map((id) => context.nodeName(context.group(id).owner!));
  return nodes.length === 0 ? null : `${nodes.join(", ")} must report a score first`;
}

/** Moves the primary to an instance with a higher score, when that is due. @returns whether it moves */
export function followScores(context: StepContext, group: GroupRecord): boolean {
  const { owner, movingTo, election, outscoredSinceMs = null } = context.group(group.id);
  if (!isElected(context, group) || owner === null || movingTo !== null) return false;
  const to = betterNode(context, group, owner);
  if (election === "done") {
    const sinceMs = to === null || !mayTakeOver(context, group, owner, to) ? null : (outscoredSinceMs ?? context.now);
    const isDue = sinceMs !== null && context.now >= sinceMs + leadMs(context, group);
    if (isDue || sinceMs !== outscoredSinceMs) context.setGroup(group.id, { outscoredSinceMs: isDue ? null : sinceMs });
    if (!isDue) return false;
  } else if (hasRunning(context.state, group.id) || whyElectionWaits(context, group) !== null) return false;
  if (to === null) return false;
  const why = `the instance on ${context.nodeName(to)} has the highest score (${scoreOn(context, group, to)})`;
  move(context, group, { to, kind: "move", why });
  return true;
}

/** A remark for an administrator who moves the primary away from the highest score; null = there is none to make. */
export function remarkOnScore(context: StepContext, group: GroupRecord, to: NodeId): string | null {
  const better = isElected(context, group) ? betterNode(context, group, to) : null;
  if (better === null) return null;
  const lead = duration(leadMs(context, group));
  return `${context.nodeName(better)} reports a higher score. If that lasts for ${lead}, the primary moves there.`;
}

function betterNode(context: StepContext, group: GroupRecord, than: NodeId): NodeId | null {
  const best = bestNode(context, group, than);
  if (best === null || !isServedOn(context, group, best)) return null;
  return scoreOn(context, group, best) > scoreOn(context, group, than) ? best : null;
}

/** The highest score may be on a node where the primary's own resources have failed. It does not go back there. */
function mayTakeOver(context: StepContext, group: GroupRecord, owner: NodeId, to: NodeId): boolean {
  const { announced, failedOn = [] } = context.group(group.id);
  if (announced !== "Online" || scoreOn(context, group, owner) < 0 || failedOn.includes(to)) return false;
  return whyLocked(context, group) === null && whyCopyForbidsMove(context, group, to) === null;
}

function intervalMs(context: StepContext, group: GroupRecord): number {
  const resources = scoredResources(context, roleOf(group));
  return Math.max(...resources.map((one) => numberPropertyOf(resourceProperties, one.properties, "ScoreInterval")));
}

/** Instances are asked at different moments, so a rising score such as a log position takes the lead in turns. */
function leadMs(context: StepContext, group: GroupRecord): number {
  return SCORE_LEAD_INTERVALS * intervalMs(context, group);
}
