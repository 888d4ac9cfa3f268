import type { DurableEntry, DurableState, DurableWrite } from "../../src/consensus/database/contract.ts";
import { isAppendOnly, LazyWrites } from "../../src/consensus/database/lazy.ts";
import type { Random } from "./random.ts";
import type { Scheduler } from "./scheduler.ts";

interface Pending {
  readonly write: DurableWrite;
  readonly done: ((error: Error | null) => void) | null;
}

/**
 * A disk that keeps only what was synced. A crash drops writes that were not, except for
 * a random prefix that happened to reach the platter; the torn one after it is lost whole,
 * as a write-ahead log guarantees.
 */
export class SimulatedDisk {
  readonly #random: Random;
  readonly #scheduler: Scheduler;
  #state: DurableState;
  #rows: Map<string, { table: string; key: string; value: string }>;
  #pending: Pending[] = [];
  /** Lazy writes that may come to the disk after entries that were given later. */
  #held: DurableWrite[] = [];
  #syncing = false;
  /** Counts the lives of the process that uses it: completions of an earlier life are dropped. */
  #incarnation = 0;
  /** Longest time one sync takes. */
  syncMaxMs = 3;
  /** The disk stalls: pending syncs complete when it resumes. */
  isHanging = false;
  /** Nothing can be written: it is full, or has errors, after which some of a write may be on it. */
  refuses: "full" | "errors" | null = null;
  /** A database takes no more writes after one that failed, until it is opened again. */
  #hasFailed = false;

  readonly #firstRows: readonly { readonly table: string; readonly key: string; readonly value: string }[];

  constructor(
    scheduler: Scheduler,
    random: Random,
    storeId: string,
    rows: readonly { table: string; key: string; value: string }[],
  ) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#state = emptyState(storeId);
    this.#firstRows = rows;
    this.#rows = new Map(rows.map((row) => [rowKey(row), row]));
  }

  open(): DurableState {
    this.#incarnation++;
    this.#syncing = false;
    this.#hasFailed = false;
    this.#pending = [];
    this.#held = [];
    return structuredClone({ ...this.#state, rows: [...this.#rows.values()] });
  }

  write(write: DurableWrite, done: (error: Error | null) => void): void {
    if (!isAppendOnly(write)) this.#release();
    this.#pending.push({ write, done });
    this.#startSync();
  }

  writeLazily(write: DurableWrite): void {
    if (new LazyWrites().takes(write)) this.#held.push(write);
    else {
      this.#release();
      this.#pending.push({ write, done: null });
    }
    const incarnation = this.#incarnation;
    this.#scheduler.after(50, () => {
      if (incarnation !== this.#incarnation) return;
      this.#release();
      this.#startSync();
    });
  }

  /** New entries may go before what is known of older ones. */
  #release(): void {
    for (const write of this.#held.splice(0)) this.#pending.push({ write, done: null });
  }

  /** The process dies. */
  crash(): void {
    this.#release();
    const survivors = this.#random.integer(0, this.#pending.length);
    // After a failed write the database writes nothing more (src/consensus/database/worker.ts).
    for (const { write } of this.#pending.slice(0, this.#hasFailed ? 0 : survivors)) this.#apply(write);
    this.#pending = [];
    this.#held = [];
    this.#syncing = false;
    this.#incarnation++;
  }

  /** The copy is lost; the next start makes another, with the cluster's first state and without a vote. */
  wipe(storeId: string): void {
    this.#state = emptyState(storeId);
    this.#rows = new Map(this.#firstRows.map((row) => [rowKey(row), row]));
    this.#pending = [];
    this.#held = [];
  }

  /** The disk is taken out as it is. @returns how to put it back, whatever has been in its place meanwhile */
  takeOut(storeId: string): () => void {
    const state = structuredClone(this.#state);
    const rows = new Map(this.#rows);
    this.wipe(storeId);
    return () => {
      this.#state = state;
      this.#rows = rows;
      this.#pending = [];
      this.#held = [];
    };
  }

  /** For a later {@link restore}. */
  backup(): (storeId: string) => void {
    const state = structuredClone(this.#state);
    const rows = new Map(this.#rows);
    return (storeId) => {
      this.#state = { ...state, storeId };
      this.#rows = new Map(rows);
      this.#pending = [];
      this.#held = [];
    };
  }

  /** Whether a write has failed since the database was opened. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  get storeId(): string {
    return this.#state.storeId;
  }

  get durable(): DurableState {
    return this.#state;
  }

  rowsText(): string {
    return JSON.stringify([...this.#rows.values()].map((row) => [row.table, row.key, row.value]).sort());
  }

  #startSync(): void {
    if (this.#syncing || this.#pending.length === 0) return;
    this.#syncing = true;
    const incarnation = this.#incarnation;
    const batch = this.#pending.length;
    const end = (): void => {
      if (incarnation !== this.#incarnation) return;
      if (this.isHanging) return this.#scheduler.after(POLL_MS, end);
      const written = this.#pending.splice(0, batch);
      const error = this.#problem(written.length);
      for (const { write } of written.slice(0, error?.written)) this.#apply(write);
      this.#syncing = false;
      for (const { done } of written) done?.(error);
      this.#startSync();
    };
    this.#scheduler.after(0.1 + this.#random.next() * this.syncMaxMs, end);
  }

  /** Why a sync fails, and how many of its writes are on the disk all the same. */
  #problem(writes: number): (Error & { readonly written: number }) | null {
    if (this.refuses === null && !this.#hasFailed) return null;
    const written = this.refuses === "errors" && !this.#hasFailed ? this.#random.integer(0, writes) : 0;
    this.#hasFailed = true;
    return Object.assign(new Error(`the disk takes no writes: ${this.refuses ?? "it had failed"}`), { written });
  }

  #apply(write: DurableWrite): void {
    const state = this.#state as { -readonly [Key in keyof DurableState]: DurableState[Key] };
    if (write.replace !== undefined) {
      this.#rows = new Map(write.replace.rows.map((row) => [rowKey(row), row]));
      state.entries = [];
      state.applied = write.replace.upTo;
      state.committed = write.replace.upTo;
    }
    const entries = state.entries as DurableEntry[];
    if (write.truncateAfter !== undefined) {
      if (write.truncateAfter < state.committed)
        throw new Error(`disk: cut back to ${write.truncateAfter}, below the committed ${state.committed}`);
      state.entries = entries.filter((entry) => entry.sequence <= write.truncateAfter!);
    }
    for (const entry of write.append ?? []) {
      const kept = state.entries as DurableEntry[];
      const last = kept.at(-1)?.sequence ?? state.applied;
      if (entry.sequence !== last + 1) throw new Error(`disk: entry ${entry.sequence} after ${last}`);
      kept.push(entry);
    }
    if (write.apply !== undefined) {
      if (write.apply.upTo < state.applied)
        throw new Error(`disk: rows go back from ${state.applied} to ${write.apply.upTo}`);
      for (const change of write.apply.changes) {
        if (change.value === null) this.#rows.delete(rowKey(change));
        else this.#rows.set(rowKey(change), { table: change.table, key: change.key, value: change.value });
      }
      state.applied = write.apply.upTo;
    }
    if (write.promised !== undefined) state.promised = write.promised;
    if (write.accepted !== undefined) state.accepted = write.accepted;
    if (write.committed !== undefined) state.committed = Math.max(state.committed, write.committed);
    if (write.metadata !== undefined) state.metadata = { ...state.metadata, ...write.metadata };
    const last = (state.entries as DurableEntry[]).at(-1)?.sequence ?? state.applied;
    if (state.applied > state.committed || state.committed > last)
      throw new Error(`disk: applied ${state.applied}, committed ${state.committed}, last ${last}`);
    if (write.compactTo !== undefined) {
      const upTo = Math.min(write.compactTo, state.applied - KEPT_ENTRIES);
      const kept = state.entries as DurableEntry[];
      if (kept.length > 0 && kept[0]!.sequence <= upTo) state.entries = kept.filter((entry) => entry.sequence > upTo);
    }
  }
}

const POLL_MS = 20;

/** Few, so that copies are needed often. */
export const KEPT_ENTRIES = 10;

function rowKey(row: { readonly table: string; readonly key: string }): string {
  return `${row.table} ${row.key}`;
}

function emptyState(storeId: string): DurableState {
  return {
    storeId,
    fresh: true,
    damage: null,
    promised: 0,
    accepted: 0,
    committed: 0,
    applied: 0,
    entries: [],
    rows: [],
    metadata: {},
  };
}
