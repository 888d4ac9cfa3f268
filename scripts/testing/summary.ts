import type { Result } from "./attempts.ts";

/**
 * What a run prints last: the failures, the time of each suite, second attempts and safety violations.
 *
 * @param mustAllRun a suite that could not run counts as failed
 */
export function summarize(results: readonly Result[], mustAllRun: boolean): { text: string; hasPassed: boolean } {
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
    "\nSeconds, and seconds of processor time, per suite:",
    ...results.map(lineOf),
    ...(notRun.length > 0 ? ["Install what is missing, or run this as root on Debian."] : []),
    ...list("Tests that needed a second attempt", "retried"),
    ...list("Safety violations (never retried)", "violations"),
    `${passed.length} passed, ${failures} failed\n`,
  ];
  return { text: lines.join("\n"), hasPassed: failures === 0 };
}

function lineOf({ suite, seconds, processorSeconds, outcome, retried, reason }: Result): string {
  const [clock, processor] = [seconds, processorSeconds].map((value) => value.toFixed(0).padStart(6));
  const columns = `${clock}${processor}  ${suite.name.padEnd(30)}`;
  if (outcome === "not run") return `${columns}NOT RUN: ${reason}`;
  const remark = outcome === "failed" ? "FAILED " : retried.length > 0 ? "at the second attempt " : "";
  const beside = suite.isComputing === true ? "beside the others" : suite.isBesideLab === true ? "beside the lab" : "";
  return `${columns}${remark}${beside}`.trimEnd();
}
