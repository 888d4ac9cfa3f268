import { monotonicMs } from "../../platform/clock.ts";

/** Most starts are over before it is of interest what they wait for. */
const FIRST_MS = 3_000;
/** Each report is an entry in the log, so frequent changes are limited to this rate. */
const NEXT_MS = 10_000;

/** Reports why a start is slow, at a rate low enough to replicate. */
export class StartNews {
  readonly #report: () => void;
  #noted: string | null = null;
  #reported: string | null = null;
  #nextMs = 0;
  #timer: NodeJS.Timeout | null = null;

  /** `tell` is called when {@link StartNews.told} has changed. */
  constructor(report: () => void) {
    this.#report = report;
  }

  /** The last report to the other nodes; null = nothing yet, or the start is over. */
  get reported(): string | null {
    return this.#reported;
  }

  /** A start begins, or is over: earlier reports do not count. */
  reset(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#noted = null;
    this.#reported = null;
    this.#nextMs = monotonicMs() + FIRST_MS;
  }

  note(reason: string): void {
    this.#noted = reason;
    if (this.#timer !== null || reason === this.#reported) return;
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        if (this.#noted === this.#reported) return;
        this.#reported = this.#noted;
        this.#nextMs = monotonicMs() + NEXT_MS;
        this.#report();
      },
      Math.max(0, this.#nextMs - monotonicMs()),
    );
  }
}
