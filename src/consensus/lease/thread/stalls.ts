import { GAP_MAX_MS } from "../../../model/running-time.ts";

/** A time in which a thread did not come round (CLOCK_MONOTONIC, ms). */
export interface Gap {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Finds the gaps of one thread. */
export class GapMeter {
  #lastMs: number | null = null;
  /** The newest one. */
  last: Gap | null = null;

  /** The thread runs. @returns the gap before this, if there was one */
  note(nowMs: number): Gap | null {
    const fromMs = this.#lastMs ?? nowMs;
    this.#lastMs = nowMs;
    return nowMs - fromMs > GAP_MAX_MS ? (this.last = { fromMs, untilMs: nowMs }) : null;
  }
}

/**
 * For how long the service was stalled; null = it was not. A gap of one thread proves nothing: the main thread may have
 * been busy, and the worker may have waited for corosync.
 */
export function stallOf(worker: Gap, main: Gap | null): number | null {
  const commonMs = main === null ? 0 : Math.min(worker.untilMs, main.untilMs) - Math.max(worker.fromMs, main.fromMs);
  return commonMs > GAP_MAX_MS ? commonMs : null;
}
