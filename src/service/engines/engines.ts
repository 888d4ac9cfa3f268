import type { Engine } from "../../consensus/engine/contract.ts";
import { createLocalEngine } from "../../consensus/engine/local/local.ts";
import type { LeaseHost, LeaseListener } from "../../consensus/lease/thread/host.ts";
import type { ReleaseOptions } from "../../consensus/lease/thread/release.ts";
import type { LogOptions, LogStatus } from "../../consensus/log/types.ts";
import type { ClusterState } from "../../core/index.ts";
import type { Witness } from "../../core/quorum/witness.ts";
import type { Member, NodeId } from "../../model/identifiers.ts";
import type { WitnessRecord } from "../../model/objects.ts";
import { PERMIT_MIN_MS } from "../../model/time-limits.ts";
import type { TimeLimits } from "../../model/time-limits.ts";
import { PROTOCOL_VERSION } from "../../model/version.ts";
import type { WeightsInForce } from "../../model/votes.ts";
import type { AdapterReader } from "../../platform/network/adapters.ts";
import type { ClusterConfiguration } from "../directory/cluster-files.ts";
import { readKey } from "../directory/key-files.ts";

/** The log's timeouts, which depend on the engine's detection times. */
export type LogTimes = Omit<LogOptions, "self" | "store" | "start" | "diskLimitMs">;

/**
 * Creates the messaging engine each time that the node joins the cluster (an incarnation). It owns what outlasts that,
 * such as corosync's process and configuration.
 */
export interface EngineSource {
  readonly times: LogTimes;
  /** How often the log gets a clock tick. */
  readonly loopMs: number;
  /** The time limits that follow from the present `DetectionTime`; absent = those of the standard profile. */
  readonly limits?: () => TimeLimits;
  /** Before the first incarnation. @throws MusterError when there can be no engine as this machine is set up */
  start(): Promise<void>;
  /** @param level the functional level in this node's database; the cluster's is not lower */
  create(self: Member, level: number): Engine;
  /**
   * Keeps the lease of an incarnation (docs/proofs/lease.md); absent = all nodes run on one machine, whose
   * kernel shows that the processes of a lost node are gone.
   */
  createLease?(self: Member, listener: LeaseListener): LeaseHost;
  /** How the monitor of an incarnation notifies the others that nothing of it is left, should the service die. */
  releaseOf?(self: Member): ReleaseOptions;
  /** Nodes that the engine hears through the adapter with these addresses; null = it does not use it. */
  heardThrough?(addresses: readonly string[]): readonly NodeId[] | null;
  /** Whether a node sends messages, in a view or not; absent = only those in the view do. */
  hears?(node: NodeId, withinMs?: number): boolean;
  /** Sends a packet of this size to the heartbeat port of a node. A later probe of the address replaces it. */
  probe?(address: string, bytes: number, onAnswer: () => void): void;
  /** Whether this node has lately had no engine, and hears a node that is not one of these. */
  mayBeApartFrom?(nodes: readonly NodeId[]): boolean;
  /** Where heartbeats and datagrams of the other nodes come; absent = there are none. */
  readonly ports?: { readonly heartbeats: number; readonly datagrams: number };
  /** The engine's links to the other nodes, as it sees them; absent = it has none. */
  links?(): readonly { readonly node: NodeId; readonly link: number; readonly isConnected: boolean }[];
  /** Why there is no engine at the moment, for people; null = there is one. */
  readonly problem?: string | null;
  /** Why the engine runs with a former configuration, a whole sentence; null = it does not. */
  readonly configurationProblem?: string | null;
  /** Whether it runs with real-time priority; null = it does not run, absent = it needs none. */
  readonly isRealTime?: boolean | null;
  /** Nodes that came lately and could not become members, each with why. */
  refused?(): readonly { readonly node: NodeId; readonly problem: string }[];
  /** After each change of what this incarnation takes part in, before {@link EngineSource.onState}. */
  onStatus?(status: LogStatus): void;
  /** The weights in force in the log: after each change of the status, also without a view, and before `onState`. */
  onWeights?(weights: WeightsInForce): void;
  /** After each step that may have changed who belongs to the cluster or who is in the view. */
  onState?(state: ClusterState, members: readonly Member[]): void;
  /** After each step that may have changed the addresses of roles, which the lease's packet filter must know. */
  followAddresses?(state: ClusterState, hasOtherResources?: boolean): void;
  /** Whether an address of a role is still on this machine: then its gate must stay. */
  isAddressLeft?(): boolean;
  /** Reads this machine's adapters; absent = all that the system shows. */
  readonly adapters?: AdapterReader;
  /** A way to the witness; absent = there is none for any kind. */
  readonly connectWitness?: (record: WitnessRecord) => Witness | null;
  /** After the last incarnation. */
  stop(): Promise<void>;
}

export const COMMON_TIMES = {
  permitMs: PERMIT_MIN_MS,
  keepEntries: 10_000,
  arbitrationMs: 3_600_000,
  claimRetryMs: 5_000,
} as const;

/**
 * The engine of nodes that share one machine with each other and with their roles: a temporary stall is not a failure.
 * A node may try to get the witness's vote for QuorumArbitrationTimeMax, and at most for `arbitrationMs`.
 */
export function embeddedEngines(
  directory: string,
  configuration: ClusterConfiguration,
  log: (line: string) => void,
): EngineSource {
  return {
    times: { ...COMMON_TIMES, silenceMs: 500, tickMs: 100, detectionMs: 1_500, takeoverWaitMs: 0 },
    loopMs: 100,
    start: async () => undefined,
    create: (self) =>
      createLocalEngine({
        clusterId: configuration.clusterId,
        directory,
        key: readKey(directory),
        self,
        protocolVersion: PROTOCOL_VERSION,
        onNotice: log,
      }),
    stop: async () => undefined,
  };
}
