/** A permit is news when it lasts longer than the one before by this share of what is left of it. */
const STEP = 0.1;

/**
 * Whether a permit is worth waking another thread or process for: that one may always go by one that is a little
 * shorter. All times are of the lease's clock.
 */
export function isPermitNews(untilMs: number, beforeMs: number, nowMs: number): boolean {
  return untilMs > beforeMs && untilMs - beforeMs >= (untilMs - nowMs) * STEP;
}
