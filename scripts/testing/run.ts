import { InvalidArgumentError, Option } from "commander";
import type { Result } from "./attempts.ts";
import { endedSeconds } from "./leftovers.ts";
import { installInBackground } from "./packages.ts";
import type { ScheduleOptions } from "./schedule.ts";
import type { Suite } from "./suites.ts";
import { summarize, TABLE_HEADING } from "./summary.ts";

/** The start and the end of every command that runs tests. */

/** Makes a test file run all its scenarios. */
const WHOLE = { TEST_SAMPLE: "0", NLB_LONG: "1" };

export const print = (text: string): void => void process.stdout.write(text);

export function minutesOption(description: string, byDefault: number): Option {
  return new Option("--minutes <number>", description).default(byDefault).argParser((text) => {
    if (!/^\d+(\.\d+)?$/.test(text)) throw new InvalidArgumentError("It must be a number, such as 20.");
    return Number(text);
  });
}

/** Starts to install the Debian packages of the suites, as root. A quiet run prints only a line for each suite. */
export function beginRun(suites: readonly Suite[], isQuiet: boolean): ScheduleOptions {
  const interrupted = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => interrupted.abort());
  // What the installation took is no suite's.
  const installed = installInBackground([...new Set(suites.flatMap(({ needs }) => needs ?? []))]).then(endedSeconds);
  if (isQuiet) print(`${TABLE_HEADING}\n`);
  return { environment: WHOLE, isQuiet, signal: interrupted.signal, print, installed };
}

/** Prints the summary, and sets the exit code. @param mustAllRun a suite that could not run counts as failed */
export function endRun(results: readonly Result[], mustAllRun: boolean, { isQuiet, signal }: ScheduleOptions): void {
  const { text, hasPassed } = summarize(results, mustAllRun, isQuiet !== true);
  print(`${text}${signal.aborted ? "Interrupted after " : ""}${process.uptime().toFixed(0)} s in all\n`);
  process.exitCode = hasPassed && !signal.aborted ? 0 : 1;
}
