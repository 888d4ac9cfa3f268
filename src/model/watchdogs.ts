import { duration } from "./text/durations.ts";

/** The cluster's assumptions about a watchdog device, and the results of `muster node test-watchdog`. */

/**
 * A device may reset its machine this many timeouts after it was last fed. Intel's TCO timer, as QEMU emulates it,
 * counts down twice, and reports one count as its timeout.
 */
export const TIMEOUTS_UNTIL_RESET = 2;

/** The precision of a measurement. */
export const WATCHDOG_STEP_MS = 100;

/** The result of leaving a watchdog unfed. */
export interface WatchdogMeasurement {
  readonly device: string;
  /** When the test began, by the node's clock. */
  readonly atWallMs: number;
  /** The timeout that the device reported. */
  readonly timeoutMs: number;
  /** false = the test gave up, and stopped the device. */
  readonly hasReset: boolean;
  /** For how long the machine ran after the last feed. */
  readonly ranMs: number;
}

/** Why the cluster cannot rely on the device, as a clause; null = it can. */
export function whyUnreliable(measured: WatchdogMeasurement): string | null {
  const { hasReset, ranMs, timeoutMs } = measured;
  const isInTime = hasReset && ranMs <= TIMEOUTS_UNTIL_RESET * timeoutMs + WATCHDOG_STEP_MS;
  return isInTime ? null : `in its last test, ${measurementText(measured)}`;
}

/**
 * Why the tests of a node speak against this device, as a clause; null = they do not. A device has several names, and
 * their numbers can change at a boot. So a failure counts for every name that has not passed a test since.
 *
 * @param results the last one for each name, newest first
 */
export function whyDistrusted(results: readonly WatchdogMeasurement[], device: string): string | null {
  const own = results.find((one) => one.device === device);
  const failure = own === undefined ? null : whyUnreliable(own);
  const newest = results.find((one) => one === own || whyUnreliable(one) !== null);
  if (failure !== null || newest === own) return failure;
  return `it may be the same device as ${newest!.device}, which failed its last test`;
}

/** A clause: "it reset the machine after 9.6 s, with a timeout of 5.0 s". */
export function measurementText({ hasReset, ranMs, timeoutMs }: WatchdogMeasurement): string {
  const what = hasReset ? "it reset the machine after" : "it did not reset the machine within";
  return `${what} ${duration(ranMs)}, with a timeout of ${duration(timeoutMs)}`;
}
