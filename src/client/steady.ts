import type { ResourceView } from "../model/views.ts";

/** A program without a health check is online as soon as it runs. A broken one exits within this time. */
export const STEADY_MS = 2_000;

/** A program that has passed a health check may have answered once and exited, as a daemon does that forks. */
export const CHECKED_STEADY_MS = 500;

/** Whether a program has only just been started. After a recent failure, a passed check does not shorten the wait. */
export function mayBeShortLived({ state, processId, reason, failures, privateProperties }: ResourceView): boolean {
  const { HealthCheckUrl: url, HealthCheckCommand: command } = privateProperties;
  if (state !== "Online" || processId === null || url === undefined) return false;
  const isChecked = (url !== "" || command !== "") && failures.count === 0;
  return reason.forMs < (isChecked ? CHECKED_STEADY_MS : STEADY_MS);
}
