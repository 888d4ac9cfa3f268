import type { GroupId, NodeId } from "../identifiers.ts";
import { builtInTable } from "../properties/definition.ts";
import type { ReplicaLedger } from "./ledger.ts";

/**
 * Roles whose servers replicate their own data (docs/proofs/replicas.md). Each *member* is a node with a
 * copy and an instance of the role. Nothing here depends on the kind of server.
 */

export const MEMBERS_MAX = 8;

/**
 * What a resource type does in such a role. "member": it keeps the copy of one node, and its possible owners are the
 * members. "primary": it promotes that copy. "switchover": it prepares a planned stop while clients are still served.
 */
export type ReplicationPart = "member" | "primary" | "switchover";

/** The property of a role whose address serves the readers of another role. */
export const READS_FROM = "ReadsFrom";

/** The property of a member that names the servers which the role follows until its takeover. */
export const SOURCE = "Source";
export const SOURCE_PASSWORD = "SourcePassword";
/** What becomes of the data of a role that has served, and now follows its former standby. */
export const OWN_DATA = "OwnData";

/** Private properties of every type of member. */
export const replicaProperties = builtInTable([
  {
    name: "AsynchronousReplicas",
    type: "stringList",
    default: [],
    onChange: "live",
    items: "values",
    description: "Nodes whose copies no commit waits for. They are never promoted automatically.",
  },
  {
    name: "MinimumCopies",
    type: "number",
    default: 1,
    minimum: 1,
    maximum: MEMBERS_MAX,
    onChange: "live",
    description: "Commits wait while fewer copies are complete, including the primary's. 1 = it may continue alone.",
  },
  {
    name: "ReplicaTimeout",
    type: "number",
    default: 2_000,
    minimum: 200,
    maximum: 600_000,
    unit: "ms",
    onChange: "live",
    description: "How long commits wait for a synchronous replica that makes no progress, before it is dropped.",
  },
  {
    name: "MaximumLag",
    type: "number",
    default: 10_000,
    minimum: 2_000,
    maximum: 86_400_000,
    unit: "ms",
    onChange: "live",
    description: "The read address leaves a replica that is further behind the primary.",
  },
  {
    name: "HangTimeout",
    type: "number",
    default: 15_000,
    minimum: 1_000,
    maximum: 3_600_000,
    unit: "ms",
    onChange: "live",
    description: "A server or a disk that does not answer for this long has failed.",
  },
  {
    name: SOURCE,
    type: "string",
    default: "",
    onChange: "live",
    description:
      "The servers outside the cluster that the role follows, as a URL. The takeover clears it. " +
      "See: muster role take-over --help",
  },
  {
    name: SOURCE_PASSWORD,
    type: "string",
    default: "",
    secret: true,
    onChange: "live",
    description: "The password of the user in Source. The takeover clears it.",
  },
  {
    name: OWN_DATA,
    type: "string",
    default: "",
    onChange: "generated",
    atStandby: "own",
    description:
      "At a site that has become the standby. 'continue' = its data follow the source as they are. " +
      "'aside' = they are kept beside a fresh copy.",
  },
]);

/** Best first. An "impaired" member is promoted only if no "fit" one can be; an "unfit" one never. */
export const FITNESSES = ["fit", "impaired", "unfit"] as const;
export type Fitness = (typeof FITNESSES)[number];

/** "waiting": it has no primary to follow, or cannot reach it. */
export type ReplicaActivity = "starting" | "waiting" | "following" | "rewinding" | "copying" | "primary";

/** The replication slots of other programs, such as subscribers. Absent = there is none. */
export interface SlotReport {
  /** On the primary: those that the replicas copy. On a replica: those whose copy is ready for a promotion. */
  readonly slots?: readonly string[];
  /** On the primary: those that no replica copies. */
  readonly localSlots?: readonly string[];
}

/** What a member knows about the servers that its role follows (docs/proofs/take-over.md, "The last record"). */
export interface SourceReport {
  /**
   * "running": one accepts writes. "stopping": none does, but one could again. "stopped": all have stopped, and this
   * copy has their last record. "unknown": none answers, and they may have commits that this copy lacks.
   */
  readonly state: "running" | "stopping" | "stopped" | "unknown";
  /** The evidence, as a clause. */
  readonly text: string;
}

/**
 * The report that a member sends with its state. Each change goes to all nodes, so the report has no figure that keeps
 * changing.
 */
export interface ReplicaReport extends SlotReport {
  /** As `NODE:ID`; null = it has no data. */
  readonly copy: string | null;
  readonly activity: ReplicaActivity;
  readonly fitness: Fitness;
  /** Why it is not fit, as a clause; "" = it is. */
  readonly problem: string;
  /** The command that solves the problem, if there is one. */
  readonly command?: string;
  /** The end of its log, while the role has no primary. Promoting the highest saves the others a rewind. */
  readonly position: number | null;
  /** Whether it answers queries, and is within MaximumLag. */
  readonly isReadable: boolean;
  /** Settings that take effect at the next start of its server. */
  readonly restartFor: readonly string[];
  /** The digest of the settings that its server has read last; "" = none yet. */
  readonly applied: string;
  /** Why its server refuses them, as a clause; "" = it does not. */
  readonly refused: string;
  /** Only while the role follows a source. */
  readonly source?: SourceReport;
}

/** The figures of a member. They are not in the log: its node answers for them. null = not known. */
export interface ReplicaFigures {
  /** The end of its log on its disk, in bytes since the beginning. */
  readonly position: number | null;
  /** The same as its server writes it. */
  readonly positionText: string | null;
  /** How far the data that its readers see are behind the primary. */
  readonly lagBytes: number | null;
  readonly lagMs: number | null;
  /** When the newest transaction that a replica has applied was committed. */
  readonly lastCommitWallMs: number | null;
  /** From 0 to 1, while it is copied or rewound. */
  readonly fraction: number | null;
  /** The log that it keeps for other members. */
  readonly retainedBytes: number | null;
}

export interface AssignedMember {
  readonly id: NodeId;
  readonly node: string;
  readonly isSynchronous: boolean;
  /** The member's instance is online. */
  readonly isUp: boolean;
  /** In the first network that is not known to be cut between it and this node. */
  readonly address: string | null;
}

/** The cluster's facts that a node's service passes to its member of a role, whenever any of them changes. */
export interface ReplicaAssignment {
  readonly role: GroupId;
  readonly ledger: ReplicaLedger;
  /** The forced start that this node's log descends from. */
  readonly lineage: number;
  /** Including this node. */
  readonly members: readonly AssignedMember[];
  /** The node of the ledger, while the primary's resource runs there; null = there is no primary to follow. */
  readonly primary: string | null;
  /** Why the primary is about to stop; null = it is not. */
  readonly leaving: "switchover" | "failover" | "stop" | null;
  /** This node's own addresses in the links, and the addresses of the role and its readers. */
  readonly addresses: readonly string[];
  /** The addresses from which members may connect: all that their nodes are known to have. */
  readonly memberAddresses: readonly string[];
  /** The addresses at which clients reach the primary now. A changed address counts once its resource has restarted. */
  readonly primaryAddresses: readonly string[];
}
