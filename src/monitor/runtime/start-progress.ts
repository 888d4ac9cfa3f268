import { monotonicMs } from "../../platform/clock.ts";
import type { EntryCalls } from "./entry-calls.ts";

/** The prefix of progress lines in the output of a starting role. */
export const PROGRESS_MARK = "MUSTER_PROGRESS=";
/** Reports restart PendingTimeout until the start has taken that many times as long. */
const TIMES_MAX = 20;

/** The progress and deadline of a slow start (Windows: resource API, check points). */
export class StartProgress {
  readonly #calls: EntryCalls;
  readonly #pendingMs: () => number;
  readonly #report: (text: string) => void;
  readonly #begunMs = monotonicMs();
  #how: string | null = null;
  #reason: string | null = null;

  /** `tell` gets the text to show, possibly the same one repeatedly. */
  constructor(calls: EntryCalls, pendingMs: () => number, report: (text: string) => void) {
    this.#calls = calls;
    this.#pendingMs = pendingMs;
    this.#report = report;
  }

  /** How far it is, and what it waits for; null = not reported. */
  get text(): string | null {
    return [this.#how, this.#reason].filter((text) => text !== null).join("; ") || null;
  }

  /** @param how how far it is; without it, just a sign of progress, which is always accepted */
  goesOn(how?: string): void {
    if (how === undefined) return this.#calls.progress();
    const isNews = how !== this.#how;
    this.#how = how;
    this.#report(this.text!);
    if (isNews && monotonicMs() - this.#begunMs < TIMES_MAX * this.#pendingMs()) this.#calls.progress();
  }

  waits(reason: string): void {
    this.#reason = reason;
    this.#report(this.text!);
    this.#calls.keepAlive();
  }
}
