import type { UpdateRunSummary } from "../../model/updates/records.ts";
import { CHECK_OUTCOMES } from "../../model/validation.ts";
import type { ValidationSummary } from "../../model/validation.ts";
import { family } from "../../platform/http/prometheus.ts";
import type { Labels, Sample } from "../../platform/http/prometheus.ts";

/** @param all oldest first */
export function updateFamilies(all: readonly UpdateRunSummary[], { cluster = "" }: Labels): string[] {
  const runs = all.filter(({ isPreview }) => !isPreview);
  const last = runs.findLast(({ status }) => status !== "running");
  const finishedAtWallMs = runs.findLast(({ status }) => status === "succeeded")?.finishedAtWallMs ?? null;
  return [
    family("muster_update_running", "gauge", "1 = an update run is in progress.", [
      [{ cluster }, Number(runs.at(-1)?.status === "running")],
    ]),
    family(
      "muster_update_failed",
      "gauge",
      "1 = the last update run that has finished has failed.",
      last === undefined ? [] : [[{ cluster }, Number(last.status === "failed")]],
    ),
    family(
      "muster_update_success_timestamp_seconds",
      "gauge",
      "When a run last left every node up to date, among the runs that are kept.",
      finishedAtWallMs === null ? [] : [[{ cluster }, Math.floor(finishedAtWallMs / 1_000)]],
    ),
  ];
}

/** @param last the newest report that the node has kept; null = it has none */
export function validationFamilies(last: ValidationSummary | null, own: Labels): string[] {
  return [
    family(
      "muster_validation_checks",
      "gauge",
      "Checks with this outcome in the last validation that this node has led.",
      last === null ? [] : CHECK_OUTCOMES.map((outcome): Sample => [{ ...own, outcome }, last.counts[outcome]]),
    ),
    family(
      "muster_validation_timestamp_seconds",
      "gauge",
      "When that validation began.",
      last === null ? [] : [[own, Math.floor(last.startedAtWallMs / 1_000)]],
    ),
  ];
}
