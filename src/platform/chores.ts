import { monotonicMs } from "./clock.ts";

/**
 * What a thread does again and again, and may do a little late. To wake a thread costs more than most of what it then
 * does, because the processor's caches are cold. So chores wait for a moment in which it is awake anyway.
 */

/** Without such a moment, a chore is late by this share of its period. */
const SLACK = 0.25;

const chores = new Set<Chore>();

export class Chore {
  readonly #periodMs: number;
  readonly #run: () => void;
  #dueMs = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Like `setInterval`: first after one period, and never early. */
  constructor(periodMs: number, run: () => void) {
    this.#periodMs = periodMs;
    this.#run = run;
    chores.add(this);
    this.#plan(monotonicMs());
  }

  /** This thread is awake. */
  static runDue(): void {
    const nowMs = monotonicMs();
    for (const chore of chores) if (nowMs >= chore.#dueMs) chore.#do(nowMs);
  }

  stop(): void {
    chores.delete(this);
    clearTimeout(this.#timer);
  }

  #do(nowMs: number): void {
    this.#plan(nowMs);
    this.#run();
  }

  #plan(nowMs: number): void {
    this.#dueMs = nowMs + this.#periodMs;
    // Not `refresh`: Node would still wake up at the former time.
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#do(monotonicMs()), Math.ceil(this.#periodMs * (1 + SLACK)));
  }
}
