import { SOURCE } from "../../model/replicas/members.ts";
import type { MemberView, ReplicaSetView } from "../../model/replicas/views.ts";
import { nodesToGoTo } from "../placement/placement.ts";
import { isServedOn } from "../placement/primary.ts";
import { primaryOf } from "../state/instances.ts";
import { isOnHold } from "../state/on-hold.ts";
import { isComplete, isFollowing, isMemberUp, reportOn, runningPrimary } from "../state/replicas.ts";
import type { Member, ReplicaSet } from "../state/replicas.ts";
import type { ClusterState } from "../state/state.ts";
import { wantsAnything } from "../state/wanted.ts";
import { nodeName } from "./describe.ts";
import { contextOf } from "./query-context.ts";
import { awaitedCopy, conditionOn, problemOf } from "./replica-health.ts";

/** A replicated role, without the figures that only its members know. Reads only. */
export function describeReplicaSet(state: ClusterState, set: ReplicaSet): ReplicaSetView {
  const running = state.sight === null ? runningPrimary(state, set) : null;
  const primary = running && nodeName(state, running.node);
  const next = primary && nextPrimary(state, set);
  const awaited = awaitedCopy(state, set);
  const [problem] = set.members.flatMap((member) => problemOf(state, set, member) ?? []);
  return {
    name: set.role.name,
    resource: set.resource.name,
    primary,
    next,
    ...(isFollowing(set) && { follows: String(set.resource.privateProperties[SOURCE]) }),
    minimumCopies: set.minimumCopies,
    members: set.members.map((member) => describeMember(state, set, member, primary)),
    summary: awaited?.text ?? summaryOf(state, set, primary, next),
    command: (awaited ?? problem)?.command ?? null,
  };
}

function nextPrimary(state: ClusterState, { role }: ReplicaSet): string | null {
  const context = contextOf(state);
  const group = primaryOf(state, role.id)!;
  const node = isOnHold(state, role)
    ? undefined
    : nodesToGoTo(context, group).find((id) => isServedOn(context, group, id));
  return node === undefined ? null : nodeName(state, node);
}

function summaryOf(state: ClusterState, { role }: ReplicaSet, primary: string | null, next: string | null): string {
  if (state.sight !== null) return "The answering node has no majority, so the state of the copies is not known.";
  if (primary === null) return wantsAnything(state, role.id) ? "It has no primary now." : "It is set to offline.";
  const then =
    next !== null
      ? `${next} is promoted, unless another complete replica has received more`
      : isOnHold(state, role)
        ? "nothing is done until the hold is released"
        : "no replica can be promoted";
  return `If the primary on ${primary} fails, ${then}.`;
}

function describeMember(state: ClusterState, set: ReplicaSet, member: Member, primary: string | null): MemberView {
  const { id, node, isSynchronous } = member;
  const isKnown = state.sight === null;
  const report = isKnown ? reportOn(state, set, id) : null;
  const condition = report === null ? null : conditionOn(state, set, member);
  const own = problemOf(state, set, member)?.text ?? null;
  // What makes a member unfit is often the cause of its condition.
  const isBoth = condition !== null && own !== null && report?.fitness !== "fit";
  return {
    node,
    part: node === primary ? "primary" : isSynchronous ? "synchronous" : "asynchronous",
    activity: report?.activity ?? (isKnown && !isMemberUp(state, set, id) ? "stopped" : "unknown"),
    isComplete: isKnown && set.ledger.complete.length > 0 ? isComplete(state, set, member) : null,
    completeUntilWallMs: set.ledger.completeUntilWallMs[node] ?? null,
    problem: isBoth ? `${own}, and ${condition}` : (condition ?? own),
    restartFor: report?.restartFor ?? [],
    ...(report?.slots && { slots: report.slots }),
    figures: null,
  };
}
