import type { ErrorBody } from "../../../model/errors.ts";
import type { FreezeDeadlineFile } from "../../../model/heartbeat.ts";
import type { Member } from "../../../model/identifiers.ts";
import type { ReleasedMember } from "../../../model/inputs.ts";
import type { WatchdogView } from "../../../model/views.ts";
import type { GateState } from "../../../platform/network/gate-state.ts";
import type { RealTimeOutcome } from "../../../platform/real-time.ts";
import type { Renewal } from "../rules/late-renewals.ts";
import type { LeaseParameters } from "../rules/parameters.ts";
import type { LeaseTerms } from "../rules/steps.ts";
import type { ChannelDescription, NodeAddresses } from "./channel.ts";
import type { Gap } from "./stalls.ts";
import type { LeaseFigures } from "./statistics.ts";
import type { WatchdogOrder } from "./watchdog.ts";

/** The worker's start options. */
export interface WorkerOptions {
  readonly self: Member;
  readonly clusterId: string;
  readonly parameters: LeaseParameters;
  readonly isPhysical: boolean;
  readonly freezeDeadline: FreezeDeadlineFile;
  readonly cells: SharedArrayBuffer;
  /** Name of the gate's tables. */
  readonly table: string;
  /** The descriptor of the socket that owns the copies of those tables. */
  readonly gateSocket: number;
  readonly clustered: readonly string[];
  readonly exempt: readonly string[];
  readonly channel: ChannelDescription;
  /** 1 to 99; null = none is asked for. */
  readonly realTimePriority: number | null;
  /** An earlier incarnation has left the gate open until then, because the cluster is on hold; null = it is rebuilt. */
  readonly heldUntilMs: number | null;
}

/** The worker's part of the status. The host adds the rest. */
export interface WorkerStatus {
  readonly figures: LeaseFigures;
  readonly terms: Pick<LeaseTerms, "number" | "epoch" | "members"> | null;
  readonly gate: GateState | null;
}

/** Orders are answered with their number when the kernel has done it. */
export type ToWorker =
  | { readonly type: "terms"; readonly terms: LeaseTerms }
  | { readonly type: "own"; readonly addresses: readonly string[]; readonly order: number }
  | { readonly type: "clustered"; readonly addresses: readonly string[]; readonly order: number }
  | { readonly type: "status"; readonly order: number }
  | { readonly type: "reach"; readonly addresses: NodeAddresses }
  | { readonly type: "keys"; readonly keys: readonly Uint8Array[] }
  /** The log has learned that a view was formed without this incarnation. */
  | { readonly type: "leftOut" }
  /** The gate stays open until then without evidence; null = as usual. */
  | { readonly type: "hold"; readonly untilMs: number | null }
  | ({ readonly type: "watchdog" } & WatchdogOrder)
  /**
   * Closes the gate for good. `remove`: and takes its tables away, because no clustered address is left here.
   * `isEmpty`: nothing of a role runs here, so the watchdog stops. `keep`: the gate stays as it is for the next
   * incarnation.
   */
  | {
      readonly type: "close";
      readonly remove: boolean;
      readonly isEmpty: boolean;
      readonly keep: boolean;
      readonly order: number;
    };

export type FromWorker =
  | { readonly type: "ready"; readonly realTime: RealTimeOutcome | null }
  | { readonly type: "notStarted"; readonly error: ErrorBody }
  | {
      readonly type: "answer";
      readonly order: number;
      readonly error: ErrorBody | null;
      readonly status?: WorkerStatus;
    }
  /** The cells have a new permit. */
  | { readonly type: "permit" }
  /** This incarnation was left out: its programs are frozen, and its permits count no longer. */
  | { readonly type: "revoked" }
  /** A node that was left out still sends the ticks of its old view. */
  | { readonly type: "staleNode" }
  /** The worker did not run in that time. */
  | { readonly type: "stalled"; readonly gap: Gap }
  | { readonly type: "held"; readonly isHeld: boolean }
  /** Little was left of the lease when it was renewed, or nothing. */
  | { readonly type: "late"; readonly renewal: Renewal }
  /** The monitor of a service that died reports that nothing of that incarnation is left. */
  | { readonly type: "released"; readonly member: ReleasedMember }
  /** Another program had changed the gate's tables, and they have been restored. */
  | { readonly type: "repaired"; readonly problem: string }
  | { readonly type: "watchdog"; readonly view: WatchdogView | null }
  | { readonly type: "ended"; readonly reason: string };
