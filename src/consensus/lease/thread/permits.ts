/** A permit is news when it has moved by this share of the time that is left until then. */
const STEP = 0.1;

/**
 * Whether a permit is worth waking another thread or process for: that one may always go by one that is a little
 * shorter. All times are of the lease's clock.
 */
export function isPermitNews(untilMs: number, beforeMs: number, nowMs: number): boolean {
  return untilMs > beforeMs && untilMs - beforeMs >= (untilMs - nowMs) * STEP;
}
