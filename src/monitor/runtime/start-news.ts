import { monotonicMs } from "../../platform/clock.ts";

/** Most starts are over before it is of interest what they wait for. */
const FIRST_MS = 3_000;
/** Each report is an entry in the log, so frequent changes are limited to this rate. */
const NEXT_MS = 10_000;

/** Reports why a start is slow, at a rate low enough to replicate. */
export class StartNews {
  readonly #tell: () => void;
  #noted: string | null = null;
  #told: string | null = null;
  #nextMs = 0;
  #timer: NodeJS.Timeout | null = null;

  /** `tell` is called when {@link StartNews.told} has changed. */
  constructor(tell: () => void) {
    this.#tell = tell;
  }

  /** The last report to the other nodes; null = nothing yet, or the start is over. */
  get told(): string | null {
    return this.#told;
  }

  /** A start begins, or is over: earlier reports do not count. */
  reset(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#noted = null;
    this.#told = null;
    this.#nextMs = monotonicMs() + FIRST_MS;
  }

  note(reason: string): void {
    this.#noted = reason;
    if (this.#timer !== null || reason === this.#told) return;
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        if (this.#noted === this.#told) return;
        this.#told = this.#noted;
        this.#nextMs = monotonicMs() + NEXT_MS;
        this.#tell();
      },
      Math.max(0, this.#nextMs - monotonicMs()),
    );
  }
}
