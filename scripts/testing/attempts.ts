import { join } from "node:path";
import { VIOLATION_MARKER } from "../../test/support/safety.ts";
import { causeOf, FLAKY_TESTS, titleOf } from "./flaky.ts";
import { isThere } from "./packages.ts";
import type { FailedTest, SkippedTest } from "./progress.ts";
import { ROOT, runSuite } from "./run-suite.ts";
import type { Suite } from "./suites.ts";

/** The first attempt at a suite, and the rules for a second one. */

/** So much of a failed suite's output is repeated in the summary. */
const REASON_LENGTH = 12_000;
/**
 * Linux shares the processor between sessions first, so `nice` alone would give a suite in the session of this program
 * as much as a whole host of the lab.
 */
const IN_BACKGROUND = [
  "setsid",
  "--wait",
  "sh",
  "-c",
  '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$@"',
  "background",
];
/** Hundreds of processes load the same modules: what the first one compiled serves all. */
const COMPILED = join(ROOT, "node_modules", ".cache", "muster");
/** A suite in which nothing happens for so long hangs; the longest test takes a tenth of it on an idle machine. */
const STILL_SECONDS_MAX = 600;
/** What one-process.ts and node:test print about a failure that no test reports, and so no list can excuse. */
const OUTSIDE_TESTS = /^The process exited during |generated asynchronous activity after the test ended/m;

export interface AttemptOptions {
  readonly environment: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
  /** Prints nothing of a suite that passes, and no titles of the passing tests of one that fails. */
  readonly isQuiet?: boolean;
}

export interface Result {
  readonly suite: Suite;
  readonly seconds: number;
  readonly processorSeconds: number;
  readonly outcome: "passed" | "failed" | "not run";
  /** Why it did not run, or the output of each attempt that failed. */
  readonly reason: string;
  /** It ran to its end, did not fail outside its tests, and left nothing behind. */
  readonly isComplete: boolean;
  readonly failedTests: readonly FailedTest[];
  readonly skippedTests: readonly SkippedTest[];
  /** One line for each safety violation. If there is one, the suite has failed. */
  readonly violations: readonly string[];
  /** One line for each test that needed a second attempt, with the cause. */
  readonly retried: readonly string[];
}

/** Runs a suite once, unless a program that it needs is missing. */
export async function attempt(suite: Suite, options: AttemptOptions): Promise<Result> {
  const { environment, signal, print, isQuiet = false } = options;
  const missing = (suite.needs ?? []).filter((program) => !isThere(program));
  if (missing.length > 0) {
    const nothing = { seconds: 0, processorSeconds: 0, failedTests: [], skippedTests: [], violations: [], retried: [] };
    return { ...nothing, suite, isComplete: false, outcome: "not run", reason: `needs ${missing.join(", ")}` };
  }
  const startedMs = performance.now();
  const isBeside = (suite.isComputing ?? suite.isPooled ?? suite.isPaired) === true;
  if (!isBeside && !isQuiet) print(`\n=== ${suite.name}\n`);
  const { hasPassed, output, ...run } = await runSuite({
    command: suite.isComputing === true ? [...IN_BACKGROUND, ...suite.command] : suite.command,
    environment: {
      ...environment,
      NODE_COMPILE_CACHE: COMPILED,
      TEST_QUICK: suite.isShortened === true ? "1" : "0",
      // After a partial cut, real-time corosyncs can take all processors for seconds, and services then stop.
      ...(runsSideBySide(suite) && { MUSTER_SHARED_PROCESSORS: "1" }),
      ...(suite.isBuilt === true ? { MUSTER_BUILT: "1" } : {}),
    },
    stillSecondsMax: STILL_SECONDS_MAX,
    processorSecondsMax: suite.processorSecondsMax,
    signal,
    print: isBeside || isQuiet ? undefined : print,
  });
  const seconds = (performance.now() - startedMs) / 1_000;
  const violations = linesAfter(VIOLATION_MARKER, output);
  const outcome = hasPassed && violations.length === 0 ? "passed" : "failed";
  if (!isQuiet) {
    if (isBeside) print(`\n=== ${suite.name}, beside the others\n${output}`);
    print(`=== ${suite.name}: ${outcome === "passed" ? "passed" : "FAILED"} in ${seconds.toFixed(1)} s\n`);
  } else if (outcome === "failed") print(`\n=== ${suite.name}\n${withoutPassing(output)}\n`);
  const reason = outcome === "passed" ? "" : reasonOf(output);
  const isComplete = run.isComplete && !OUTSIDE_TESTS.test(output);
  return { ...run, isComplete, suite, seconds, outcome, reason, violations, retried: [] };
}

/**
 * Runs the failed files once more, if every failure is listed with its cause. Never after a safety violation.
 *
 * @returns the result of both attempts, or `first` if there is no second one
 */
export async function retryIfAllowed(first: Result, options: AttemptOptions, listed = FLAKY_TESTS): Promise<Result> {
  const { suite, isComplete, violations, failedTests } = first;
  if (!isComplete || violations.length > 0 || options.signal.aborted) return first;
  if (failedTests.some((failed) => causeOf(failed, listed) === undefined)) return first;
  const files = suite.command.filter((word) => failedTests.some(({ file }) => file === join(ROOT, word)));
  if (files.length === 0) return first;
  const command = [...suite.command.filter((word) => !word.startsWith("test/")), ...files];
  const second = await attempt({ ...suite, name: `${suite.name}, again`, command }, options);
  const hasPassed = second.outcome === "passed";
  return {
    ...second,
    suite,
    skippedTests: first.skippedTests,
    seconds: first.seconds + second.seconds,
    processorSeconds: first.processorSeconds + second.processorSeconds,
    reason: hasPassed ? first.reason : `${first.reason}\n--- the second attempt\n${second.reason}`,
    retried: failedTests.map((failed) => `${titleOf(failed)}: ${causeOf(failed, listed)}`),
  };
}

/** What tests printed, and the titles of those that failed. The summary has the details of the failures. */
function withoutPassing(output: string): string {
  return output.replace(/^✖ failing tests:.*/ms, "").replaceAll(/^ *[✔▶ℹ﹣] .*\n/gm, "");
}

/** The rest of each line that has the marker, without duplicates. */
function linesAfter(marker: string, output: string): readonly string[] {
  return [...new Set(Array.from(output.matchAll(new RegExp(`${marker}: (.*)`, "g")), (match) => match[1]!))];
}

/** What node:test prints about failures at the end of its output, and why the suite was stopped; or just the end. */
function reasonOf(output: string): string {
  const failing = output.lastIndexOf("failing tests:");
  return failing < 0 ? output.slice(-REASON_LENGTH) : output.slice(failing, failing + REASON_LENGTH);
}

function runsSideBySide({ command, isPaired }: Suite): boolean {
  return isPaired === true || command.some((word) => /^--test-concurrency=(?!1$)/.test(word));
}
