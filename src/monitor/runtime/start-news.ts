import { monotonicMs } from "../../platform/clock.ts";

/** Most starts are over before it is of interest what they wait for. */
const FIRST_MS = 3_000;
/** Each one is an entry of the log: what changes all the time is told at this pace. */
const NEXT_MS = 10_000;

/** Why a start takes its time, passed on seldom enough for the whole cluster to hear it. */
export class StartNews {
  readonly #tell: () => void;
  #noted: string | null = null;
  #told: string | null = null;
  #nextMs = 0;
  #timer: NodeJS.Timeout | null = null;

  /** @param tell called when {@link StartNews.told} is news */
  constructor(tell: () => void) {
    this.#tell = tell;
  }

  /** What the others know; null = nothing yet, or the start is over. */
  get told(): string | null {
    return this.#told;
  }

  /** A start begins, or is over: what was said before does not count. */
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
