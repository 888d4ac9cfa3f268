import type { ErrorBody } from "../../model/errors.ts";
import type { ClusterEvent } from "../../model/events.ts";
import type { Failover } from "../../model/failovers.ts";
import type { HistoryEntry, HistoryLine } from "../../model/history.ts";
import type { HistoryLimits, HistoryQuery, Replayable } from "./contract.ts";
import type { EventQuery } from "./events.ts";
import type { FailoverQuery } from "./waterfall.ts";

/** Messages between the main thread and the history thread. */

export interface WorkerOptions {
  readonly path: string;
  readonly limits: HistoryLimits;
  /** The file of the events, which are kept for longer. */
  readonly eventPath: string;
  readonly eventLimits: HistoryLimits;
}

export type HistoryRequest =
  | { readonly what: "list"; readonly query: HistoryQuery }
  | { readonly what: "find"; readonly id: string }
  | { readonly what: "replayable"; readonly atMs: number }
  | { readonly what: "lastEntry"; readonly atMs: number }
  | { readonly what: "events"; readonly query: EventQuery }
  | { readonly what: "failovers"; readonly query: FailoverQuery };
export type Answer =
  | readonly HistoryLine[]
  | readonly ClusterEvent[]
  | readonly Failover[]
  | HistoryEntry
  | Replayable
  | string
  | null;

export type ToWorker =
  | {
      readonly type: "record";
      readonly entries: readonly HistoryEntry[];
      readonly events: readonly ClusterEvent[];
      readonly snapshot: string | null;
    }
  | { readonly type: "ask"; readonly number: number; readonly request: HistoryRequest }
  | { readonly type: "close" };

export type FromWorker =
  | { readonly type: "opened" }
  /** Damaged files may have been set aside. */
  | { readonly type: "checked" }
  | { readonly type: "recorded"; readonly count: number }
  | { readonly type: "answer"; readonly number: number; readonly answer: Answer }
  | { readonly type: "failed"; readonly number: number | null; readonly error: ErrorBody }
  | { readonly type: "closed" };

/** Where a damaged file is kept. */
export function asidePathOf(path: string): string {
  return `${path}.damaged`;
}
