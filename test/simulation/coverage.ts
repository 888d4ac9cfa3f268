import { EventCatalogue, OWN_EVENTS } from "../../src/model/events.ts";
import { reasonRules } from "../../src/model/reasons.ts";
import { UPDATE_PHASES } from "../../src/model/updates/records.ts";
import type { Kind } from "./kind.ts";

/** How often each rule of the protocol was needed: what never was has not been tested. */
export class Coverage {
  readonly #counts = new Map<string, number>();

  count(rule: string, times = 1): void {
    this.#counts.set(rule, (this.#counts.get(rule) ?? 0) + times);
  }

  /** Adds what another run counted. */
  add(counts: Readonly<Record<string, number>>): void {
    for (const [rule, times] of Object.entries(counts)) this.count(rule, times);
  }

  toRecord(): Record<string, number> {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}

/** What must have happened in so many seeds, or else the faults do not reach it. */
const EXPECTED_RULES = [
  "entries past the group",
  "entries to a part of the members",
  "claim won",
  "claim lost",
  "claim refused: partition in time",
  "claim failed",
  "claim out of time",
  "view stands on a claim",
  "view of the last node",
  "view decided under two weights",
  "forced start",
  "joined a forced cluster",
  "votes: an even number, one without",
  "votes: without dynamic quorum",
  "votes: NodeWeight 0",
  "votes: the witness has one",
  "votes: the witness lost its one",
  "copy admitted",
  "prevented from forming",
  "holds in ACTIVE",
  "holds of everybody who is not there",
  "disk hangs",
  "disk full",
  "disk errors",
] as const;

const DISK_EVENTS = ["DiskCopyIncomplete", "DiskCopiesComplete", "OperationSucceeded"];

const EXPECTED_OF_DISKS: readonly string[] = [
  "disk: mounted without a fence",
  "disk: late writes",
  "disk: preempted",
  "disk: blocklisted",
  "disk: all paths lost",
  "drbd: a device fails",
  "drbd: a Primary continues alone",
  "drbd: promoted alone",
  "drbd: a resting copy is promoted alone",
  "drbd: held writes failed",
  "drbd: resynchronized",
  "drbd: both copies complete in the end",
  "forced start",
  ...DISK_EVENTS.map((name) => `event ${name}`),
];

const VOLUME_EVENTS = ["VolumeActive", "VolumePaused", "VolumeUnavailable"];

const EXPECTED_OF_VOLUMES: readonly string[] = [
  ...[
    "a machine freezes",
    "a role starts while its former owner has unsent writes",
    "active on all nodes in the end",
    "late writes arrive in time",
    "late writes barred",
    "mounts kept on hold",
    "reclaimed in the grace period",
    "report lost",
    "unsent writes discarded",
    "writes arrive",
    ...["announce", "mount", "unmount", "abandon", "discard"].map((step) => `step ${step}`),
  ].map((rule) => `volume: ${rule}`),
  "forced start",
  "event ClusterStopping",
  ...VOLUME_EVENTS.map((name) => `event ${name}`),
];

const UPDATE_EVENTS = ["UpdateStarted", "UpdateSlow", "NodeRestartsForUpdate", "NodeUpdated", "NodeUpdateFailed"];

const EXPECTED_OF_UPDATES: readonly string[] = [
  ...[
    ...UPDATE_PHASES.map((phase) => `phase ${phase}`),
    ...["succeeded", "failed", "cancelled"].map((status) => `a disturbed run has ${status}`),
    "a power loss interrupts a task",
    "a task is taken up again",
    "all nodes are up to date in the end",
    "reboot",
    "refused for the quorum",
    "service",
  ].map((rule) => `update: ${rule}`),
  ...UPDATE_EVENTS.map((name) => `event ${name}`),
];

const ISOLATION_EVENTS = ["NodeIsolated", "NodeLeftIsolation", "GroupUnmonitored", "GroupMonitored"];

const EXPECTED_OF_VMS: readonly string[] = [
  ...[
    "migrated",
    "migrated on a file server",
    "claim taken back",
    "taken back",
    "cancelled when it was complete",
    "only the target knows that it is the owner",
    "the source goes on beside a complete copy",
    "stopped by save",
    "runs without a permit",
    "outlives its service",
    ...["succeeded", "failed", "cancelled"].map((status) => `an operation is ${status}`),
    ...["copying", "sent", "resumed"].flatMap((moment) =>
      ["source", "target"].flatMap((side) =>
        ["lost", "cut off", "without its monitor"].map((fault) => `${moment}, ${side} ${fault}`),
      ),
    ),
  ].map((rule) => `machine: ${rule}`),
  "event MigrationNotLive",
  ...ISOLATION_EVENTS.map((name) => `event ${name}`),
];

const POOL_EVENTS = [
  "BackupFailed",
  "BackupOverdue",
  "BackupSucceeded",
  "BackupTargetDamaged",
  "BackupTargetSound",
  "BackupTestFailed",
  "BackupTestPassed",
  "BackupUnrecorded",
  "OperationFailed",
  "PoolMemberFailed",
  "PoolMemberWorks",
  "PoolRebuildStarted",
  "PoolSnapshotLost",
];

const EXPECTED_OF_POOLS: readonly string[] = [
  ...["LVM", "restic"].flatMap((tool) => ["is slow", "fails", "hangs"].map((trouble) => `${tool} ${trouble}`)),
  ...["activateThinPool", "dropSnapshot", "erase", "extend", "removeThinPool"].map((step) => `LVM: ${step}`),
  "backup: is reported in the end",
  "backup: runs in the end",
  "pool: copies compared",
  "pool: the source of a rebuild is destroyed",
  ...POOL_EVENTS.map((name) => `event ${name}`),
];

const EXPECTED_FROM_SEEDS = 300;

/**
 * What takes several things at once: some 10 to 25 times in a thousand seeds. A rule is missed by chance only where
 * fewer than ten times are expected, so it is looked for only where more are.
 */
const RARE_FROM_SEEDS = 1_500;
const RARE: readonly string[] = [
  "claim out of time",
  "event FailoverThresholdExceeded",
  "event GroupDependencyTimeout",
  "event GroupPreempted",
  "event OperationBlocked",
  "event WitnessFailed",
  "reason of a group: move queued",
  "reason of a group: preempted",
  "reason of a group: retry",
];

/** Once in some hundred seeds or fewer: looked for where many thousands are run. */
const RAREST_FROM_SEEDS = 10_000;
const RAREST: readonly string[] = [
  "event QueuedMoveGivenUp",
  "event ResourceStray",
  "reason of a group: adopted",
  "reason of a resource: stays",
];

/**
 * Events that need what the simulator has not: a service that writes them down for itself, machines that are added and
 * evicted, an engine with a token, real health checks and stops, and a stop of the whole cluster.
 */
const EVENTS_ELSEWHERE: readonly string[] = [
  ...OWN_EVENTS,
  ...DISK_EVENTS,
  ...VOLUME_EVENTS,
  ...UPDATE_EVENTS,
  ...ISOLATION_EVENTS,
  ...POOL_EVENTS,
  "MigrationNotLive",
  "UpdateMissed",
  "FormerDataSpaceFreed",
  "FormerDataSpaceShort",
  "ClusterStarting",
  "ClusterStopping",
  "ConditionBegan",
  "ConditionStopsWork",
  "GroupAwaitsDisk",
  "GuestDiskMoved",
  "GuestDiskNotMoved",
  "ConditionEnded",
  "DuplicateAddress",
  "FileSystemClean",
  "FileSystemDamaged",
  "HealthCheckFailed",
  "HealthCheckPassed",
  "LevelRaised",
  "HeartbeatChanged",
  "NodeAdded",
  "NodeEvicted",
  "NoCompleteCopy",
  "ReplicaComplete",
  "ReplicaDropped",
  "ResourceWarning",
  "RoleUnreachable",
  "RoleUnreachableOver",
  "StopFailed",
  "StopStuck",
];

/**
 * Reasons that need systemd, a real shutdown or nodes that are evicted, last for less than a step, or are no decision:
 * what a node without a view answers, and the explanation of an incomplete resource.
 */
const ELSEWHERE: readonly string[] = [
  "reason of a group: cluster stopped",
  "reason of a group: incomplete",
  "reason of a group: inventories",
  "reason of a group: isolated",
  "reason of a group: no majority",
  "reason of a group: node stops",
  "reason of a group: unmanaged copy",
  "reason of a node: evicted",
  "reason of a node: initial",
  "reason of a node: no majority",
  "reason of a resource: incomplete",
  "reason of a resource: isolated",
  "reason of a resource: no majority",
  "reason of a resource: permit",
  "reason of a resource: provider stopped",
  "reason of a resource: shutdown",
  "reason of a resource: spare",
];

/** Every rule that a reason can name, and what the core does beside. */
const EXPECTED_OF_CLUSTERS: readonly string[] = [
  "start after the holds",
  "order online",
  "order offline",
  "order terminate",
  "left a failed adapter",
  "what if: a loss is as foretold",
  "what if: the cluster stops, as foretold",
  ...Object.keys(EventCatalogue)
    .filter((name) => !EVENTS_ELSEWHERE.includes(name) && !name.startsWith("Nlb"))
    .map((name) => `event ${name}`),
  ...Object.entries({ group: reasonRules.group, node: reasonRules.node, resource: reasonRules.resource }).flatMap(
    ([kind, rules]) => rules.map((rule) => `reason of a ${kind}: ${rule}`).filter((rule) => !ELSEWHERE.includes(rule)),
  ),
];

export function expectedOf(kind: Kind): readonly string[] {
  if (kind === "disks") return EXPECTED_OF_DISKS;
  if (kind === "pools") return EXPECTED_OF_POOLS;
  if (kind === "updates") return EXPECTED_OF_UPDATES;
  if (kind === "machines") return EXPECTED_OF_VMS;
  if (kind === "volumes") return EXPECTED_OF_VOLUMES;
  return kind === "cluster" ? [...EXPECTED_RULES, ...EXPECTED_OF_CLUSTERS] : EXPECTED_RULES;
}

/** Whether a rule that did not fire in so many seeds is a fault of the simulator. */
export function mustHaveFired(rule: string, seeds: number): boolean {
  if (RAREST.includes(rule)) return seeds >= RAREST_FROM_SEEDS;
  return seeds >= (RARE.includes(rule) ? RARE_FROM_SEEDS : EXPECTED_FROM_SEEDS);
}
