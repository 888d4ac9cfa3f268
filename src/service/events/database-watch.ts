import type { LogEntry } from "../../consensus/log/types.ts";
import type { StepResult } from "../../core/index.ts";
import type { DatabaseValue } from "../../model/objects.ts";

/** One log entry's changes to the key-value store. */
export interface DatabaseChange {
  /** Position of the entry; grows. */
  readonly at: { readonly epoch: number; readonly index: number };
  /** The new values; null = deleted. */
  readonly keys: readonly { readonly key: string; readonly value: DatabaseValue | null }[];
  /** True when changes may have been missed since the last notification: read again what matters. */
  readonly readAgain: boolean;
}

export type DatabaseListener = (change: DatabaseChange) => void;

/** Notifies database watchers of every change in order, and of a gap when the node has caught up from a copy. */
export class DatabaseWatch {
  readonly #listeners = new Set<DatabaseListener>();
  #lastSequence: number | null = null;

  /** @returns a function that unsubscribes */
  listen(listener: DatabaseListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  onEntry(entry: LogEntry, result: StepResult): void {
    if (entry.sequence === null) return;
    const missed = this.#lastSequence !== null && entry.sequence > this.#lastSequence + 1;
    this.#lastSequence = Math.max(this.#lastSequence ?? 0, entry.sequence);
    if (this.#listeners.size === 0) return;
    const keys = result.changes
      .filter((change) => change.table === "keys")
      .map(({ key, value }) => ({ key, value: value === null ? null : (JSON.parse(value) as DatabaseValue) }));
    if (missed || keys.length > 0)
      this.#report({ at: { epoch: entry.epoch, index: entry.index }, keys, readAgain: missed });
  }

  /** A view began: what this node has by now may have come in a copy. */
  onView(epoch: number, committed: number): void {
    const missed = this.#lastSequence !== null && committed > this.#lastSequence;
    this.#lastSequence = committed;
    if (missed) this.#report({ at: { epoch, index: 0 }, keys: [], readAgain: true });
  }

  #report(change: DatabaseChange): void {
    for (const listener of this.#listeners) listener(change);
  }
}
