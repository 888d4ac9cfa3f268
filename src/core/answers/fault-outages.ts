import type { Outage } from "../../model/explanations.ts";
import {
  DRBD_PING,
  GATEWAY_PROBE,
  LINK_TIMEOUT_MS,
  PATH_SWITCH_MS,
  PROMOTION_MS,
  REROUTE_MS,
  VOLUME_START_MS,
} from "../../model/fault-times.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { passesCoordinator } from "../../model/storage/volumes.ts";
import { allInterfaces } from "../networks/networks.ts";
import { belongsOn } from "../networks/role-adapters.ts";
import { reachableAddress } from "../networks/routes.ts";
import { protectedResources, tenths } from "../roles/takeover-waits.ts";
import { bridgesOf } from "../state/bridges.ts";
import { steppedMembers } from "../state/cluster-properties.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { replicatedDisks } from "../state/disk-copies.ts";
import { idOfInstance, instancesOf, isOfPrimary, roleOf } from "../state/instances.ts";
import { compareText } from "../state/order.ts";
import { replicaSetOf, replicaSets, runningPrimary } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import { ClusterState } from "../state/state.ts";
import type { SharedVolume } from "../state/volumes.ts";
import { sharedVolumes, usersOfVolume } from "../state/volumes.ts";
import { CLOSING_MS, UNREACHABLE_MS } from "../storage/mount-steps.ts";
import { deviceHangNoticedMs, hangNoticedMs, lossNoticedMs, timeoutOf } from "./check-times.ts";
import { unreachableNoticedMs } from "./client-checks.ts";
import { groupRow, nodeName } from "./describe.ts";
import { failoverTimeOf } from "./failover-time.ts";
import type { Unusable } from "./fault-reports.ts";
import { trafficAfter, unusableAfter } from "./fault-reports.ts";
import type { Fault, StorageAccess } from "./faults.ts";
import { isLostForAll } from "./faults.ts";
import { contextOf } from "./query-context.ts";
import { completeMembers } from "./replica-health.ts";
import { directUsersOf, storageClientsByRole, storageText, volumeClientsOf } from "./shared-fates.ts";
import { startQueues } from "./start-queue.ts";
import type { StartQueue } from "./start-queue.ts";
import { claimRank, claimTimeOf } from "./tie-break.ts";

/** For "what if?": what the clients of each role would notice of a fault, and for how long. */

/** A fault, and what the core has made of it. */
export interface RehearsedFault {
  readonly fault: Fault;
  readonly before: ClusterState;
  /** The state after the fault; null = the cluster has stopped. */
  readonly after: ClusterState | null;
  /** For each group that was started again: how long the core waited with that, after it learned of the fault. */
  readonly startedMs: ReadonlyMap<GroupId, number>;
}

interface Interruption {
  readonly group: GroupId;
  readonly waitMs: number | null;
  /** A clause. */
  readonly why: string;
}

/** Measured: until the nodes have read and reported a change of their links. */
const REPORT_MS = 1_500;
/** A shorter delay by other roles is within the error of the other times. */
const QUEUE_MS_MIN = 100;
const DRBD_LOSS_MS = DRBD_PING.intervalMs + DRBD_PING.timeoutMs;

/** One for each cause, so a role may have several. */
export function outagesOf(rehearsed: RehearsedFault): Outage[] {
  const { before, after, startedMs } = rehearsed;
  const { groups } = before.tables;
  const serving = new Set(groups.keys().filter((id) => isServing(before, id)));
  const direct =
    after === null
      ? [...serving].map((group) => ({ group, waitMs: null, why: "the cluster has stopped" }))
      : interruptionsOf({ ...rehearsed, after }, [...serving]);
  const served = storageClientsByRole(before);
  const indirect = direct.flatMap(({ group: server, waitMs }) =>
    [...volumeClientsOf(before, server), ...(served.get(server) ?? [])].map((group) => ({
      group,
      waitMs: waitMs === null ? null : waitMs + (startedMs.has(server) ? VOLUME_START_MS : 0),
      why: `its I/O waits for '${groups.get(server)!.name}'`,
    })),
  );
  return [...direct, ...indirect]
    .filter(({ group }) => serving.has(group))
    .map(({ group, waitMs, why }) => ({
      group: groups.get(roleOf(groups.get(group)!))!.name,
      waitMs,
      text: `${lengthText(waitMs)}: ${why}.`,
    }));
}

function lengthText(waitMs: number | null): string {
  return waitMs === null ? "Until the repair" : waitMs === 0 ? "Only for its start" : `About ${tenths(waitMs)} s`;
}

/** The longest outage of each role, by name. */
export function longestOutages(all: readonly Outage[]): Outage[] {
  const lengthOf = ({ waitMs }: Outage): number => waitMs ?? Number.POSITIVE_INFINITY;
  return [...Map.groupBy(all, ({ group }) => group).values()]
    .map((some) => some.reduce((longest, one) => (lengthOf(one) > lengthOf(longest) ? one : longest)))
    .sort((left, right) => compareText(left.group, right.group));
}

function onlineResources(state: ClusterState, group: GroupId): number {
  return state.resourceIdsOf(group).filter((id) => state.tables.resourceRuntime.get(id)?.state === "Online").length;
}

/** Whether the group has anything online that clients could use. */
export function isServing(state: ClusterState, group: GroupId): boolean {
  return state.tables.groups.get(group)?.name !== AVAILABLE_STORAGE && onlineResources(state, group) > 0;
}

interface Survived extends RehearsedFault {
  readonly after: ClusterState;
}

/** The nodes that have left the view, and how long the others take to form the next one. */
interface ViewChange {
  readonly lost: readonly NodeId[];
  readonly viewMs: number;
}

function interruptionsOf(rehearsed: Survived, serving: readonly GroupId[]): Interruption[] {
  const { before, after, fault } = rehearsed;
  const left = steppedMembers(after).map(({ node }) => node);
  const lost = steppedMembers(before).flatMap(({ node }) => (left.includes(node) ? [] : [node]));
  const claimMs = lost.length === 0 ? 0 : claimTimeOf(before, lost, () => claimRank(before, left));
  const change = { lost, viewMs: (before.failoverWaits?.detectionMs ?? 0) + claimMs };
  const unusable = Map.groupBy(unusableAfter(before, fault), ({ resource }) => resource.group);
  const queues = startQueues(
    after,
    serving.filter((group) => rehearsed.startedMs.has(group) && lost.includes(groupRow(before, group).owner!)),
  );
  const paused = claimMs === 0 ? [] : serving;
  return [
    ...serving
      .flatMap((group) => restartOf(rehearsed, change, group, unusable.get(group) ?? []) ?? [])
      .map((one) => withQueue(withPromotion(before, one), queues.get(one.group))),
    ...paused.map((group) => ({ group, waitMs: change.viewMs, why: "it pauses until the witness has voted" })),
    ...storageWaits(rehearsed),
    ...replicatedDisks(before).flatMap((disk) => replicationWait(rehearsed, change, disk) ?? []),
    ...replicaSets(before).flatMap((set) => commitWait(rehearsed, change, set) ?? []),
    ...sharedVolumes(before).flatMap((volume) => volumeWaits(rehearsed, change, volume)),
    ...cutOffFromClients(rehearsed),
    ...behindFirewall(rehearsed),
  ];
}

function withPromotion(state: ClusterState, one: Interruption): Interruption {
  const isReplicated = replicaSetOf(state, state.tables.groups.get(one.group)) !== null;
  return isReplicated && one.waitMs !== null ? { ...one, waitMs: one.waitMs + PROMOTION_MS } : one;
}

function withQueue(one: Interruption, queue: StartQueue | undefined): Interruption {
  if (one.waitMs === null || queue === undefined || queue.delayMs < QUEUE_MS_MIN) return one;
  const { delayMs, others } = queue;
  const roles = others === 1 ? "1 other role that starts" : `${others} other roles that start`;
  return {
    ...one,
    waitMs: one.waitMs + delayMs,
    why: `${one.why}. Of this, up to ${tenths(delayMs)} s are spent waiting for ${roles} before it or at the same time`,
  };
}

const WHEN_OFF = "when its node is known to be off";

/** The restart that the fault causes; null = the group keeps running. */
function restartOf(
  { before, after, fault, startedMs }: Survived,
  { lost, viewMs }: ViewChange,
  group: GroupId,
  unusable: readonly Unusable[],
): Interruption | null {
  const record = before.tables.groups.get(group)!;
  // Clients use the addresses of the primary and of the readers, which are groups of their own.
  if (!isOfPrimary(record) && replicaSetOf(before, record) !== null) return null;
  const from = groupRow(before, group).owner!;
  const { owner: to, reason } = groupRow(after, group);
  if (to === null || lost.includes(to) || onlineResources(after, group) < onlineResources(before, group)) {
    const instances = instancesOf(after, roleOf(record));
    if (instances.includes(group) && instances.some((id) => id !== group && isServing(after, id)))
      return { group, waitMs: viewMs, why: "the clients of one instance must reconnect to another" };
    const why = reason.text.replace(/^It\b/, "it").replace(/\.$/, "");
    // The reason of a role that has a new owner names only the move.
    const isUnfenced =
      to !== null && to !== from && lost.includes(from) && failoverTimeOf(before, record)?.waitMs === null;
    return { group, waitMs: null, why: isUnfenced ? `it fails over to ${nodeName(after, to)} ${WHEN_OFF}` : why };
  }
  const waitedMs = startedMs.get(group);
  if (waitedMs === undefined) return null;
  const what = to === from ? `it restarts on ${nodeName(after, to)}` : `it fails over to ${nodeName(after, to)}`;
  const noticed = (ms: number, more = ""): Interruption => ({ group, waitMs: ms + waitedMs, why: what + more });
  if (lost.includes(from)) {
    const takeoverMs = failoverTimeOf(before, record)?.waitMs;
    if (takeoverMs === null) return { group, waitMs: null, why: `${what} ${WHEN_OFF}` };
    const hasPrograms = protectedResources(before, group).some(({ protection }) => protection !== "gatedNetwork");
    const killedMs = fault.isServiceOnly && hasPrograms ? (before.failoverWaits?.permitMs ?? 0) : 0;
    return { group, waitMs: Math.max(takeoverMs ?? 0, killedMs, viewMs + waitedMs), why: what };
  }
  if (fault.failing !== null) {
    const hangMs = hangNoticedMs(before, fault.failing);
    return hangMs === null
      ? noticed(0, `. '${fault.failing.name}' has no health check, so a hang would not be noticed`)
      : noticed(hangMs, `. Of this, the health checks need up to ${tenths(hangMs)} s to notice a hang`);
  }
  if (fault.blocked !== null) return noticed(unreachableNoticedMs(before), ", when other nodes no longer reach it");
  const own = unusable.filter(({ node }) => node === from);
  // A role cannot stop before the I/O to its storage has failed.
  if (own.length > 0 && own.every(({ lacks }) => lacks === "bridge"))
    return {
      ...noticed(lossNoticedMs(own[0]!)),
      why: `it begins to migrate to ${nodeName(after, to)}, because ${own[0]!.why}`,
    };
  if (own.length > 0) return noticed(Math.max(...own.map(lossNoticedMs)), `, because ${own[0]!.why}`);
  return noticed(lost.length > 0 ? viewMs : linkLossMs(before));
}

/** A lost carrier is reported after one token, and a silent link when corosync gives it up. */
function linkLossMs(state: ClusterState): number {
  // Two nodes need the gateway to find out whose cable it is.
  const probeMs = steppedMembers(state).length > 2 ? 0 : GATEWAY_PROBE.rounds * GATEWAY_PROBE.roundMs + REPORT_MS;
  return Math.max(state.failoverWaits?.tokenMs ?? 0, LINK_TIMEOUT_MS + REPORT_MS + probeMs);
}

function storageWaits({ before, fault }: Survived): Interruption[] {
  const on = ({ storage, node }: StorageAccess): GroupId[] =>
    directUsersOf(before, storage).flatMap(({ group }) => (groupRow(before, group).owner === node ? [group] : []));
  const gone = fault.lostAccess.filter(({ storage }) => isLostForAll(before, fault, storage));
  return [
    ...gone.flatMap((one) =>
      on(one).map((group) => ({ group, waitMs: null, why: `it waits for ${storageText(one.storage)}` })),
    ),
    ...fault.lostPaths.flatMap((one) => {
      const why = `its I/O may wait for another path to ${storageText(one.storage)}`;
      return on(one).map((group) => ({ group, waitMs: PATH_SWITCH_MS, why }));
    }),
  ];
}

function replicationWait(
  { before, fault }: Survived,
  { lost, viewMs }: ViewChange,
  { resource, ledger }: ReplicatedDisk,
): Interruption | null {
  const { group, name } = resource;
  const { owner } = groupRow(before, group);
  if (owner === null || lost.includes(owner)) return null;
  const gone = lost.flatMap((node) => copyOn(ledger.complete, nodeName(before, node)) ?? []);
  const failed = fault.lostCopies?.disk.resource.id === resource.id ? fault.lostCopies.copies : [];
  const left = ledger.complete.filter((copy) => !gone.includes(copy) && !failed.includes(copy));
  if (left.length === 0) return { group, waitMs: null, why: `disk '${name}' has no complete copy left` };
  if (copyOn(failed, nodeName(before, owner)) !== undefined) {
    const waitMs = deviceHangNoticedMs(before, resource);
    return {
      group,
      waitMs,
      why: `if the device hangs, its I/O waits. After an error, '${name}' uses the other copy at once`,
    };
  }
  const traffic = trafficAfter(before, resource, fault);
  if (left.length === ledger.complete.length && traffic === null) return null;
  const how = traffic === "moves" ? "on another network" : "with one copy";
  const why = `its writes wait until disk '${name}' continues ${how}`;
  return { group, waitMs: Math.max(DRBD_LOSS_MS, gone.length > 0 ? viewMs : 0), why };
}

/** A primary acknowledges nothing until the log has struck a complete replica that does not answer. */
function commitWait(
  { before, after, fault }: Survived,
  { lost, viewMs }: ViewChange,
  set: ReplicaSet,
): Interruption | null {
  const group = idOfInstance(set.role.id, 0);
  const primary = runningPrimary(before, set)?.node;
  if (primary === undefined) return null;
  const complete = completeMembers(before, set);
  const left = complete.filter(({ id }) => !lost.includes(id));
  if (left.length < complete.length && left.length > 0 && left.length < set.minimumCopies)
    return { group, waitMs: null, why: `its commits wait for ${set.minimumCopies} complete copies (MinimumCopies)` };
  const [replica] = complete.filter(({ id }) => {
    if (id === primary) return false;
    const isRerouted = reachableAddress(before, primary, id) !== reachableAddress(after, primary, id);
    const hangs =
      fault.failing !== null &&
      groupRow(before, fault.failing.group).owner === id &&
      roleOf(before.tables.groups.get(fault.failing.group)!) === set.role.id;
    return lost.includes(id) || isRerouted || hangs;
  });
  if (replica === undefined || lost.includes(primary)) return null;
  const waitMs = lost.includes(replica.id) ? viewMs : timeoutOf(set, "ReplicaTimeout");
  return { group, waitMs, why: `its commits wait until the replica on ${replica.node} is dropped` };
}

function volumeWaits(
  { before, after, fault }: Survived,
  { lost, viewMs }: ViewChange,
  volume: SharedVolume,
): Interruption[] {
  const accesses = usersOfVolume(before, volume.name);
  const users = accesses.map(({ group }) => group);
  const waits = `its I/O to volume '${volume.name}' waits`;
  if (!passesCoordinator(volume)) {
    const isCutOff = unusableAfter(before, fault).some(
      ({ resource, node }) =>
        accesses.some(({ id }) => id === resource.id) && groupRow(before, resource.group).owner === node,
    );
    if (lost.length === 0 && !isCutOff) return [];
    const waitMs = (lost.length > 0 ? viewMs : UNREACHABLE_MS) + VOLUME_START_MS;
    return users.map((group) => ({ group, waitMs, why: `${waits} for files that a lost mount had open` }));
  }
  const traffic = lost.length > 0 ? null : trafficAfter(before, volume.server, fault);
  if (traffic === null) return [];
  const crosses = (state: ClusterState, group: GroupId): boolean => {
    const ends = [group, volume.group.id].map((id) => groupRow(state, id).owner);
    return ends[0] !== ends[1] && ends.includes(fault.cable!.node);
  };
  const wait =
    traffic === "moves"
      ? { waitMs: REROUTE_MS, why: `${waits} for another network` }
      : { waitMs: UNREACHABLE_MS + CLOSING_MS, why: `${waits}, because it has no other network. Then the role moves` };
  return users.filter((group) => crosses(before, group) || crosses(after, group)).map((group) => ({ group, ...wait }));
}

/** Roles that stay online behind the cut cable. */
function cutOffFromClients({ after, fault: { cable } }: Survived): Interruption[] {
  if (cable === null) return [];
  const context = contextOf(after);
  const own = allInterfaces(after).filter(({ node }) => node === cable.node);
  const isCutOff = (resource: ResourceRecord): boolean => {
    if (bridgesOf(after, resource).some((bridge) => cable.adapters.includes(bridge))) return true;
    const carriers = own.filter((one) => belongsOn(context, resource, one));
    return carriers.length > 0 && carriers.every(({ adapter }) => cable.adapters.includes(adapter));
  };
  const why = `it stays on ${nodeName(after, cable.node)}, where clients do not reach it`;
  return after
    .groupIdsOwnedBy(cable.node)
    .filter((group) => context.resourcesOf(group).some(isCutOff))
    .map((group) => ({ group, waitMs: null, why }));
}

/** A role that stays where its clients are dropped. */
function behindFirewall({ before, after, fault: { blocked } }: Survived): Interruption[] {
  const owner = blocked && groupRow(after, blocked.id).owner;
  if (blocked === null || owner === null || owner !== groupRow(before, blocked.id).owner) return [];
  const stays =
    after.tables.unreachable.get(blocked.id)?.stays ?? "no other node would notice that clients cannot reach it";
  return [{ group: blocked.id, waitMs: null, why: `it stays on ${nodeName(after, owner)}, because ${stays}` }];
}
