import { relative } from "node:path";
import type { Result } from "./attempts.ts";
import { ROOT } from "./run-suite.ts";

export const TABLE_HEADING = "Seconds, and seconds of processor time, per suite:";

/**
 * What a run prints last: the failures, the tests that were left out, second attempts and safety violations.
 *
 * @param mustAllRun a suite that could not run counts as failed
 * @param hasTable with the time of each suite; a quiet run has printed that already
 */
export function summarize(
  results: readonly Result[],
  mustAllRun: boolean,
  hasTable = true,
): { text: string; hasPassed: boolean } {
  const having = (wanted: Result["outcome"]) => results.filter(({ outcome }) => outcome === wanted);
  const [passed, failed, notRun] = [having("passed"), having("failed"), having("not run")];
  const list = (title: string, field: "retried" | "violations"): string[] => {
    const lines = results.flatMap((result) => result[field].map((line) => `  ${result.suite.name}: ${line}`));
    return lines.length === 0 ? [`${title}: none`] : [`${title}:`, ...lines];
  };
  const failures = failed.length + (mustAllRun ? notRun.length : 0);
  const lines = [
    ...passed
      .filter(({ reason }) => reason !== "")
      .map(({ suite, reason }) => `\n=== ${suite.name} passed at the second attempt. The first failure:\n${reason}`),
    ...failed.map(({ suite, reason }) => `\n=== ${suite.name} failed\n${reason}`),
    "",
    ...(hasTable ? [TABLE_HEADING, ...results.map(lineOf)] : []),
    ...leftOut(results),
    ...(notRun.length > 0 ? ["Install what is missing, or run this as root on Debian."] : []),
    ...list("Tests that needed a second attempt", "retried"),
    ...list("Safety violations (never retried)", "violations"),
    `${passed.length} passed, ${failures} failed\n`,
  ];
  return { text: lines.join("\n"), hasPassed: failures === 0 };
}

/** The files with skipped tests, under the reason. */
function leftOut(results: readonly Result[]): string[] {
  const skipped = results.flatMap(({ skippedTests }) => skippedTests);
  return [...Map.groupBy(skipped, ({ reason }) => reason)].flatMap(([reason, tests]) => [
    `Left out (${reason}):`,
    ...[...Map.groupBy(tests, ({ file }) => file)].map(
      ([file, own]) =>
        `  ${relative(ROOT, file)} › ${own[0]!.name}${own.length > 1 ? `, and ${own.length - 1} more` : ""}`,
    ),
  ]);
}

/** The row of a suite under `TABLE_HEADING`. */
export function lineOf({ suite, seconds, processorSeconds, outcome, retried, reason }: Result): string {
  const [clock, processor] = [seconds, processorSeconds].map((value) => value.toFixed(0).padStart(6));
  const columns = `${clock}${processor}  ${suite.name.padEnd(30)}`;
  if (outcome === "not run") return `${columns}NOT RUN: ${reason}`;
  const remark = outcome === "failed" ? "FAILED " : retried.length > 0 ? "at the second attempt " : "";
  const beside = suite.isComputing === true ? "beside the others" : "";
  return `${columns}${remark}${beside}`.trimEnd();
}
