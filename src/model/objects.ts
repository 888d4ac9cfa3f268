import type { DomainRecord } from "./domain.ts";
import type { Generation, EffectId, GroupId, NodeId, ResourceId } from "./identifiers.ts";
import type { KeyRotation } from "./keys.ts";
import type { TunnelEnd } from "./networks/tunnels.ts";
import type { PropertyBag, PropertyTable } from "./properties/definition.ts";
import type { ReasonRule } from "./reasons.ts";
import type { Pairing } from "./standby/pairing.ts";
import type {
  Access,
  AffinityRuleType,
  FaultDomainType,
  NodeDrainStatus,
  ProtectionClass,
  ResourceState,
  WitnessKind,
} from "./states.ts";
import type { UnmanagedCopy } from "./unmanaged-copies.ts";

/**
 * The records the core keeps. *Durable* ones are the Cluster Database: every change is an
 * entry of the log. *Volatile* ones are run-time state: rebuilt from reports after a cold start.
 * Records are never changed in place.
 */

// ---- durable ---------------------------------------------------------------

export interface ClusterRecord {
  readonly id: string;
  readonly name: string;
  readonly properties: PropertyBag;
  /** The functional level: which release's core decides. Absent = `FIRST_LEVEL`. */
  readonly level?: number;
  /** Absent or null = the nodes alone decide. */
  readonly witness?: WitnessRecord | null;
  /** Wall time of the last evict: a node is added AddEvictDelay later at the earliest. */
  readonly evictedAtWallMs?: number;
  /** Absent = it never was on hold. */
  readonly hold?: ClusterHold;
  /** Absent = its keys were never rotated. */
  readonly keys?: KeyRotation;
  /** Name of the last machine that was removed by force. Absent = none since the last request to rotate the keys. */
  readonly keysLeftOn?: string;
  /** A release below level 8 may have stored secrets in clear text, and they are not all encrypted yet. */
  readonly hasUnsortedValues?: true;
  /** Absent = it is in no Active Directory domain. */
  readonly domain?: DomainRecord;
  /** Absent = `backup restore --all` has never run here. */
  readonly restoredFrom?: RestoredFrom;
  /** It is added to the generations of roles, so that they exceed those of a cluster that it was restored from. */
  readonly generationOffset?: number;
  /** Absent = it has no standby, and is none. */
  readonly pairing?: Pairing;
}

/** The run of another cluster's job that a cluster was restored from. */
export interface RestoredFrom {
  readonly clusterId: string;
  readonly name: string;
  readonly target: string;
  /** The id of the backup of the configuration. */
  readonly backup: string;
  /** As given with --map. */
  readonly map: readonly string[];
  /** It has not adopted the backups of that cluster, and so does not act for it. */
  readonly isStranger: boolean;
  /** The restore has begun to change its configuration. */
  readonly hasConfiguration: boolean;
}

/** The cluster changes nothing by itself, or did (docs/proofs/hold.md). */
export interface ClusterHold {
  /** Each hold has a higher one. */
  readonly number: number;
  readonly sinceWallMs: number;
  /** Cluster time at which the hold expires; null = it lasts until it is released. */
  readonly untilMs: number | null;
  /** Cluster time by which it has also expired on an unreachable node; null = never. */
  readonly overEverywhereMs: number | null;
  /** The reason that the administrator gave; empty = none. */
  readonly why: string;
  /**
   * The nodes that may still follow the hold; null = it lasts. After its end: nodes that may not have heard of that.
   */
  readonly unheard: readonly NodeId[] | null;
}

/** The witness, which breaks a tie (Windows: witnesses). Its own properties depend on the kind. */
export interface WitnessRecord {
  /** New with each configuration. */
  readonly id: string;
  readonly kind: WitnessKind;
  readonly properties: PropertyBag;
}

export interface NodeRecord {
  readonly id: NodeId;
  readonly name: string;
  /** Persisted by "pause": a paused node stays paused across restarts (Windows: pause and drain). */
  readonly paused: boolean;
  readonly properties: PropertyBag;
  /** Id of the fault domain it is in; absent = none. */
  readonly faultDomain?: string;
  /** Where the other nodes reach it, one address in each of the cluster's links; absent with the embedded engine. */
  readonly addresses?: readonly string[];
  /** The engine's number of each link, the same on all nodes; absent = from 0 on. */
  readonly links?: readonly number[];
  /** Fingerprint of the machine's key, because numbers are used again; absent = not recorded yet. */
  readonly machine?: string;
  /** Its tunnel devices; absent = it has none. */
  readonly tunnels?: readonly TunnelEnd[];
  /** Whether it waits for a new machine: it has no addresses, and `machine` is the one that it has lost. */
  readonly isVacant?: true;
  /**
   * The node is the last choice until this time (Windows: quarantine); null = until an administrator clears it; absent
   * = it was never quarantined.
   */
  readonly quarantinedUntilWallMs?: number | null;
  /** What it last reported to run without the cluster, for a start of the cluster without it; absent = nothing. */
  readonly unmanagedCopies?: readonly UnmanagedCopy[];
}

export interface GroupRecord {
  readonly id: GroupId;
  readonly name: string;
  readonly preferredOwners: readonly NodeId[];
  readonly properties: PropertyBag;
  /** Ids of groups and group sets that must be ready before this one starts (Windows: start order); absent = none. */
  readonly startsAfter?: readonly string[];
  /** On how many nodes it runs; "all" = on every node that can run it; absent = on one. */
  readonly instances?: number | "all";
  /** Set if the group is a further instance of a role, and is kept as that is; absent = it is the role itself. */
  readonly instance?: { readonly of: GroupId; readonly number: number };
  /**
   * Set if the role was restored: the lasting id of the role that it continues, and the backup that its data came from.
   */
  readonly origin?: { readonly roleId: string; readonly backup?: string };
  /** It has not served yet, and a service outside the cluster may still have its addresses and units. */
  readonly isPrepared?: true;
}

/** Groups that start together, before those that wait for the set (Windows: start order). */
export interface GroupSetRecord {
  readonly id: string;
  readonly name: string;
  readonly groups: readonly GroupId[];
  /** Ids of group sets that must be ready before the groups of this one start. */
  readonly startsAfter: readonly string[];
  readonly properties: PropertyBag;
}

/** Which groups must be together or apart (Windows: choice of a node). */
export interface AffinityRuleRecord {
  readonly id: string;
  readonly name: string;
  readonly type: AffinityRuleType;
  readonly groups: readonly GroupId[];
  readonly enabled: boolean;
  /** Whether it may be violated rather than leave a group offline. */
  readonly soft: boolean;
}

/** A user who may use the cluster without being root on a node (Windows: access rights). */
export interface UserRecord {
  readonly id: string;
  readonly name: string;
  readonly access: Access;
  /** The roles that a user without full access may operate; null = all. */
  readonly roles: readonly GroupId[] | null;
  /** SHA-256 of the user's token, and until when it is valid; absent = there is none. */
  readonly token?: { readonly hash: string; readonly untilWallMs: number };
  /** SHA-256 of the certificate with which a client may show who it is, as 64 hexadecimal digits; absent = none. */
  readonly certificate?: string;
  /** With this login name on a node no token is needed there; absent = one is. */
  readonly login?: string;
  /** The scrypt hash, encrypted. Sessions are valid only for their revision. Absent = there is none. */
  readonly password?: { readonly hash: string; readonly revision: string };
  /** With these, the record has the rights of all members of a group in a realm, and no credentials of its own. */
  readonly realm?: string;
  readonly membersOf?: string;
}

/** A site, rack or chassis (Windows: fault domains). */
export interface FaultDomainRecord {
  readonly id: string;
  readonly name: string;
  readonly type: FaultDomainType;
  /** A fault domain of a higher level; null = none. */
  readonly parent: string | null;
  readonly location: string;
  readonly description: string;
}

/** One subnet that nodes share (Windows: properties of nodes, networks and sets). */
export interface NetworkRecord {
  readonly id: string;
  readonly name: string;
  /** `address/length`, what makes it this network. */
  readonly prefixes: readonly string[];
  readonly properties: PropertyBag;
  /**
   * Present while its storage traffic is still plain, although it is not private: the nodes whose tunnels work on it.
   */
  readonly tunnelsConfirmedBy?: readonly NodeId[];
  /** It is older than AdmitsContainers, and admits them until that is set. Cluster files leave it alone. */
  readonly keepsContainers?: true;
}

/** An adapter of a node on a network. */
export interface NetworkInterfaceRecord {
  readonly id: string;
  readonly node: NodeId;
  readonly network: string;
  readonly adapter: string;
  readonly hardwareAddress: string;
  /** `address/length`. */
  readonly addresses: readonly string[];
  readonly properties: PropertyBag;
  /** Whether it leads to no other machine, as a bridge of containers does. */
  readonly isLocal?: true;
}

export interface ResourceRecord {
  readonly id: ResourceId;
  readonly name: string;
  readonly group: GroupId;
  readonly type: string;
  /** AND of ORs over resource ids; empty = depends on nothing (Windows: dependencies). */
  readonly dependencies: readonly (readonly ResourceId[])[];
  /** The nodes that may run the resource; null = every node. */
  readonly possibleOwners: readonly NodeId[] | null;
  readonly properties: PropertyBag;
  readonly privateProperties: PropertyBag;
  /** Files and directories that follow it (Windows: checkpoints); absent = none. */
  readonly checkpoints?: readonly string[];
  /** Whether it lacks a required private property, and stays offline until it has all. */
  readonly isIncomplete?: true;
  /** While its site does not serve, this replaces its desired state (core/standby/resting.ts). */
  readonly atRest?: "online" | "offline";
}

/** A provider of a resource, as it is passed to the resource's monitor. */
export interface ProviderRecord {
  readonly resource: ResourceRecord;
  readonly isOnline: boolean;
}

/** The cluster's record of a resource type: enough to check properties without loading its code. */
export interface ResourceTypeRecord {
  readonly name: string;
  readonly description: string;
  /** Values that differ from the defaults of {@link import("./properties.ts").resourceTypeProperties}. */
  readonly properties: PropertyBag;
  readonly privateProperties: PropertyTable;
  /** The protection against two owners, where the engine spans machines; absent = its process alone. */
  readonly protection?: ProtectionClass;
}

/** One value of the key-value store of the Cluster Database (Windows: registry API). */
export interface DatabaseValue {
  readonly type: "string" | "number" | "binary" | "multiString";
  readonly value: string | number | readonly string[];
}

// ---- volatile --------------------------------------------------------------

/** Why something is as it is: the sentence, the place in the log, since when (cluster time), and what helps. */
export interface Reason {
  readonly text: string;
  readonly rule: ReasonRule;
  readonly sinceMs: number;
  readonly command?: string;
}

export interface NodeRuntime {
  readonly id: NodeId;
  readonly state: "Up" | "Down" | "Joining";
  readonly incarnation: number | null;
  /** False from the moment a node enters a view until its inventory was handled (docs/proofs/log.md, "Report rule"). */
  readonly inventoryKnown: boolean;
  readonly drainStatus: NodeDrainStatus;
  readonly reason: Reason;
}

export interface GroupRuntime {
  readonly id: GroupId;
  readonly owner: NodeId | null;
  readonly generation: Generation;
  /** Failovers by failure inside FailoverPeriod, cluster times in ms, oldest first; bounded. */
  readonly failoversMs: readonly number[];
  /** Where the group goes once it is offline on its owner; null = it stays. */
  readonly movingTo: NodeId | null;
  readonly reason: Reason;
}

export interface ResourceRuntime {
  readonly id: ResourceId;
  readonly state: ResourceState;
  /** The order last given for this resource; its report clears it. */
  readonly pendingEffect: EffectId | null;
  /** Failures inside RestartPeriod, cluster times in ms, oldest first; bounded. */
  readonly failuresMs: readonly number[];
  /** Cluster time at which the restart delay or retry period expires, null = none runs. */
  readonly restartAtMs: number | null;
  readonly processId: number | null;
  readonly reason: Reason;
}

/** The limit of a resource's memo: the data that its type needs at the next start. */
export const MEMO_LENGTH_MAX = 200;
