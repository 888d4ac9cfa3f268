import { AssertionError } from "node:assert";

/**
 * Checks of safety properties. A violation prints a marker. The test runner (scripts/testing/attempts.ts) fails a suite
 * whose output has the marker, and never runs it again, even if a test caught the error or another error replaced it.
 */

export const VIOLATION_MARKER = "SAFETY VIOLATION";

/** Simulations and models check many invariants, so the detail names the one that is broken. */
export type ViolationKind =
  | "two owners"
  | "lost write"
  | "non-linearizable history"
  | "unasked exit"
  | "untouched role restarted"
  | "simulation"
  | "model";

const DETAIL_LENGTH_MAX = 2_000;

export class SafetyViolation extends Error {}

/** Fails the suite without throwing: for watchers that run in a timer. */
export function reportViolation(kind: ViolationKind, detail: string): void {
  process.stderr.write(`${VIOLATION_MARKER}: ${kind}: ${detail.replaceAll(/\s+/g, " ").slice(0, DETAIL_LENGTH_MAX)}\n`);
}

/**
 * Runs synchronous assertions whose failure is a safety violation. Put it before the other assertions of a test, so
 * that a lesser failure cannot hide it.
 *
 * @throws SafetyViolation if an assertion fails; other errors pass through unchanged
 */
export function checkSafety(kind: ViolationKind, assertions: () => void): void {
  try {
    assertions();
  } catch (error) {
    if (!(error instanceof AssertionError)) throw error;
    reportViolation(kind, error.message);
    throw new SafetyViolation(`${kind}: ${error.message}`, { cause: error });
  }
}
