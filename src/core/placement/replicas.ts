import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { FITNESSES } from "../../model/replicas/members.ts";
import type { StepContext } from "../context/context.ts";
import { isOfPrimary } from "../state/instances.ts";
import {
  instanceOn,
  isComplete,
  isMemberUp,
  replicaSetOf,
  reportOn,
  runningPrimary,
  sourceOf,
  whyNoCompleteReplica,
  whySlotsStay,
} from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import { wantsAnything } from "../state/wanted.ts";

/** Where the primary and the read address of a replicated role may be, and where they are best. */

/** As the end of a sentence "node X …"; null = its replica is no obstacle, or the group has no replicas. */
export function whyNotPromotable(context: StepContext, primary: GroupRecord, node: NodeId): string | null {
  const { state } = context;
  const set = isOfPrimary(primary) ? replicaSetOf(state, primary) : null;
  if (set === null) return null;
  const stale = whyNoCompleteReplica(state, primary, node);
  // An unfit primary is better than none, so it leaves only for another one.
  if (stale !== null || runningPrimary(state, set)?.node === node) return stale;
  const isAwaited = (context.group(primary.id).awaitsRestartUntilMs ?? 0) > context.now;
  if (isAwaited && set.ledger.node !== null && set.ledger.node !== context.nodeName(node))
    return `waits for the service of ${set.ledger.node} to restart`;
  const report = reportOn(state, set, node);
  return report?.fitness === "unfit" ? `cannot be promoted, because ${report.problem}` : null;
}

/** 0 is best. */
export function unfitness(context: StepContext, set: ReplicaSet, node: NodeId): number {
  return FITNESSES.indexOf(reportOn(context.state, set, node)?.fitness ?? "fit");
}

/** -1 = the member has not reported one. */
export function positionOn(context: StepContext, set: ReplicaSet, node: NodeId): number {
  return reportOn(context.state, set, node)?.position ?? -1;
}

/** For a group with ReadsFrom, as the end of a sentence "node X …"; null = it may serve there, or it has none. */
export function whyNotReadable(context: StepContext, group: GroupRecord, node: NodeId): string | null {
  const set = sourceOf(context.state, group);
  if (set === null) return null;
  const instance = instanceOn(context.state, set, node);
  const isEnding = instance !== null && context.state.tables.preempted.has(instance.id);
  if (instance?.server?.state !== "Online" || isEnding) return `has no running replica of '${set.role.name}'`;
  const primary = runningPrimary(context.state, set);
  if (primary?.node === node && primary.state === "Online") return null;
  const isReadable = reportOn(context.state, set, node)?.isReadable ?? isPlannedReplica(context, set, node);
  return isReadable ? null : `has a replica of '${set.role.name}' that is not within MaximumLag`;
}

/** Only in a rehearsal is a member online without a report. */
function isPlannedReplica({ state }: StepContext, set: ReplicaSet, node: NodeId): boolean {
  return set.members.some((member) => member.id === node && isComplete(state, set, member));
}

/** Why a drain must not stop this instance, as a clause; null = it may, or the group is no member. */
export function whyMemberStays(context: StepContext, group: GroupRecord): string | null {
  const { state } = context;
  const set = isOfPrimary(group) ? null : replicaSetOf(state, group);
  const { owner } = context.group(group.id);
  const own = set?.members.find(({ id }) => id === owner);
  if (set === null || own === undefined || context.node(own.id).leaving) return null;
  if (!wantsAnything(state, group.id) || !isComplete(state, set, own)) return null;
  const slots = runningPrimary(state, set)?.node === own.id ? whySlotsStay(state, set) : null;
  if (slots !== null) return slots;
  const others = set.members.filter((one) => {
    const stays = isMemberUp(state, set, one.id) && !state.tables.preempted.has(instanceOn(state, set, one.id)!.id);
    return one !== own && stays && isComplete(state, set, one) && unfitness(context, set, one.id) < 2;
  });
  if (others.length >= set.minimumCopies) return null;
  return others.length === 0
    ? "no other node has a complete replica that could be promoted"
    : `commits would wait, because fewer than ${set.minimumCopies} copies would be left (MinimumCopies)`;
}
