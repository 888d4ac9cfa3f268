import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import type { ReplicaReport } from "../../model/replicas/members.ts";
import type { StepContext } from "../context/context.ts";
import { hostOf, isRestartDue } from "../placement/instances.ts";
import { whyLocked } from "../placement/locks.ts";
import { bestNode } from "../placement/placement.ts";
import { isServedOn } from "../placement/primary.ts";
import { positionOn, unfitness, whyNotReadable } from "../placement/replicas.ts";
import { hasRunning } from "../state/group-state.ts";
import { idOfInstance, instancesOf, isOfPrimary, primaryOf } from "../state/instances.ts";
import { replicaSetOf, reportOn, runningPrimary, sourceOf } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import { wantsAnything } from "../state/wanted.ts";
import { endInstance } from "./instances.ts";
import { changeOwner, isStopped, move } from "./moving.ts";
import { whyReplicasAreAwaited } from "./replica-election.ts";

/** How the primary and the read address of a replicated role follow the reports of its members. */

export function noteReplica(context: StepContext, resource: ResourceRecord, replica: ReplicaReport): void {
  const set = replicaSetOf(context.state, context.state.tables.groups.get(resource.group));
  if (set === null || JSON.stringify(replica) === JSON.stringify(context.resource(resource.id).replica)) return;
  context.setResource(resource.id, { replica });
  touchReplicaSet(context, set);
}

/** A restart may be waiting for its turn, the primary for a candidate, and the read address for a replica. */
export function touchReplicaSet(context: StepContext, { role, readers }: ReplicaSet): void {
  for (const id of [...instancesOf(context.state, role.id), idOfInstance(role.id, 0), ...readers])
    context.touched.add(id);
}

/** Called after a group was advanced. */
export function touchReplicaUsers(context: StepContext, group: GroupRecord): void {
  const set = replicaSetOf(context.state, group);
  if (set === null) return;
  for (const id of set.readers) context.touched.add(id);
  // Once, because each instance touches the primary in turn.
  if (isOfPrimary(group) && !hasRunning(context.state, group.id))
    context.once(`members of ${group.id}`, () => touchReplicaSet(context, set));
}

/** An instance gets a node before its role has members. @returns whether it has given up one that is none of them */
export function leaveNonMember(context: StepContext, group: GroupRecord): boolean {
  const set = isOfPrimary(group) ? null : replicaSetOf(context.state, group);
  const { owner, movingTo } = context.group(group.id);
  if (set === null || movingTo !== null || set.members.some(({ id }) => id === owner) || !isStopped(context, group))
    return false;
  changeOwner(context, group, null);
  return true;
}

/** @returns whether the group leaves its node */
export function followReplicas(context: StepContext, group: GroupRecord): boolean {
  const { state } = context;
  const { owner, movingTo, cause } = context.group(group.id);
  if (state.tables.replicaSets.size === 0 || owner === null || movingTo !== null) return false;
  if (!wantsAnything(state, group.id) || state.tables.preempted.has(group.id)) return false;
  const source = sourceOf(state, group);
  if (source !== null) return followReadable(context, group, source, owner);
  const set = replicaSetOf(state, group);
  if (set === null) return false;
  if (isOfPrimary(group)) return followBest(context, group, set, owner);
  if (!set.members.some(({ id }) => id === owner))
    return endInstance(context, group, "its replica was removed", cause ?? context.entry);
  if (isRestartDue(context, group)) switchOver(context, set, owner);
  return false;
}

/** The instance waits for that, so that the primary hands over while its server is still running. */
function switchOver(context: StepContext, set: ReplicaSet, from: NodeId): void {
  const primary = primaryOf(context.state, set.role.id);
  if (runningPrimary(context.state, set)?.node !== from || context.group(primary!.id).movingTo !== null) return;
  const to = bestNode(context, primary!, from);
  if (to === null || !isServedOn(context, primary!, to)) return;
  move(context, primary!, { to, kind: "move", why: `its instance on ${context.nodeName(from)} is being restarted` });
}

function followReadable(context: StepContext, group: GroupRecord, source: ReplicaSet, owner: NodeId): boolean {
  const problem = whyNotReadable(context, group, owner);
  const primary = context.group(idOfInstance(source.role.id, 0)).owner;
  const to = problem !== null || primary === owner ? bestNode(context, group, owner) : null;
  if (to === null || whyLocked(context, group) !== null) return false;
  const why =
    problem === null ? `${context.nodeName(to)} has a current replica` : `${context.nodeName(owner)} ${problem}`;
  move(context, group, { to, kind: "move", why });
  return true;
}

/** A primary that runs moves only to a fitter member. One that is about to start also goes to a higher position. */
function followBest(context: StepContext, group: GroupRecord, set: ReplicaSet, owner: NodeId): boolean {
  const isElection = !hasRunning(context.state, group.id) && context.group(group.id).election !== "done";
  if (isElection ? whyReplicasAreAwaited(context, group) !== null : unfitness(context, set, owner) === 0) return false;
  const to = bestNode(context, group, owner);
  if (to === null || !isServedOn(context, group, to)) return false;
  const from = context.nodeName(owner);
  const report = reportOn(context.state, set, owner);
  // The restart would send it straight back.
  const host = context.state.tables.groups.get(hostOf(context, group, to)!)!;
  if (report?.fitness !== "unfit" && isRestartDue(context, host)) return false;
  const gain = unfitness(context, set, owner) - unfitness(context, set, to);
  if (gain > 0) {
    const kind = report!.fitness === "unfit" && runningPrimary(context.state, set) !== null ? "failover" : "move";
    move(context, group, { to, kind, why: `on ${from}, ${report!.problem}` });
    return true;
  }
  if (!isElection || gain < 0 || positionOn(context, set, to) <= positionOn(context, set, owner)) return false;
  move(context, group, {
    to,
    kind: "move",
    why: `the replica on ${context.nodeName(to)} has received the most changes`,
  });
  return true;
}
