import type { ClusterEvent } from "./events.ts";
import type { Explanation, NodeExplanation, QuorumExplanation, ResourceExplanation } from "./explanations.ts";
import type { RequestId, Stamp } from "./inputs.ts";
import type { ClusterView, GroupView, NodeView } from "./views.ts";

/** One entry of the log, as this node handled it. */
export interface HistoryEntry {
  /** `epoch.index`. */
  readonly id: string;
  readonly stamp: Stamp;
  /** Kind of the input: command, report, view… */
  readonly kind: string;
  /** JSON of the input; empty when it was too large to keep. */
  readonly input: string;
  readonly decision: Decision;
  /** Names of nodes and resources that the input has by their ids, as they were; absent in old entries. */
  readonly names?: Readonly<Record<string, string>>;
}

/** The core's decision. */
export interface Decision {
  readonly events: readonly ClusterEvent[];
  readonly orders: readonly {
    readonly node: number;
    readonly action: string;
    readonly group: string;
    readonly resource: string;
    /** The type of the resource; absent in old entries. */
    readonly type?: string;
    readonly reason: string;
  }[];
  readonly moves: readonly { readonly group: string; readonly from: number | null; readonly to: number | null }[];
  readonly request: RequestId | null;
  /** Code of the refusal of a command; null = it was not refused. */
  readonly refusal: string | null;
}

/** An entry in a list: what came in, and how much followed. */
export interface HistoryLine {
  readonly id: string;
  readonly wallTimeMs: number;
  readonly kind: string;
  /** A sentence. */
  readonly text: string;
  readonly events: number;
  readonly orders: number;
  readonly moves: number;
}

/** Why something was as it was. */
export type PastExplanation = Explanation | ResourceExplanation | NodeExplanation | QuorumExplanation;

/** The state at a past moment, from the node with the most complete history of it. */
export interface PastView {
  readonly atMs: number;
  readonly node: string;
  /** Since when the node had no majority, so that its last known state is shown; null = it had one. */
  readonly noMajoritySinceMs: number | null;
  /** When its service was started again, if nothing is known between the moment and then; null = it ran on. */
  readonly restartedMs: number | null;
  /** Wall time of the last entry before the moment. */
  readonly entryMs: number;
  readonly cluster: ClusterView;
  readonly nodes: readonly NodeView[];
  readonly groups: readonly GroupView[];
  /** The explanation of the requested object. */
  readonly why: PastExplanation | null;
}

/** One line that a program of a role wrote. */
export interface OutputLine {
  /** Wall time of the node that it ran on. */
  readonly atMs: number;
  readonly node: string;
  /** The name of the resource. */
  readonly resource: string;
  /** The name of its container, if the role has several. */
  readonly container?: string;
  readonly text: string;
}
