import type { OperationView } from "../model/operations.ts";
import { duration } from "../model/text/durations.ts";

/** "41 %, 3 min left", what it waits for, or its result. */
export function progressText({ status, progress, waitsFor, result, recovery }: OperationView): string {
  if (status !== "running") return recovery === undefined ? result : `${result} Next: ${recovery}`;
  if (waitsFor !== null) return `waits: ${waitsFor}`;
  if (progress === null) return "started";
  const left =
    progress.leftMs === null || progress.leftMs === 0
      ? ""
      : `, ${duration(Math.ceil(progress.leftMs / 1_000) * 1_000)} left`;
  return `${Math.floor(100 * progress.fraction)} %${left}`;
}
