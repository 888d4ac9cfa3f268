import type { ClusterEvent } from "../../model/events.ts";
import type { Failover } from "../../model/failovers.ts";
import type { HistoryEntry, HistoryLine } from "../../model/history.ts";
import type { Stamp } from "../../model/inputs.ts";
import type { EventQuery } from "./events.ts";
import type { FailoverQuery } from "./waterfall.ts";

/**
 * A node's record of its inputs and decisions, so that a decision of last night can be explained today
 * (docs/design/core.md). Each node keeps its own; it is not part of the Cluster Database and protects
 * nothing.
 */

export interface HistoryQuery {
  readonly sinceMs: number | null;
  readonly untilMs: number | null;
  /** Name of a role or node that the events of the decision speak of. */
  readonly about: string | null;
  /** Only what people asked for, and what something followed from. */
  readonly decisions?: boolean;
  /** The newest ones, oldest first. */
  readonly limit: number;
}

/** The starting point for replaying a moment: a state, and the entries handled since. */
export interface Replayable {
  readonly snapshot: string;
  readonly entries: readonly { readonly stamp: Stamp; readonly input: string }[];
}

export interface HistoryLimits {
  /** The size limit of the file. The oldest data is dropped first. */
  readonly bytesMax: number;
  readonly ageMsMax: number;
}

export const HISTORY_LIMITS: HistoryLimits = { bytesMax: 64 * 1_024 * 1_024, ageMsMax: 30 * 86_400_000 };
/** Events are few and small, and looked for the longest. */
export const EVENT_LIMITS: HistoryLimits = { bytesMax: 64 * 1_024 * 1_024, ageMsMax: 92 * 86_400_000 };
/** A larger input is listed, but not kept. */
export const INPUT_LENGTH_MAX = 256 * 1_024;
export const LINES_MAX = 1_000;
/** Entries that may wait for the history thread; beyond, the oldest of them are given up. */
export const WAITING_MAX = 20_000;

export interface HistoryStore {
  open(): Promise<void>;
  /** Paths of damaged files that were set aside, until an administrator deletes them. */
  damaged(): readonly string[];
  /** Never waits and never throws: history must not hold up a cluster. */
  record(entry: HistoryEntry): void;
  /** The whole state after the entry that was recorded last. */
  keepState(snapshot: string): void;
  /** Never waits and never throws, like `record`. */
  recordEvents(events: readonly ClusterEvent[]): void;
  /** Oldest first. */
  events(query: EventQuery): Promise<readonly ClusterEvent[]>;
  /** Changes of owner and what took their time, oldest first. */
  failovers(query: FailoverQuery): Promise<readonly Failover[]>;
  list(query: HistoryQuery): Promise<readonly HistoryLine[]>;
  /** The entry; null = it is not kept, or no longer. */
  find(id: string): Promise<HistoryEntry | null>;
  /** The data needed to replay the state at a wall time; null = that is before the history begins. */
  replayable(atMs: number): Promise<Replayable | null>;
  /** The last entry that was handled until then, `epoch.index`; null = that is before the history begins. */
  lastEntry(atMs: number): Promise<string | null>;
  close(): Promise<void>;
}
