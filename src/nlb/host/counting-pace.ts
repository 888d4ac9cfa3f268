/** The host state that decides how soon it needs to know its open connections. */
export interface CountingSituation {
  readonly isDraining: boolean;
  /** The hash of its map; null = it has none. */
  readonly map: string | null;
}

export const PAUSE_MIN_MS = 1_000;
const UNAWAITED_PAUSE_MAX_MS = 60_000;
/** The part of the time that counting may take, if something waits for the result and if nothing does. */
const PART = { awaited: 1 / 10, unawaited: 1 / 1_000 } as const;
/**
 * The number of counts after a new map. It takes two counts to forget the buckets that a map took away, and the first
 * may come before they are released.
 */
const COUNTS_AFTER_MAP = 3;

/**
 * When open connections are counted: pure. A count reads every connection that closed in the last minutes, so on a busy
 * host frequent counts cost more than the filter does. A late count is safe, because the convergence does not trust one
 * from before a drain or a loss of buckets.
 */
export class CountingPace {
  #endedMs = Number.NEGATIVE_INFINITY;
  #tookMs = 0;
  #map: string | null = null;
  #countsInMap = 0;

  /** @param isAsked a client has requested the numbers */
  isDue({ isDraining, map }: CountingSituation, isAsked: boolean, nowMs: number): boolean {
    const pausedMs = nowMs - this.#endedMs;
    if (pausedMs < Math.max(PAUSE_MIN_MS, this.#tookMs / PART.awaited)) return false;
    if (isAsked || isDraining || map !== this.#map || this.#countsInMap < COUNTS_AFTER_MAP) return true;
    return pausedMs >= Math.min(UNAWAITED_PAUSE_MAX_MS, this.#tookMs / PART.unawaited);
  }

  /** A count that began in this situation has finished. */
  counted({ map }: CountingSituation, startedMs: number, nowMs: number): void {
    this.#countsInMap = map === this.#map ? this.#countsInMap + 1 : 1;
    this.#map = map;
    this.#tookMs = nowMs - startedMs;
    this.#endedMs = nowMs;
  }
}
