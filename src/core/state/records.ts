import type { StoredAuditEntry } from "../../model/audit.ts";
import type { Refusal } from "../../model/errors.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { EffectId, EventId, Generation, GroupId, NodeId, ResourceId } from "../../model/identifiers.ts";
import type { ConnectivityInput, Effect, MoveFlags, Score } from "../../model/inputs.ts";
import type { GroupRuntime, NodeRuntime, Reason, ResourceRecord, ResourceRuntime } from "../../model/objects.ts";
import type { OperationOutcome } from "../../model/operations.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import type { ReplicaLedger } from "../../model/replicas/ledger.ts";
import type { ReplicaReport } from "../../model/replicas/members.ts";
import type { ReadinessProblem } from "../../model/roles/readiness.ts";
import type { GroupState, NetworkInterfaceState, NetworkState, NodeDrainStatus } from "../../model/states.ts";
import type { Condition } from "../../model/status/conditions.ts";
import type { OutageAccount } from "../../model/status/outages.ts";
import type { UnmanagedCopy } from "../../model/unmanaged-copies.ts";
import type { Release } from "../../model/version.ts";
import type { Uplinks } from "../../model/vms/bridges.ts";
import type { GuestMounts } from "../../model/vms/guest-mounts.ts";
import type { DiskMoveStatus, MigrationKind, SendingStatus, StopMode } from "../../model/vms/migrations.ts";
import type { Periods } from "../../model/vms/resiliency.ts";
import type { OutageRow } from "./outages.ts";
import type { ViewGap } from "./view-row.ts";

/** The rows that are private to the core. */

// ---- durable ---------------------------------------------------------------

export interface AuditRow extends StoredAuditEntry {
  /** The request id; absent for actions outside the log. */
  readonly id?: string;
}

/** The numbers of one user's rows of the audit log are at least `first` and less than `next`. */
export interface AuditRangeRow {
  readonly first: number;
  readonly next: number;
}

/** Oldest first. */
export interface AuditCountedRow {
  readonly entries: readonly StoredAuditEntry[];
}

/** Which requests of a node were handled: a request sent twice is applied once (docs/proofs/log.md, "Append rule"). */
export interface RequestRow {
  readonly incarnation: number;
  /** Requests of a node come in the order of their numbers. */
  readonly highest: number;
  /** The most recent failed requests, oldest first. */
  readonly failures: readonly (readonly [number, Refusal])[];
}

// ---- volatile --------------------------------------------------------------

/** State that affects the votes, besides the configuration. */
export interface QuorumRow {
  /** The copies of the full members. */
  readonly stores: readonly (readonly [NodeId, string])[];
  /** The view depends on the vote of the witness. */
  readonly claimed: boolean;
  /** Started by force, and a majority of the configured nodes has not been there since (FixQuorum). */
  readonly forced: boolean;
  /** Which forced start the log descends from; absent = none. */
  readonly lineage?: number;
  /** The witness; null = no node has checked the witness yet. */
  readonly witness: WitnessRow | null;
  readonly sinceMs: number;
}

export interface WitnessRow {
  /** Identifies the witness configuration that this refers to. */
  readonly id: string;
  readonly state: "online" | "failed";
  readonly reason: string;
  readonly sinceMs: number;
}

/** A node that was left out and may still be serving (docs/proofs/lease.md, "Takeover waits"); in cluster time. */
export interface TakeoverWaitRow {
  readonly node: NodeId;
  /** The incarnation; null = any incarnation. */
  readonly incarnation: number | null;
  readonly leaseUntilMs: number;
  readonly permitUntilMs: number;
  /** Until when the `promised` resources may run. Both are absent if there are none. */
  readonly freezeUntilMs?: number;
  /**
   * The resources that the node had promised to freeze when it was lost (docs/proofs/frozen-programs.md,
   * "Freeze promise").
   */
  readonly promised?: Readonly<Record<ResourceId, true>>;
  /** The lost node's host did not answer. Only then do the promises count. */
  readonly isUnreachable?: true;
  /** The machine may only be paused, so starts also wait for its reset. If it resumes, these waits begin again. */
  readonly awaitsReset?: { readonly leaseMs: number; readonly permitMs: number };
  /** Which of them expires next. */
  readonly nextMs: number | null;
}

/** The announcement of one incarnation of a node (docs/proofs/guests.md, "Isolated machines"). */
export interface ResiliencyRow {
  readonly incarnation: number;
  /** The generation of the announcement's log entry. */
  readonly generation: number;
  readonly periods: Periods;
}

/** The machines that a node may be running without reporting them. */
export interface IsolationRow extends ResiliencyRow {
  /** The node is back, and has not sent its inventory yet. */
  readonly isInView: boolean;
  /** Cluster time from which the periods count; null = no view has left the node out. */
  readonly permitUntilMs: number | null;
  /** When the next period has passed. */
  readonly nextMs: number | null;
}

/** When to check the cluster's hold next: it expires, or has expired on all nodes. */
export interface HoldEndRow {
  readonly atMs: number;
}

/** The incarnation of a node that was lost while the cluster was on hold. */
export interface AwayRow {
  readonly incarnation: number;
}

/** Marks a group or a node, in the epoch in which it was noted. */
export interface MarkRow {
  readonly epoch: number;
}

/** The entry handled last. */
export interface PositionRow {
  readonly epoch: number;
  readonly index: number;
  readonly clusterTimeMs: number;
  readonly wallTimeMs: number;
}

export interface EventRingRow {
  /** Number of the oldest event kept. */
  readonly first: number;
  /** Number the next one gets. */
  readonly next: number;
}

export interface NodeRow extends NodeRuntime {
  /** A time without a view, until the inventory of the node shows what that has stopped. */
  readonly unreportedGap?: ViewGap | null;
  /** How its roles leave, while a drain runs or after one failed; null = no drain was requested. */
  readonly drain: DrainOrder | null;
  /** Roles that were online when the drain moved them. It is complete when they are online again. */
  readonly drainAwaits?: readonly GroupId[];
  readonly failbackStatus: NodeDrainStatus;
  /** The node's service is about to stop: the node takes no more roles, and leaves once it owns nothing. */
  readonly leaving: boolean;
  /** The service itself has announced its stop, which cannot be cancelled. */
  readonly stops?: boolean;
  /** The node stops for a restart, and leaves its machines with a resiliency period running. */
  readonly keepsMachines?: boolean;
  /** The name it had, of a node that was evicted and has not left the view yet; null = it is configured. */
  readonly evictedName: string | null;
  /** From its last inventory. Absent = it has not been up since the cluster started. */
  readonly release?: Release;
  /** From its last inventory too. */
  readonly hypervisor?: string;
}

export interface DrainOrder {
  /** The target; null = each role goes to its best node. */
  readonly target: NodeId | null;
  /** Also move roles that cannot leave gracefully. */
  readonly force: boolean;
  /** After a failure it is tried again when another node can take roles. */
  readonly retry: boolean;
}

/** Why a group changes its node. */
export type MoveKind = "move" | "failover" | "drain" | "failback" | "return";

/**
 * Whether the group may be started now (Windows: start order): *waiting* for its turn, *continuing* after its node was
 * lost, *woken* with its storage running already, *byHand* only, or *open*.
 */
export type StartGate = "waiting" | "continuing" | "woken" | "byHand" | "open";

/** A move that waits until nothing of the group is locked (Windows: moving groups). */
export interface QueuedMove {
  /** The target; null = the best node of that moment. */
  readonly to: NodeId | null;
  readonly flags: MoveFlags;
}

/**
 * "first": no instance was online, so all that are starting are waited for. "due": the primary has lost its instance
 * and is stopping. A number: it has stopped, and scores are current from this cluster time on. "done": it has its
 * instance.
 */
export type Election = "first" | "due" | number | "done";

export interface GroupRow extends GroupRuntime {
  /** Cluster time of the last event that it stays failed, while it keeps failing. */
  readonly failedCallMs?: number | null;
  readonly moveKind: MoveKind | null;
  /** Locked resources are stopped anyway. */
  readonly ignoreLocked: boolean;
  /** Where it goes first when it cannot come online after a move. */
  readonly returnTo: NodeId | null;
  readonly queuedMove: QueuedMove | null;
  /** The node it left because that was drained: a resume brings it back. */
  readonly drainedFrom: NodeId | null;
  readonly startGate: StartGate;
  /** Started by the cluster itself, not by a command: GroupStartDelay counts. */
  readonly automatic: boolean;
  /** Since when it would start if it might; null = it does not want to. */
  readonly gateSinceMs: number | null;
  /** When its turn must be checked again; null = nothing depends on time. */
  readonly lookAtMs: number | null;
  /** While it waits for a node or a claim: whether an event has called a person for that. */
  readonly hasCalled?: boolean;
  /** Ids of the groups and group sets it waits for. */
  readonly waitsFor: readonly string[];
  /** When it was given its start; null = it is offline. */
  readonly startedAtMs: number | null;
  /** The state that was last announced by an event. */
  readonly announced: GroupState;
  /** The event that set the group in motion: cause of what follows. */
  readonly cause: EventId | null;
  /** Roles that it follows, and whose instance was online while it ran here. It leaves when that instance stops. */
  readonly reliesOn?: readonly GroupId[];
  /** Nodes that it left after a failure, since it last worked or an administrator started it. */
  readonly failedOn?: readonly NodeId[];
  /** Cluster times at which it left a node for a fault of that node. No threshold counts these. */
  readonly faultMovesMs?: readonly number[];
  /** For the primary of a role with scores; absent = "first". */
  readonly election?: Election;
  /** Since when another instance has had a higher score than that of the running primary. */
  readonly outscoredSinceMs?: number | null;
  /** For a replicated primary: until when no other member is promoted, because the service of its node restarts. */
  readonly awaitsRestartUntilMs?: number | null;
  /** For a role with a virtual machine: how its present move is made. */
  readonly migration?: MigrationKind;
  /** The role's current move is given up if the live migration fails. Without this flag, the VM is stopped for it. */
  readonly mayStay?: boolean;
  /** The role's current move is a planned one, and is given up if it would require shutting down the guest. */
  readonly keepsGuest?: boolean;
  /** The node that saved its guest for a move. Until the guest runs again, it must not boot on another. */
  readonly savedOn?: NodeId | null;
  /** Why it has set itself to offline, as a clause; absent or null = it has not. */
  readonly ownStop?: string | null;
  /** How an administrator wanted its machine stopped; null = by its OfflineAction. */
  readonly stopMode?: StopMode | null;
  /** Absent or null = it is not failing over. */
  readonly outage?: OutageRow | null;
  readonly lastOutage?: OutageAccount;
}

/** The newest live migration of a role (docs/proofs/guests.md, "Live migration"). */
export interface MigrationRow {
  /** The generation of the copies on the target, and of the role once the owner has changed. */
  readonly attempt: Generation;
  readonly phase: "preparing" | "copying" | "resuming" | "aborting" | "done";
  readonly machine: ResourceRecord;
  readonly source: NodeId;
  /** The generation of the copies on the source. */
  readonly generation: Generation;
  readonly target: NodeId;
  /** Where the target listens. */
  readonly address: string;
  /** The resources of the role as they run, providers first. */
  readonly toReceive: readonly ResourceRecord[];
  /** The copies that the target was ordered to start. */
  readonly copies: readonly {
    readonly resource: ResourceRecord;
    readonly effect: EffectId;
    readonly isReady: boolean;
  }[];
  /** The target's ticket for the source; null = nothing yet, or the source never got it. */
  readonly ticket: string | null;
  /** The source's last report; null = nothing yet. */
  readonly sending: SendingStatus | null;
  /** The target was lost before it had reported that its copy is gone. */
  readonly isInDoubt: boolean;
  /** The source was ordered to resume its paused copy. */
  readonly isTakenBack: boolean;
  /** The outcome; null = not known yet. */
  readonly outcome: OperationOutcome | null;
  /** Why it is aborted, as a clause. When it is done: the result, as sentences. */
  readonly text: string;
}

/** A role whose servers replicate their own data. */
export interface ReplicaSetRow {
  /** The resource that keeps the copies. The ledger is about its data, and is discarded with it. */
  readonly resource: ResourceId;
  readonly ledger: ReplicaLedger;
  /** The roles that name it in ReadsFrom. */
  readonly readers: readonly GroupId[];
}

export interface ResourceRow extends ResourceRuntime {
  /** Bits of its StatusInformation (Windows: resource states and flags), as its type reported them. */
  readonly status: number;
  /** The order given last; what answers an older one is out of date. */
  readonly lastEffect: EffectId | null;
  /** The action of that order, in case it has to be repeated. */
  readonly pendingAction: Effect["action"];
  /**
   * The restart delay or the retry period that lasts until `restartAtMs`, the stop of an earlier copy elsewhere, or the
   * program itself, which runs and is not ready. "subnet": an address that its node has no adapter for, and the role
   * can do without.
   */
  readonly waitsFor: "restart" | "retry" | "copy" | "program" | "subnet" | null;
  /** A scheduled task: the stop order that lets its run finish. */
  readonly patientStop?: EffectId;
  /** The resource is stopped only to be started again. */
  readonly isRestarting: boolean;
  /**
   * Cluster time at which it was last online; null = it is online, or has not been since the run-time state was lost.
   */
  readonly servedUntilMs: number | null;
  /** How long it waited for its last attempt, while no other node could have its group; null = it did not. */
  readonly pauseMs: number | null;
  /** The resource was added to a group of which something had been online. */
  readonly isAddition: boolean;
  /** The result of its ScoreCommand since its last start; absent or null = nothing. */
  readonly score?: Score | null;
  /** The same for a member of a replicated role. */
  readonly replica?: ReplicaReport | null;
  /** These four as they were last reported while it is online: `ReportedStatus`. */
  readonly freezeProblem?: string;
  readonly saveProblem?: string;
  readonly guestAddresses?: readonly string[];
  readonly diskMove?: DiskMoveStatus;
  /** Its lasting conditions, with the cluster time at which each was first reported; absent = none. */
  readonly conditions?: readonly (Required<Condition> & { readonly sinceMs: number })[];
  /** Cluster time at which its storage last stopped answering. */
  readonly stalledSinceMs?: number;
  /** The resource's last start, on any node, has failed. */
  readonly hasFailedStart?: boolean;
  /** Number of the newest warning of this start that has become an event; absent = none. */
  readonly lastWarning?: number;
  /** Its last failure at a limit of memory, processes or files, as a sentence. */
  readonly limitFailure?: {
    readonly text: string;
    /** The `limitsKey` of that start. */
    readonly limits: string;
    readonly command: string | null;
    readonly atMs: number;
  };
  /** Private properties that were changed since its last start, with the values of that start. */
  readonly startedWith?: PropertyBag;
  /** Earlier values of live properties, which must be set again if the restart for other changes fails. */
  readonly formerValues?: PropertyBag;
}

/**
 * A copy of a resource that must stop: deleted by force, failed by hand, or found on a node that should not have it.
 * While one is known, the resource is started nowhere.
 */
export interface LeftoverRow {
  readonly resource: ResourceRecord;
  readonly group: GroupId;
  readonly groupName: string;
  readonly places: readonly LeftoverPlace[];
}

export interface LeftoverPlace {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly generation: Generation;
  /** The order to stop it, given again when the copy is still reported. */
  readonly effect: EffectId;
  readonly action: "terminate" | "offline";
}

/** A group got an owner that is not yet recorded as its DefaultOwner. */
export interface UnrecordedRow {
  readonly node: NodeId;
}

/** When to request the recording of run-time facts, and how many requests had no effect. */
export interface RecordingRow {
  readonly atMs: number;
  readonly tries: number;
}

/** An administrator put the group there in spite of the affinity rules; true as long as it stays on that node. */
export interface AffinityIgnoredRow {
  readonly node: NodeId;
}

/** After a cold start the group waits for this node (ClusterGroupWaitDelay). */
export interface OwnerWaitRow {
  readonly node: NodeId;
  readonly untilMs: number;
  /** The node is being restarted, and the role stays its own (NodeRestartWait). */
  readonly isRestart?: true;
}

/** The group fails back to this node, from that time on; null = as soon as it is online. */
export interface FailbackRow {
  readonly node: NodeId;
  readonly atMs: number | null;
  /** The role returns because a drain moved it away, whatever its AutoFailbackType. */
  readonly isAfterDrain?: true;
}

/** When the load of the nodes is checked next. */
export interface RebalancingRow {
  readonly atMs: number;
  /** A periodic check, not one triggered by an event. */
  readonly isRegular: boolean;
}

/** Cluster local time, as the orderer reported it last. */
export interface LocalTimeRow {
  readonly utcOffsetMinutes: number;
}

/** Cluster times at which a node dropped out, oldest first; bounded. */
export interface DeparturesRow {
  readonly timesMs: readonly number[];
}

/** In force now; null = until an administrator clears it. */
export interface QuarantineRow {
  readonly untilMs: number | null;
  readonly untilWallMs: number | null;
  /** The configuration knows it. */
  readonly recorded: boolean;
}

/** Pushed out by a role of higher priority (Windows: choice of a node "Preemption"). */
export interface PreemptedRow {
  readonly by: GroupId;
}

/** A member's latest report of its interfaces in the current view. */
export interface ConnectivityRow {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly interfaces: ConnectivityInput["interfaces"];
}

/** A node's local problems, and when each began. A healthy node has no row. */
export interface FindingsRow {
  readonly findings: readonly (NodeFinding & { readonly sinceMs: number })[];
}

/** A node's last report of the resources that it could not start. It outlasts the node's restart. */
export interface ReadinessRow {
  readonly incarnation: number;
  /** The digest of the configuration that it has checked completely; null = none. */
  readonly checked: string | null;
  /** By resource. */
  readonly problems: Readonly<Record<ResourceId, Omit<ReadinessProblem, "resource"> & { readonly sinceMs: number }>>;
  readonly bridges?: Uplinks;
  readonly mounts?: GuestMounts;
  /** The node has joined, and roles fail back to it once it has checked them. */
  readonly isFailbackDue?: true;
}

/** Services of roles that run on a node without the cluster, at most one for each resource. */
export interface UnmanagedCopiesRow {
  readonly copies: readonly UnmanagedCopy[];
  /** The newest check that the node has answered. */
  readonly checked: Generation;
}

/** A role starts when the other nodes have looked for copies of its services. */
export interface CopyCheckRow {
  /** The entry that requested it. */
  readonly asked: Generation;
}

/** The holder of a disk without a fence keeps its watchdog running until the disk is closed. */
export interface WatchdogPromiseRow {
  readonly node: NodeId;
  /** The number of the claim. */
  readonly claims: number;
  readonly timeoutMs: number;
  /** Cluster time by which the node has closed the disk or was reset; null = it has not been lost. */
  readonly resetAtMs: number | null;
}

/** The nodes that disks without a fence wait for after a forced start or a restore. */
export interface AwaitedNodesRow {
  /** The lineage of the last recorded forced start; 0 = none. */
  readonly lineage: number;
  readonly names: readonly string[];
}

export interface EndedClaimRow {
  readonly claims: number;
}

export interface InterfaceRow {
  readonly id: string;
  readonly state: NetworkInterfaceState;
  readonly reason: Reason;
  /** The interface has failed, and from then on that counts; null = it has not, or it counts already. */
  readonly settlesAtMs: number | null;
}

export interface NetworkRow {
  readonly id: string;
  readonly state: NetworkState;
  readonly reason: Reason;
}

/** Failures of commands that depend on run-time state and therefore cannot be durable. */
export interface RefusalRow {
  readonly incarnation: number;
  readonly failures: readonly (readonly [number, Refusal])[];
}

const UNTOUCHED: Reason = { text: "It has not been brought online yet.", rule: "initial", sinceMs: 0 };

const NOT_REPORTED: Reason = { text: "Not all nodes have reported yet what they reach.", rule: "initial", sinceMs: 0 };

export function initialInterfaceRow(id: string): InterfaceRow {
  return { id, state: "StateUnknown", reason: NOT_REPORTED, settlesAtMs: null };
}

export function initialNetworkRow(id: string): NetworkRow {
  return { id, state: "StateUnknown", reason: NOT_REPORTED };
}

export function initialNodeRow(id: NodeId): NodeRow {
  return {
    id,
    state: "Down",
    incarnation: null,
    inventoryKnown: false,
    drainStatus: "NotInitiated",
    drain: null,
    failbackStatus: "NotInitiated",
    leaving: false,
    evictedName: null,
    reason: { text: "It has not joined yet.", rule: "initial", sinceMs: 0 },
  };
}

export function initialGroupRow(id: GroupId): GroupRow {
  return {
    id,
    owner: null,
    generation: 0,
    failoversMs: [],
    movingTo: null,
    moveKind: null,
    ignoreLocked: false,
    returnTo: null,
    queuedMove: null,
    drainedFrom: null,
    startGate: "waiting",
    automatic: true,
    gateSinceMs: null,
    lookAtMs: null,
    waitsFor: [],
    startedAtMs: null,
    announced: "Offline",
    cause: null,
    reason: UNTOUCHED,
  };
}

export function initialResourceRow(id: ResourceId): ResourceRow {
  return {
    id,
    state: "Offline",
    status: 0,
    pendingEffect: null,
    lastEffect: null,
    pendingAction: "online",
    failuresMs: [],
    restartAtMs: null,
    waitsFor: null,
    isRestarting: false,
    servedUntilMs: null,
    pauseMs: null,
    isAddition: false,
    processId: null,
    reason: UNTOUCHED,
  };
}
