import { Chore } from "../platform/chores.ts";
import { monotonicMs } from "../platform/clock.ts";

export interface ServiceLoopOptions {
  /** The interval while the service is busy. */
  readonly stepMs: number;
  /** The interval while it is idle; less than the above = it is busy. */
  readonly restMs: () => number;
  /** A moment that is not to be missed by a step (CLOCK_MONOTONIC, ms). */
  readonly dueAtMs?: () => number;
  readonly run: () => void;
}

/** However long the token is, time-based checks are never delayed by more than this. */
const REST_MS_MAX = 300;
/** After the last event things are still under way. */
const STIRRED_MS = 10_000;

/** The service's timer: frequent while it is busy, and otherwise as rare as the other nodes allow. */
export class ServiceLoop {
  readonly #options: ServiceLoopOptions;
  #stirredAtMs = monotonicMs();
  #timer: NodeJS.Timeout | null = null;
  #isResting = false;
  #isOver = false;

  constructor(options: ServiceLoopOptions) {
    this.#options = options;
    this.#next();
  }

  /** Signals activity. */
  stir(): void {
    this.#stirredAtMs = monotonicMs();
    if (this.#isResting) this.#next();
  }

  stop(): void {
    this.#isOver = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #next(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    if (this.#isOver) return;
    const { stepMs, restMs, dueAtMs, run } = this.#options;
    this.#isResting = monotonicMs() - this.#stirredAtMs > STIRRED_MS;
    const pauseMs = this.#isResting ? Math.min(Math.max(stepMs, restMs()), REST_MS_MAX) : stepMs;
    // A timer may be a millisecond early.
    const dueInMs = Math.ceil((dueAtMs?.() ?? Number.POSITIVE_INFINITY) - monotonicMs()) + 1;
    this.#timer = setTimeout(
      () => {
        try {
          run();
        } finally {
          this.#next();
          Chore.runDue();
        }
      },
      dueInMs > 0 ? Math.min(pauseMs, dueInMs) : pauseMs,
    );
  }
}
