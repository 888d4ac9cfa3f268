import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf } from "../../model/properties.ts";
import type { ReplicaLedger } from "../../model/replicas/ledger.ts";
import { READS_FROM, replicaProperties, SOURCE } from "../../model/replicas/members.ts";
import type { ReplicaReport } from "../../model/replicas/members.ts";
import { replicationPartOf } from "../../model/resource-types.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { hasRunning } from "./group-state.ts";
import { idOfInstance, instancesOf, isOfPrimary, roleOf } from "./instances.ts";
import { foldName } from "./order.ts";
import type { ResourceRow } from "./records.ts";
import type { ClusterState } from "./state.ts";
import { wantsAnything } from "./wanted.ts";

/** Queries about roles whose servers replicate their own data. */

export interface Member {
  readonly id: NodeId;
  readonly node: string;
  readonly isSynchronous: boolean;
}

export interface ReplicaSet {
  readonly role: GroupRecord;
  /** The server, in the first instance. */
  readonly resource: ResourceRecord;
  readonly ledger: ReplicaLedger;
  readonly members: readonly Member[];
  readonly minimumCopies: number;
  readonly readers: readonly GroupId[];
}

/** The possible owners of a server. */
export function membersOf(state: ClusterState, { possibleOwners, privateProperties }: ResourceRecord): Member[] {
  const asynchronous = ((privateProperties["AsynchronousReplicas"] ?? []) as readonly string[]).map(foldName);
  return (possibleOwners ?? []).map((id) => {
    const node = state.tables.nodes.get(String(id))?.name ?? "";
    return { id, node, isSynchronous: !asynchronous.includes(foldName(node)) };
  });
}

/** @param group the role, one of its instances, or its primary. @returns null for every other group */
export function replicaSetOf(state: ClusterState, group: GroupRecord | undefined): ReplicaSet | null {
  const { groups, replicaSets: rows, resources } = state.tables;
  const row = group === undefined || rows.size === 0 ? undefined : rows.get(roleOf(group));
  const resource = resources.get(row?.resource ?? "");
  if (row === undefined || resource === undefined) return null;
  return {
    ...row,
    role: groups.get(resource.group)!,
    resource,
    members: membersOf(state, resource),
    minimumCopies: numberPropertyOf(replicaProperties, resource.privateProperties, "MinimumCopies"),
  };
}

export function replicaSets(state: ClusterState): ReplicaSet[] {
  const { groups, replicaSets: rows } = state.tables;
  return rows.keys().flatMap((id) => replicaSetOf(state, groups.get(id)) ?? []);
}

/** Whether its members follow servers outside the cluster, so that it has no primary yet. */
export function isFollowing({ resource }: ReplicaSet): boolean {
  return Boolean(resource.privateProperties[SOURCE]);
}

/** For members that are removed, as a sentence. */
export function whereDataStay({ resource, members }: ReplicaSet, nodes = members.map(({ node }) => node)): string {
  return `The data stay in ${resource.privateProperties["Directory"]} on ${nodes.join(", ")}, until you delete them.`;
}

/** The role whose readers this group serves; null = it has no ReadsFrom. */
export function sourceOf(state: ClusterState, group: GroupRecord): ReplicaSet | null {
  const name = group.properties[READS_FROM];
  return name === undefined
    ? null
    : replicaSetOf(state, state.tables.groups.get(state.groupIdNamed(String(name)) ?? ""));
}

/** The instance that has the node, with the run-time state of its server; null = none has. */
export function instanceOn(state: ClusterState, { role, resource }: ReplicaSet, node: NodeId) {
  const { groups, groupRuntime, resourceRuntime } = state.tables;
  const id = instancesOf(state, role.id).find((one) => groupRuntime.get(one)?.owner === node);
  if (id === undefined) return null;
  const number = groups.get(id)!.instance?.number;
  return { id, server: resourceRuntime.get(number === undefined ? resource.id : idOfInstance(resource.id, number)) };
}

/**
 * The report of a member; null = the member is not online, or has not reported. A rehearsal assumes starts without
 * reports.
 */
export function reportOn(state: ClusterState, set: ReplicaSet, node: NodeId): ReplicaReport | null {
  const server = instanceOn(state, set, node)?.server;
  return server?.state === "Online" ? (server.replica ?? null) : null;
}

export function isMemberUp(state: ClusterState, set: ReplicaSet, node: NodeId): boolean {
  return instanceOn(state, set, node)?.server?.state === "Online";
}

/** The node on which the resource that promotes may be running, and that resource's state; null = there is none. */
export function runningPrimary(
  state: ClusterState,
  { role }: ReplicaSet,
): { readonly node: NodeId; readonly state: ResourceRow["state"] } | null {
  const { groupRuntime, resourceRuntime, resources } = state.tables;
  const group = idOfInstance(role.id, 0);
  const id = state.resourceIdsOf(group).find((one) => replicationPartOf(resources.get(one)!.type) === "primary");
  const node = groupRuntime.get(group)?.owner ?? null;
  const now = resourceRuntime.get(id ?? "")?.state ?? "Offline";
  return node === null || now === "Offline" || now === "Failed" ? null : { node, state: now };
}

export function hasReplicatedPrimary(state: ClusterState, node: NodeId): boolean {
  return replicaSets(state).some((set) => runningPrimary(state, set)?.node === node);
}

/** Whether the list has a copy on the node, and the member has not reported that its data are others. */
export function isComplete(state: ClusterState, set: ReplicaSet, { id, node }: Member): boolean {
  const listed = copyOn(set.ledger.complete, node);
  const report = reportOn(state, set, id);
  return listed !== undefined && (report === null || report.copy === listed);
}

/** Whether it is the primary of a role that follows a source. */
export function awaitsTakeOver(state: ClusterState, group: GroupRecord): boolean {
  const set = isOfPrimary(group) ? replicaSetOf(state, group) : null;
  return set !== null && isFollowing(set);
}

/** A read address waits at each start of its role, and an instance for which no member is left waits always. */
export function isWaitOrdinary(state: ClusterState, group: GroupRecord): boolean {
  if (awaitsTakeOver(state, group)) return true;
  const set = isOfPrimary(group) ? null : replicaSetOf(state, group);
  if (set === null) return sourceOf(state, group) !== null;
  return set.members.every(({ id }) => instanceOn(state, set, id) !== null);
}

/** Why a replicated primary cannot be on a node, as the end of a sentence "node X …"; null = it can, or it is none. */
export function whyNoCompleteReplica(state: ClusterState, group: GroupRecord, node: NodeId): string | null {
  const set = isOfPrimary(group) ? replicaSetOf(state, group) : null;
  if (set === null) return null;
  const member = set.members.find(({ id }) => id === node);
  if (member === undefined) return "has no replica of it";
  if (set.ledger.chosen?.node === member.node || isComplete(state, set, member)) return null;
  if (copyOn(set.ledger.complete, member.node) !== undefined) return "has lost its data";
  if (set.ledger.complete.length === 0) return "has no copy that is known to be complete";
  return member.isSynchronous ? "has a replica that may lack commits" : "has only an asynchronous replica";
}

/**
 * Why a promotion would lose replication slots of other programs, as a clause; null = it would lose none.
 *
 * @param to default: any complete replica
 */
export function whySlotsStay(state: ClusterState, set: ReplicaSet, to?: NodeId): string | null {
  const from = runningPrimary(state, set)?.node;
  const [local] = (from === undefined ? null : reportOn(state, set, from))?.localSlots ?? [];
  if (local === undefined) return whySlotsLag(state, set, to);
  return `the replication slot '${local}' cannot follow the primary, so its client would need a new one`;
}

function whySlotsLag(state: ClusterState, set: ReplicaSet, to?: NodeId): string | null {
  const from = runningPrimary(state, set)?.node;
  const wanted = (from === undefined ? null : reportOn(state, set, from))?.slots ?? [];
  for (const member of wanted.length === 0 ? [] : set.members) {
    const { id, node } = member;
    const isTarget = to === undefined ? isComplete(state, set, member) && isMemberUp(state, set, id) : id === to;
    const missing = wanted.find((name) => reportOn(state, set, id)?.slots?.includes(name) !== true);
    if (isTarget && missing !== undefined)
      return `${node} has no copy of the replication slot '${missing}' yet, which it gets while its client runs`;
  }
  return null;
}

/** The same for any group. Only the primary of a replicated role has slots. */
export function whySlotsForbidMove(state: ClusterState, group: GroupRecord, to?: NodeId): string | null {
  const set = isOfPrimary(group) ? replicaSetOf(state, group) : null;
  return set && whySlotsStay(state, set, to);
}

/** Why an update run must not take this member, or the next node, as a clause; null = it may. */
export function whyReplicasLag(state: ClusterState, node: NodeId): string | null {
  for (const set of replicaSets(state)) {
    if (!wantsAnything(state, set.role.id) || !set.members.some(({ id }) => id === node)) continue;
    // A paused node gets its instance only when it is resumed.
    const behind = set.members.find(
      (one) => one.isSynchronous && !isComplete(state, set, one) && !state.tables.nodes.get(String(one.id))!.paused,
    );
    if (behind !== undefined) return `the replica of '${set.role.name}' on ${behind.node} is not complete`;
    const slots = whySlotsLag(state, set);
    if (slots !== null) return slots;
  }
  return null;
}

/** Replicas come before the primary: it then moves only once, and they already have any value that it needs raised. */
export function instancesInRestartOrder(state: ClusterState, role: GroupId): readonly GroupId[] {
  const instances = instancesOf(state, role);
  const primary = idOfInstance(role, 0);
  if (!state.tables.replicaSets.has(role) || !hasRunning(state, primary)) return instances;
  const { groupRuntime } = state.tables;
  const isPrimary = (id: GroupId): boolean => groupRuntime.get(id)?.owner === groupRuntime.get(primary)?.owner;
  return instances.toSorted((left, right) => Number(isPrimary(left)) - Number(isPrimary(right)));
}

/** Whether the instance has a synchronous replica that is on its way back to the list, without a fault. */
export function isReplicaReturning(state: ClusterState, instance: GroupId): boolean {
  const set = replicaSetOf(state, state.tables.groups.get(instance));
  const member = set?.members.find(({ id }) => id === state.tables.groupRuntime.get(instance)?.owner);
  if (set === null || member?.isSynchronous !== true) return false;
  const report = reportOn(state, set, member.id);
  const primary = runningPrimary(state, set);
  if (report?.fitness !== "fit" || primary === null || primary.node === member.id) return false;
  // After a quick restart it is still on the list, but commits wait for it.
  return !isComplete(state, set, member) || report.activity !== "following";
}

/** Whether the role has a primary, and the instance a replica that does not follow it. */
export function isReplicaMissing(state: ClusterState, instance: GroupId): boolean {
  const set = replicaSetOf(state, state.tables.groups.get(instance));
  const member = set?.members.find(({ id }) => id === state.tables.groupRuntime.get(instance)?.owner);
  if (set === null || member === undefined) return false;
  const primary = runningPrimary(state, set);
  if (primary === null || primary.node === member.id) return false;
  const report = reportOn(state, set, member.id);
  return report?.activity !== "following" || report.fitness === "unfit";
}
