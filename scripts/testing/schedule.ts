import { availableParallelism } from "node:os";
import { attempt, retryIfAllowed } from "./attempts.ts";
import type { AttemptOptions, Result } from "./attempts.ts";
import type { Part } from "./rotation.ts";
import type { Suite } from "./suites.ts";
import { lineOf } from "./summary.ts";

/** Decides which suites run beside each other. */

/** One more than two cores, because the tests of the service mostly wait. */
const POOL_SIZE = Math.max(3, availableParallelism());
const COMPUTING_AT_ONCE = 2;

export interface ScheduleOptions extends AttemptOptions {
  /** Resolves when the packages of all suites are there. */
  readonly installed: Promise<unknown>;
}

/**
 * Suites that mostly wait leave processor time to those that only compute. Second attempts run last, alone.
 *
 * @param isQuick the suites are those of `npm test`, whose few clusters can bear the pool on both cores
 */
export async function runSuites(
  suites: readonly Suite[],
  isQuick: boolean,
  options: ScheduleOptions,
): Promise<Result[]> {
  const run = (lane: readonly Suite[], width = 1): Promise<Result[]> => runLane(lane, width, options);
  const built = await run(suites.filter(({ name }) => name === "build"));
  const computing = run(
    suites.filter(({ isComputing }) => isComputing === true),
    COMPUTING_AT_ONCE,
  );
  await options.installed;
  const others = suites.filter(({ name, isComputing, isAlone }) => name !== "build" && !isComputing && !isAlone);
  const pool = run(
    others.filter(({ isPooled }) => isPooled === true),
    POOL_SIZE,
  );
  if (!isQuick) await pool;
  // Suites with short leases run one at a time: beside another cluster they only fail more often.
  const waited = await run(others.filter(({ isPooled, isPaired }) => !isPooled && !isPaired));
  // The long ones are listed last.
  const paired = await run(others.filter(({ isPaired }) => isPaired).toReversed(), 2);
  const all = [...built, ...(await pool), ...waited, ...paired, ...(await computing)];
  all.push(...(await run(suites.filter(({ isAlone }) => isAlone === true))));
  for (const [place, result] of all.entries()) all[place] = await retryIfAllowed(result, options);
  return all;
}

/** Runs all scenarios of a part, with nothing beside it. */
export async function runPart({ name, suite }: Part, options: ScheduleOptions): Promise<Result> {
  const { isComputing: _, isPooled: __, isPaired: ___, ...alone } = suite;
  await options.installed;
  const result = await retryIfAllowed(await attempt({ ...alone, name }, options), options);
  if (options.isQuiet === true) options.print(`${lineOf(result)}\n`);
  return result;
}

/** Runs the suites in their order, `width` at a time. */
async function runLane(lane: readonly Suite[], width: number, options: ScheduleOptions): Promise<Result[]> {
  const results: Result[] = [];
  const waiting = lane.values();
  const work = async (): Promise<void> => {
    for (const suite of waiting) {
      if (suite.needs !== undefined) await options.installed;
      if (options.signal.aborted) return;
      const result = await attempt(suite, options);
      if (options.isQuiet === true) options.print(`${lineOf(result)}\n`);
      results.push(result);
    }
  };
  await Promise.all(Array.from({ length: width }, work));
  return results;
}
