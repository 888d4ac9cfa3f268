/**
 * The rules that a reason can name, by kind of object. Decisions compare these names. The accompanying sentence is for
 * people, and may be reworded at any time.
 */
export const reasonRules = {
  group: [
    "adopted",
    "asked offline",
    "asked online",
    "by hand",
    "cluster stopped",
    "resting",
    "failed",
    "failover",
    "incomplete",
    "initial",
    "inventories",
    "isolated",
    "move cancelled",
    "move queued",
    "moving",
    "no majority",
    "node lost",
    "node stops",
    "offline",
    "on hold",
    "online",
    "partial",
    "placed",
    "preempted",
    "preferred owner",
    "restart",
    "retry",
    "start delay",
    "start order",
    "stranded",
    "unmanaged copy",
    "waiting",
  ],
  resource: [
    "ended",
    "failed",
    "incomplete",
    "initial",
    "isolated",
    "locked",
    "moving",
    "new attempt",
    "no majority",
    "not wanted",
    "offline",
    "on hold",
    "online",
    "owner changed",
    "permit",
    "provider failed",
    "provider stopped",
    "restart",
    "shutdown",
    "spare",
    "starting",
    "stays",
    "waits",
  ],
  node: [
    "drain",
    "evicted",
    "initial",
    "joined",
    "left",
    "no majority",
    "quarantine ended",
    "quarantined",
    "resumed",
    "stopping",
  ],
  network: [
    "alone",
    "heard by nobody",
    "initial",
    "link down",
    "no majority",
    "node down",
    "not reached",
    "reaches all",
    "unavailable",
    "up",
    "down",
    "partitioned",
    "unknown",
  ],
} as const;

/** Reasons why a node cannot host a role. Logic compares the code; the sentence is for display. */
export const obstacleCodes = [
  "notPossibleOwner",
  "down",
  "joining",
  "paused",
  "stopping",
  "notReported",
  "quarantined",
  "noAdapter",
  "adapterFailed",
  "instance",
  "noInstance",
  "score",
  "noMajority",
  "affinity",
  "room",
  "tooSmall",
  "notReady",
  "staleCopy",
  "noVolume",
  "staleReplica",
] as const;
export type ObstacleCode = (typeof obstacleCodes)[number];

export type ReasonRule = (typeof reasonRules)[keyof typeof reasonRules][number];

/** Why something is as it is. */
export interface ReasonView {
  readonly text: string;
  /** Short name of the rule that decided. */
  readonly rule: ReasonRule;
  /** Cluster time. */
  readonly sinceMs: number;
  /** Wall time now minus this = how long it has been so. */
  readonly forMs: number;
  /** The one command that helps, where something is wrong. */
  readonly command: string | null;
}
