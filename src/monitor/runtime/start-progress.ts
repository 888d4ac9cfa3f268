import { monotonicMs } from "../../platform/clock.ts";
import type { EntryCalls } from "./entry-calls.ts";

/** What begins so in the output of a role that is being started says how far it is. */
export const PROGRESS_MARK = "MUSTER_PROGRESS=";
/** Reports restart PendingTimeout until the start has taken that many times as long. */
const TIMES_MAX = 20;

/** What is known of a start that takes its time, and how long it may take (Windows: resource API, check points). */
export class StartProgress {
  readonly #calls: EntryCalls;
  readonly #pendingMs: () => number;
  readonly #tell: (text: string) => void;
  readonly #begunMs = monotonicMs();
  #how: string | null = null;
  #reason: string | null = null;

  /** @param tell hears what people are to be told; the same may come again */
  constructor(calls: EntryCalls, pendingMs: () => number, tell: (text: string) => void) {
    this.#calls = calls;
    this.#pendingMs = pendingMs;
    this.#tell = tell;
  }

  /** How far it is, and what it waits for; null = it has not said. */
  get text(): string | null {
    return [this.#how, this.#reason].filter((text) => text !== null).join("; ") || null;
  }

  /** @param how how far it is; without it, nothing but a sign that it goes on, which is always believed */
  goesOn(how?: string): void {
    if (how === undefined) return this.#calls.progress();
    const isNews = how !== this.#how;
    this.#how = how;
    this.#tell(this.text!);
    if (isNews && monotonicMs() - this.#begunMs < TIMES_MAX * this.#pendingMs()) this.#calls.progress();
  }

  waits(reason: string): void {
    this.#reason = reason;
    this.#tell(this.text!);
    this.#calls.signOfLife();
  }
}
