import { HangTimer, monotonicMs } from "../../platform/clock.ts";
import type { CallOutcome } from "../call-figures.ts";
import type { CallLimit } from "../limits.ts";
import { fixedLimit } from "../limits.ts";
import type { CallNotes } from "./call-record.ts";

interface Timers {
  readonly progress: () => void;
  readonly armLimit: () => void;
  readonly armDeadlock: () => void;
}

/**
 * Watches the calls into one resource: a pending call without progress for PendingTimeout is given up by its
 * caller; one that is still running after DeadlockTimeout without a sign of life, given up or not, is a deadlock.
 */
export class EntryCalls {
  readonly #deadlockMs: () => number;
  readonly #onDeadlock: (entry: string, limitMs: number) => void;
  readonly #notes: CallNotes;
  readonly #running = new Set<Timers>();

  constructor(notes: CallNotes, deadlockMs: () => number, onDeadlock: (entry: string, limitMs: number) => void) {
    this.#notes = notes;
    this.#deadlockMs = deadlockMs;
    this.#onDeadlock = onDeadlock;
  }

  /** All limits of the calls that run count from now again. */
  progress(): void {
    for (const timers of this.#running) timers.progress();
  }

  /** The running call knows what it is waiting for: this is not a deadlock, but not progress either. */
  keepAlive(): void {
    for (const timers of this.#running) timers.armDeadlock();
  }

  /** The limits have changed. Running calls get the new ones, counted from their last progress. */
  limitsChanged(): void {
    for (const timers of this.#running) timers.armLimit();
  }

  /**
   * Calls an entry point.
   *
   * @param allowed a number is in milliseconds
   * @throws the limit's error, or what the entry point throws
   */
  run<T>(entry: string, allowed: CallLimit | number, call: () => T | Promise<T>): Promise<T> {
    const limit = typeof allowed === "number" ? fixedLimit(entry, allowed) : allowed;
    return new Promise<T>((resolve, reject) => {
      const startedMs = monotonicMs();
      let limitTimer: HangTimer | undefined;
      let deadlockTimer: HangTimer | undefined;
      let isOver = false;
      const over = (outcome: CallOutcome): void => {
        if (!isOver) this.#notes.over(entry, outcome, monotonicMs() - startedMs);
        isOver = true;
      };
      const timers: Timers = {
        progress: () => {
          limitTimer?.stop();
          limitTimer = new HangTimer(() => {
            over("late");
            reject(limit.exceeded());
          }, limit.ms());
          timers.armDeadlock();
        },
        armLimit: () => limitTimer?.changeLimit(limit.ms()),
        armDeadlock: () => {
          deadlockTimer?.stop();
          const limitMs = this.#deadlockMs();
          deadlockTimer = new HangTimer(() => {
            over("late");
            this.#onDeadlock(entry, limitMs);
          }, limitMs);
        },
      };
      const finish = (): void => {
        limitTimer?.stop();
        deadlockTimer?.stop();
        this.#running.delete(timers);
      };
      this.#running.add(timers);
      timers.progress();
      // An async function, so that a throw before the first await is a rejection like any other.
      const answer = this.#notes.make(entry, async () => await call());
      answer.finally(finish).then(
        (value) => {
          over(isHealthCheck(entry) && value !== true ? "failed" : "well");
          resolve(value);
        },
        (error: unknown) => {
          over("failed");
          reject(error as Error);
        },
      );
    });
  }
}

function isHealthCheck(entry: string): boolean {
  return entry === "looksAlive" || entry === "isAlive";
}
