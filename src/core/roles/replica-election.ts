import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { isStarting } from "../placement/instances.ts";
import { isServedOn } from "../placement/primary.ts";
import { hasRunning } from "../state/group-state.ts";
import { isOfPrimary } from "../state/instances.ts";
import type { Election } from "../state/records.ts";
import { instanceOn, isComplete, isMemberUp, replicaSetOf, reportOn, runningPrimary } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";

/**
 * When a replica is promoted. Any complete one is safe. The short wait for their positions only saves those that have
 * received more a rewind, during which the new primary would have fewer copies.
 */

const POSITIONS_MS = 300;
/** When no member was online, they must first start their servers. */
const FIRST_POSITIONS_MS = 10_000;
/** A service that restarts is back sooner, unless something is wrong. */
const SERVICE_RESTART_MS = 30_000;

/** Keeps the phase of the election, and its deadlines, in step with the group. */
export function noteReplicaElection(context: StepContext, group: GroupRecord): void {
  const set = isOfPrimary(group) ? replicaSetOf(context.state, group) : null;
  if (set === null) return;
  const {
    election: before = "first",
    awaitsRestartUntilMs: awaited = null,
    lookAtMs: checkAtMs,
  } = context.group(group.id);
  const awaitsRestartUntilMs = restartDeadline(context, set, awaited);
  if (awaitsRestartUntilMs !== awaited) context.setGroup(group.id, { awaitsRestartUntilMs });
  const election = nextPhase(context, group, set, before);
  if (election !== before) context.setGroup(group.id, { election });
  const deadlines = [typeof election === "number" ? election : 0, awaitsRestartUntilMs ?? 0];
  const dueMs = Math.min(...deadlines.filter((atMs) => atMs > context.now));
  if (dueMs < (checkAtMs ?? Infinity)) context.setGroup(group.id, { lookAtMs: dueMs });
}

/** A restart of the service is no reason to promote another member. */
function restartDeadline(context: StepContext, set: ReplicaSet, before: number | null): number | null {
  const primary = runningPrimary(context.state, set);
  if (primary === null) return before !== null && before > context.now ? before : null;
  return context.node(primary.node).keepsMachines === true ? (before ?? context.now + SERVICE_RESTART_MS) : null;
}

function nextPhase(context: StepContext, group: GroupRecord, set: ReplicaSet, before: Election): Election {
  if (!set.members.some(({ id }) => isMemberUp(context.state, set, id))) return "first";
  const { owner, movingTo } = context.group(group.id);
  const isServed = owner !== null && isServedOn(context, group, owner);
  // The target of a requested move is not up for election.
  const phase = before === "done" && movingTo === null && !isServed ? "due" : before;
  if (hasRunning(context.state, group.id)) {
    const isStopping = context.state.someResourceOf(group.id, (id) => context.resource(id).state === "OfflinePending");
    return isServed && movingTo === null && !isStopping ? "done" : phase;
  }
  if (!set.members.some(({ id }) => isServedOn(context, group, id))) return phase === "first" ? phase : "due";
  if (phase === "first") return context.now + FIRST_POSITIONS_MS;
  return phase === "due" ? context.now + POSITIONS_MS : phase;
}

/** Why no replica is promoted yet, as the end of a sentence "it waits: …"; null = nothing is waited for. */
export function whyReplicasAreAwaited(context: StepContext, group: GroupRecord): string | null {
  const { state } = context;
  const set = isOfPrimary(group) && !hasRunning(state, group.id) ? replicaSetOf(state, group) : null;
  const { election = "first" } = context.group(group.id);
  if (set === null || election === "done" || (typeof election === "number" && election <= context.now)) return null;
  // A member that is not fit would lose to any that is, whatever its position.
  const candidates = set.members.filter((member) => {
    const instance = instanceOn(state, set, member.id);
    const isThere = instance !== null && (isMemberUp(state, set, member.id) || isStarting(context, instance.id));
    return isThere && isComplete(state, set, member) && (reportOn(state, set, member.id)?.fitness ?? "fit") === "fit";
  });
  const awaited = candidates.filter(({ id }) => (reportOn(state, set, id)?.position ?? null) === null);
  if (candidates.length < 2 || awaited.length === 0) return null;
  return `${awaited.map(({ node }) => node).join(", ")} must report a position first`;
}
