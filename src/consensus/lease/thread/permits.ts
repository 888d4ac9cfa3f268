import type { Permit } from "../rules/steps.ts";

/** A permit is news when one of its deadlines has moved by this share of the time that is left until then. */
const STEP = 0.1;
const FREEZE_STEP = 1 / 3;

export const NO_PERMIT: Permit = { untilMs: 0, freezeAtMs: 0 };

/**
 * Whether a permit is worth waking another thread or process for: that one may always go by one that is a little
 * shorter. All times are of the lease's clock.
 */
export function isPermitNews({ untilMs, freezeAtMs }: Permit, before: Permit, nowMs: number): boolean {
  if (untilMs <= before.untilMs) return false;
  return (
    untilMs - before.untilMs >= (untilMs - nowMs) * STEP ||
    freezeAtMs - before.freezeAtMs >= (freezeAtMs - nowMs) * FREEZE_STEP
  );
}
