import { NODE_SILENT, VIEW_ACTIVE, VOTES_CHANGED } from "./event-details.ts";
import type { EventLevel } from "./event-levels.ts";
import type { EventId, GroupId, ResourceId } from "./identifiers.ts";

/** A local event of one node. It is not in the replicated log, so its epoch is 0. */
export function isOwnEvent(id: string): boolean {
  return id.startsWith("0.");
}

/** The kinds of objects that the filters of logs follow through renames. */
export type NamedKind = "role" | "resource" | "user";

/** The creation, rename or deletion of an object. */
export interface ObjectChange {
  readonly kind: NamedKind;
  readonly what: "created" | "renamed" | "deleted";
  /** After a rename, the new one. */
  readonly name: string;
  /** Only for a rename. */
  readonly formerName?: string;
}

/** One line of the history of a cluster: every node that handles the same entry makes the same event. */
export interface ClusterEvent {
  readonly id: EventId;
  /** Number in the catalogue; where the meaning is Windows', Windows' number (Windows: event numbers). */
  readonly code: number;
  readonly level: EventLevel;
  /** The event or entry that led to this one. */
  readonly cause: EventId | null;
  readonly wallTimeMs: number;
  readonly clusterTimeMs: number;
  /** Names of the objects it speaks of. */
  readonly node: string | null;
  readonly group: string | null;
  readonly resource: string | null;
  /** The id of that role. Local events lack it, and so do those that were made below functional level 8. */
  readonly groupId?: GroupId;
  /** The id of that resource, likewise. */
  readonly resourceId?: ResourceId;
  /** Set if it reports such a change, from functional level 8. */
  readonly change?: ObjectChange;
  /** Which instance, interface, network or problem it is about, where the names above do not identify it. */
  readonly subject?: string;
  /** A whole sentence. */
  readonly text: string;
  /** The one command that helps, where something is wrong. */
  readonly next: string | null;
  /** A measured interval in wall time, reported after it is over. */
  readonly lasted?: { readonly fromMs: number; readonly untilMs: number };
}

interface EventDefinition {
  readonly code: number;
  readonly level: EventLevel;
  readonly title: string;
  readonly needsPerson?: true;
}

/**
 * For an event after which something stays down, undone or wrong until a person acts. It is an error, the compiler asks
 * for its command, and alerts never suppress it as a repeat.
 */
const NEEDS_PERSON = { level: "error", needsPerson: true } as const;

/** Every event there is. Codes are never reused; own codes start at 20000. */
export const EventCatalogue = {
  NodeDown: { code: 1135, level: "critical", title: "a node dropped out of the cluster" },
  QuorumLost: { code: 1177, level: "critical", title: "a node has no majority and runs no roles" },
  ResourceFailed: { code: 1069, level: "error", title: "a resource failed" },
  MonitorDied: { code: 1146, level: "error", title: "a resource monitor exited and is being restarted" },
  GroupNotOnline: { code: 1205, ...NEEDS_PERSON, title: "a role could not be brought completely online" },
  FailoverThresholdExceeded: {
    code: 1254,
    ...NEEDS_PERSON,
    title: "a role exceeded its failover threshold and is left failed",
  },
  DrainMoveFailed: { code: 1137, level: "error", title: "a role could not be moved off a draining node" },
  DrainFailed: { code: 1677, ...NEEDS_PERSON, title: "a node drain failed" },
  EmbeddedFailure: {
    code: 1250,
    level: "error",
    title: "an application inside a resource failed, or a resource such as a disk reports a problem",
  },
  WorkInterrupted: { code: 20031, level: "warning", title: "a run of a task was interrupted" },
  OperationBlocked: { code: 1071, level: "warning", title: "an operation waits for a locked resource" },
  QueuedMoveGivenUp: { code: 1155, level: "warning", title: "a queued move did not take place" },
  GroupPreempted: { code: 1251, level: "warning", title: "a role was preempted by a role of higher priority" },
  NodeQuarantined: { code: 1672, level: "error", title: "a node was quarantined" },
  NodeIsolated: { code: 1673, level: "warning", title: "a node is isolated and may still run virtual machines" },
  NodeLeftIsolation: { code: 1680, level: "information", title: "a node is no longer isolated" },
  GroupUnmonitored: { code: 1681, level: "warning", title: "a virtual machine is unmonitored" },
  GroupMonitored: { code: 1682, level: "information", title: "a virtual machine is monitored again" },
  QuarantinedNodeJoined: { code: 1675, level: "warning", title: "a quarantined node joined" },
  InterfaceFailed: { code: 1127, level: "error", title: "a network interface failed" },
  InterfaceUnreachable: { code: 1125, level: "warning", title: "a network interface does not reach others" },
  NetworkPartitioned: { code: 1129, level: "error", title: "a network is partitioned" },
  NetworkDown: { code: 1130, level: "error", title: "a network is down" },
  DuplicateAddress: { code: 1049, ...NEEDS_PERSON, title: "a machine has the address of a role as its own" },
  LevelRaised: { code: 1594, level: "information", title: "the functional level of the cluster was raised" },
  NodeEvicted: { code: 1011, level: "warning", title: "a node was evicted" },
  ViewActive: { code: VIEW_ACTIVE, level: "information", title: "a view became active" },
  NodeUp: { code: 20002, level: "information", title: "a node joined the cluster" },
  NodePaused: { code: 20003, level: "information", title: "a node was paused" },
  NodeResumed: { code: 20004, level: "information", title: "a node was resumed" },
  DrainStarted: { code: 20005, level: "information", title: "a node drain started" },
  DrainCompleted: { code: 20006, level: "information", title: "a node drain completed" },
  NodeLeft: { code: 20007, level: "information", title: "a node left gracefully" },
  NodeAdded: { code: 20008, level: "information", title: "a node was added to the configuration" },
  HoldBegan: { code: 20050, level: "warning", title: "the cluster was put on hold: it makes no automatic changes" },
  HoldEnded: { code: 20051, level: "information", title: "the cluster is no longer on hold" },
  SiteChanged: { code: 20320, level: "warning", title: "a site of a pairing began or ceased to serve" },
  SiteSuperseded: {
    code: 20321,
    level: "error",
    title: "the standby was promoted, so this site stops its roles",
    needsPerson: true,
  },
  ClusterStopping: { code: 20052, level: "warning", title: "an administrator stopped the cluster" },
  ClusterStarting: { code: 20053, level: "information", title: "an administrator started the cluster" },
  NodeStopping: { code: 20009, level: "information", title: "the service of a node is about to stop" },
  GroupPlaced: { code: 20010, level: "information", title: "a role got an owner" },
  GroupMoving: { code: 20011, level: "information", title: "a role is being moved" },
  GroupFailover: { code: 20012, level: "warning", title: "a role fails over to another node" },
  GroupOnline: { code: 20013, level: "information", title: "a role is online" },
  GroupOffline: { code: 20014, level: "information", title: "a role is offline" },
  GroupWaiting: { code: 20015, level: "warning", title: "a role waits for something that is expected soon" },
  GroupBlocked: { code: 20240, ...NEEDS_PERSON, title: "a role does not start, because it may still run elsewhere" },
  GroupHasNoNode: { code: 20241, ...NEEDS_PERSON, title: "no node is allowed to run a role" },
  GroupAwaitsDisk: { code: 20243, ...NEEDS_PERSON, title: "a role has long waited for a copy of its disk" },
  GroupMoveGivenUp: { code: 20016, level: "warning", title: "a move was abandoned and the role stays" },
  GroupWaitsToStart: { code: 20017, level: "information", title: "a role waits for its turn to start" },
  GroupDependencyTimeout: {
    code: 20018,
    level: "warning",
    title: "a role is started although what it waits for is not ready",
  },
  RolesWaitForAbsentNode: {
    code: 20047,
    level: "information",
    title: "after a cold start, roles wait until an absent node cannot be running them",
  },
  GroupStartsByHand: { code: 20019, ...NEEDS_PERSON, title: "a role waits for an administrator to start it" },
  ResourceOnline: { code: 20020, level: "information", title: "a resource is online" },
  ResourceOffline: { code: 20021, level: "information", title: "a resource is offline" },
  ResourceRestart: { code: 20022, level: "warning", title: "a resource is restarted on its node" },
  ResourceStray: { code: 20023, level: "warning", title: "a leftover resource is being stopped" },
  ResourceKilled: { code: 20024, level: "warning", title: "a resource did not stop in time and was killed" },
  HealthCheckFailed: { code: 20026, level: "warning", title: "a health check failed, and the resource still runs" },
  HealthCheckPassed: { code: 20027, level: "information", title: "a health check passes again" },
  RoleUnreachable: { code: 20310, level: "error", title: "other nodes no longer reach a role that passes its checks" },
  RoleUnreachableOver: { code: 20311, level: "information", title: "a role is no longer reported as unreachable" },
  ResourceWarning: { code: 20028, level: "warning", title: "a resource was repaired in place, or has another warning" },
  ConditionBegan: {
    code: 20200,
    level: "warning",
    title: "a resource has a lasting condition, such as a sleeping guest",
  },
  ConditionStopsWork: { code: 20242, ...NEEDS_PERSON, title: "a guest is paused, or a disk is full" },
  ConditionEnded: { code: 20201, level: "information", title: "a lasting condition of a resource is over" },
  StopFailed: { code: 20029, level: "warning", title: "the orderly stop of a resource failed" },
  MonitorSeparated: {
    code: 20025,
    level: "warning",
    title: "a resource gets its own monitor, because it crashed or blocked a shared one",
  },
  CorosyncRestarted: { code: 20190, level: "warning", title: "corosync hung and is being restarted" },
  QuarantineEnded: { code: 20060, level: "information", title: "a node is no longer quarantined" },
  UpdatesDiscarded: {
    code: 5396,
    ...NEEDS_PERSON,
    level: "critical",
    title: "a forced start discarded changes of another partition",
  },
  ForcedStart: { code: 20040, level: "critical", title: "the cluster was started by force" },
  ForcedOver: { code: 20041, level: "information", title: "a forced cluster has a majority again" },
  VotesChanged: { code: VOTES_CHANGED, level: "information", title: "votes were assigned again" },
  WitnessClaimed: { code: 20043, level: "warning", title: "the cluster depends on the vote of the witness" },
  WitnessOnline: { code: 20044, level: "information", title: "the witness works" },
  WitnessFailed: { code: 20045, level: "error", title: "the witness does not work" },
  FileShareWitnessFailed: { code: 1562, level: "error", title: "the file share witness does not work" },
  CloudWitnessFailed: { code: 1568, level: "error", title: "the cloud witness does not work" },
  HeartbeatChanged: {
    code: 20046,
    level: "information",
    title: "the failure detection time changed",
  },
  CheckpointRestored: {
    code: 20090,
    level: "information",
    title: "a resource's checkpointed files were restored on its new node",
  },
  CheckpointKept: {
    code: 20091,
    level: "warning",
    title: "local files were kept beside a resource's checkpointed files",
  },
  CheckpointNotSaved: { code: 20092, level: "warning", title: "a resource's checkpointed files are not saved" },
  NodeProblem: { code: 20080, level: "warning", title: "a node detected a local problem" },
  NodeProblemOver: { code: 20081, level: "information", title: "a node's local problem is resolved" },
  RoleNotReady: { code: 20130, level: "warning", title: "a node could not start a role" },
  FileSystemDamaged: { code: 20220, ...NEEDS_PERSON, title: "the file system of a cluster disk needs a repair" },
  FileSystemClean: {
    code: 20221,
    level: "information",
    title: "the file system of a cluster disk has no known errors",
  },
  StopStuck: { code: 20222, ...NEEDS_PERSON, title: "the stop of a resource makes no progress" },
  DiskCopyIncomplete: { code: 20140, level: "warning", title: "a replicated disk has fewer than two complete copies" },
  DiskCopiesComplete: { code: 20141, level: "information", title: "both copies of a replicated disk are complete" },
  PoolMemberFailed: { code: 20260, level: "error", title: "the part of a pool on a node does not work" },
  PoolMemberWorks: { code: 20261, level: "information", title: "the part of a pool on a node works again" },
  PoolRebuildStarted: { code: 20262, level: "information", title: "a pool builds a new copy of a disk" },
  PoolSnapshotLost: { code: 20263, level: "warning", title: "a pool has deleted a snapshot to keep its disks working" },
  FormerDataSpaceShort: { code: 20268, ...NEEDS_PERSON, title: "data that a restore has kept fill their storage" },
  FormerDataSpaceFreed: {
    code: 20269,
    level: "information",
    title: "the storage with the former data of a restore has space again",
  },
  BackupSucceeded: { code: 20270, level: "information", title: "a backup or its verification has succeeded" },
  BackupFailed: { code: 20271, ...NEEDS_PERSON, title: "a backup, or the upkeep of its target, has failed" },
  BackupTargetDamaged: { code: 20273, ...NEEDS_PERSON, title: "backups are missing from a target, or are damaged" },
  BackupTargetSound: { code: 20274, level: "information", title: "a backup target is no longer damaged" },
  BackupUnrecorded: {
    code: 20275,
    ...NEEDS_PERSON,
    title: "a backup claims to be from this cluster, which has no record of it",
  },
  BackupTestPassed: {
    code: 20276,
    level: "information",
    title: "a backup was restored as a copy, and has passed its test",
  },
  BackupTestFailed: {
    code: 20277,
    ...NEEDS_PERSON,
    title: "a backup could not be restored, or its copy does not work",
  },
  BackupOverdue: { code: 20272, ...NEEDS_PERSON, title: "a backup has been due for twelve hours" },
  ReplicaDropped: { code: 20250, level: "warning", title: "a replica is no longer complete" },
  ReplicaComplete: { code: 20251, level: "information", title: "a replica is complete" },
  NoCompleteCopy: { code: 20252, ...NEEDS_PERSON, title: "no copy of a replicated role is known to be complete" },
  GuestDiskMoved: { code: 20280, level: "information", title: "a disk of a virtual machine has another file" },
  GuestDiskNotMoved: { code: 20281, level: "warning", title: "the move of a virtual machine's disk was given up" },
  MigrationNotLive: { code: 20170, level: "warning", title: "a virtual machine is stopped to be moved" },
  OperationSucceeded: { code: 20142, level: "information", title: "an operation has succeeded" },
  OperationFailed: { code: 20143, ...NEEDS_PERSON, title: "an operation has failed" },
  UpdateStarted: { code: 20160, level: "information", title: "an update run has started" },
  UpdateMissed: { code: 20161, level: "warning", title: "a scheduled update run was skipped" },
  UpdateSlow: { code: 20162, level: "warning", title: "an update run takes longer than WarnAfter" },
  NodeRestartsForUpdate: { code: 20163, level: "information", title: "a node restarts for an update run" },
  NodeUpdated: { code: 20164, level: "information", title: "a node was updated" },
  NodeUpdateFailed: { code: 20165, ...NEEDS_PERSON, title: "a node could not be updated" },
  VolumePaused: { code: 5120, level: "warning", title: "a shared volume does not answer a node, and its I/O waits" },
  VolumeUnavailable: { code: 5142, level: "error", title: "a node cannot mount a shared volume" },
  VolumeActive: { code: 20144, level: "information", title: "a shared volume works on a node again" },
  RoleReady: { code: 20131, level: "information", title: "a node can start a role again" },
  NodeSilent: { code: NODE_SILENT, level: "information", title: "how long a lost node had been silent" },
  NodeStalled: { code: 20180, level: "warning", title: "a node did not run for a while" },
  LeftOutWithPermit: { code: 20181, level: "warning", title: "a node was left out while its roles still had a permit" },
  WrongTokens: { code: 20120, level: "warning", title: "a client keeps sending wrong tokens" },
  Asked: { code: 20098, level: "audit", title: "a user changed something, or was refused" },
  ServiceStarted: { code: 20083, level: "information", title: "the service of a node was started" },
  ServiceStopped: { code: 20084, level: "information", title: "the service of a node was stopped" },
  ServiceExited: { code: 20087, level: "warning", title: "why a service had exited unexpectedly" },
  ServiceLeft: { code: 20085, level: "error", title: "a node had to leave the cluster and stopped its roles" },
  InterfaceUp: { code: 20070, level: "information", title: "a network interface is up again" },
  NetworkUp: { code: 20071, level: "information", title: "a network is up again" },
  NlbHostActive: {
    code: 5,
    level: "information",
    title: "a host became an active member of the load balancing cluster",
  },
  NlbHostInactive: {
    code: 6,
    level: "information",
    title: "a host is no longer an active member of the load balancing cluster",
  },
  NlbPartitionHealed: { code: 18, level: "warning", title: "hosts that had converged separately reconnected" },
  NlbDuplicatePriority: {
    code: 20,
    level: "warning",
    title: "two hosts have the same handling priority for a single-host rule",
  },
  NlbRuleEnabled: { code: 23, level: "information", title: "a port rule was enabled on a host" },
  NlbRuleDisabled: { code: 24, level: "information", title: "a port rule was disabled on a host" },
  NlbConverged: { code: 28, level: "information", title: "load balancing converged" },
  NlbConvergedDefault: {
    code: 29,
    level: "information",
    title: "load balancing converged with this host as the default host",
  },
  NlbParametersChanged: {
    code: 36,
    level: "information",
    title: "the load balancing parameters were reloaded",
  },
  NlbRuleDraining: { code: 39, level: "information", title: "a port rule takes no new connections on a host" },
  NlbRuleCountDiffers: { code: 67, level: "warning", title: "another host has a different number of port rules" },
  NlbRulesDiffer: { code: 68, level: "warning", title: "another host has different parameters" },
  NlbConverging: { code: 20100, level: "information", title: "load balancing converges" },
  NlbDuplicateHost: { code: 20101, level: "error", title: "two hosts have the same id" },
  NlbStandsAside: {
    code: 20102,
    level: "warning",
    title: "a host withdrew because it cannot exchange heartbeats with all others",
  },
  NlbMapUnreachable: { code: 20103, level: "error", title: "a host cannot get the map of the others" },
  NlbFilterFailed: { code: 20104, level: "error", title: "the kernel refused the filter of a host" },
  NlbAffinityLists: {
    code: 20105,
    level: "warning",
    title: "the lists of the extended affinity did not arrive in time",
  },
  NlbHostNotHeard: { code: 20107, level: "warning", title: "a host is no longer reachable" },
  NlbHealthChanged: { code: 20106, level: "warning", title: "the health of a host for a rule changed" },
  ConfigurationChanged: { code: 20030, level: "information", title: "the configuration was changed" },
} as const satisfies Record<string, EventDefinition>;

export type EventName = keyof typeof EventCatalogue;

/** Events that need a person. */
export type CallName = {
  [Name in EventName]: (typeof EventCatalogue)[Name] extends { needsPerson: true } ? Name : never;
}[EventName];

const CALL_CODES: ReadonlySet<number> = new Set(
  Object.values<EventDefinition>(EventCatalogue).flatMap(({ code, needsPerson }) => (needsPerson ? code : [])),
);

/** Whether the event with this code needs a person. */
export function callsPerson(code: number): boolean {
  return CALL_CODES.has(code);
}

/** Local events of a node. They are not in the replicated log, so the core never creates them. */
export const OWN_EVENTS = [
  "Asked",
  "CorosyncRestarted",
  "LeftOutWithPermit",
  "MonitorDied",
  "MonitorSeparated",
  "NodeSilent",
  "NodeStalled",
  "QuorumLost",
  "ServiceExited",
  "ServiceLeft",
  "ServiceStarted",
  "ServiceStopped",
  "WrongTokens",
] as const satisfies readonly EventName[];

export type OwnEventName = (typeof OWN_EVENTS)[number];

/** Events that every node derives from the replicated log. */
export type ClusterEventName = Exclude<EventName, OwnEventName | `Nlb${string}`>;
