import { availableParallelism } from "node:os";
import { Command } from "commander";
import { attempt, retryIfAllowed } from "./testing/attempts.ts";
import type { AttemptOptions, Result } from "./testing/attempts.ts";
import { changedFiles, suitesCovering } from "./testing/changed.ts";
import { endedSeconds } from "./testing/leftovers.ts";
import { installInBackground } from "./testing/packages.ts";
import { CI_SUITES } from "./testing/sample.ts";
import { QUICK, shortened, SUITES } from "./testing/suites.ts";
import type { Suite } from "./testing/suites.ts";
import { lineOf, summarize, TABLE_HEADING } from "./testing/summary.ts";

/**
 * `npm test`: the quick suites. `npm run test:ci`: these and a fixed sample of the others. `npm run test:all`:
 * everything. `npm test -- unit lab`: the whole suites whose names begin so; with `test:ci`, their samples.
 * `npm test` prints a line for each suite and the failures. `--verbose`, `test:ci` and `test:all` print everything.
 *
 * Installs the Debian packages that suites need when it runs as root. A suite that cannot run is named; that is a
 * failure for `test:ci`, for `test:all`, and with CI set.
 */

/** One more than two cores, because the tests of the service mostly wait. */
const POOL_SIZE = Math.max(3, availableParallelism());
const COMPUTING_AT_ONCE = 2;

const program = new Command("npm test --")
  .argument("[names...]", "run the whole suites whose names begin so")
  .option("--changed <commit>", "also run the suites that cover what differs from this commit")
  .option("--dry-run", "print the suites, and run nothing")
  .option("--verbose", "print every test")
  .option("--ci", "run the sample of CI")
  .option("--all", "run everything")
  .parse();
const {
  changed,
  dryRun,
  verbose,
  ci: isSample = false,
  all: isAll = false,
} = program.opts<Partial<{ changed: string } & Record<"dryRun" | "verbose" | "ci" | "all", boolean>>>();
const names = program.args;
const covering = changed === undefined ? null : suitesCovering(filesChangedSince(changed));
const isQuick = !isSample && !isAll && names.length === 0 && covering === null;
const isQuiet = !isSample && !isAll && verbose !== true;
const available = isSample ? CI_SUITES : isQuick ? QUICK.map(shortened).map(pooled) : SUITES.map(withFewerSeeds);
const unknown = names.find((word) => !available.some(({ name }) => name.startsWith(word)));
if (unknown !== undefined) {
  process.stderr.write(`There is no suite '${unknown}'. Suites: ${available.map(({ name }) => name).join(", ")}\n`);
  process.exit(2);
}

const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => interrupted.abort());
const options: AttemptOptions = {
  environment: isSample ? { TEST_SAMPLE: "1" } : { TEST_SAMPLE: "0", NLB_LONG: "1" },
  isQuiet,
  signal: interrupted.signal,
  print: (text) => void process.stdout.write(text),
};

const suites = choose();
for (const { name, covers } of suites) {
  const file = covering?.get(name);
  if (!isQuiet || dryRun || file !== undefined)
    options.print(`${name.padEnd(30)}${file === undefined ? covers : `covers ${file}`}\n`);
}
if (dryRun) process.exit();
if (isAll && names.length === 0) options.print("This runs everything, and takes more than two hours on two cores.\n");
const installed = installInBackground([...new Set(suites.flatMap((suite) => suite.needs ?? []))]).then(() => {
  endedSeconds(); // what the installation took is no suite's
  return process.uptime();
});
if (isQuiet) options.print(`${TABLE_HEADING}\n`);
const mustAllRun = isSample || isAll || (process.env["CI"] ?? "") !== "";
const { text, hasPassed } = summarize(await runAll(), mustAllRun, !isQuiet);
options.print(text);
if (isQuick) options.print("This ran a part of the generated cases and seeds. To run all: npm test -- SUITE\n");
options.print(
  `${interrupted.signal.aborted ? "Interrupted after " : ""}${process.uptime().toFixed(0)} s in all, ` +
    `packages were installed after ${(await installed).toFixed(0)} s\n`,
);
process.exitCode = hasPassed && !interrupted.signal.aborted ? 0 : 1;

/** In `npm test` no long suite waits, so those that compute take their turn in the pool. */
function pooled({ isComputing, ...suite }: Suite): Suite {
  return { ...suite, isPooled: suite.isPooled ?? isComputing };
}

function filesChangedSince(commit: string): string[] {
  try {
    return changedFiles(commit);
  } catch {
    return program.error(`--changed: git does not know the commit '${commit}'.`, { exitCode: 2 });
  }
}

/** All seeds of the simulators take hours, so a change gets those of CI. The hunt adds fresh ones. */
function withFewerSeeds(suite: Suite): Suite {
  const isShortened = covering !== null && !isAll && suite.command.includes("--seeds");
  return (isShortened && CI_SUITES.find(({ name }) => name === suite.name)) || suite;
}

function choose(): readonly Suite[] {
  const isWanted = ({ name }: Suite): boolean =>
    names.some((word) => name.startsWith(word)) ||
    (covering === null ? names.length === 0 : covering.has(name) || QUICK.some((one) => one.name === name));
  const needsBuild = available.some((suite) => suite.isBuilt === true && isWanted(suite));
  return available.filter((suite) => isWanted(suite) || (needsBuild && suite.name === "build"));
}

/** Suites that mostly wait leave processor time to those that only compute. Second attempts run last, alone. */
async function runAll(): Promise<readonly Result[]> {
  const built = await run(suites.filter(({ name }) => name === "build"));
  const computing = run(
    suites.filter(({ isComputing }) => isComputing === true),
    COMPUTING_AT_ONCE,
  );
  await installed;
  const others = suites.filter(({ name, isComputing, isAlone }) => name !== "build" && !isComputing && !isAlone);
  const pool = run(
    others.filter(({ isPooled }) => isPooled === true),
    POOL_SIZE,
  );
  // The pool takes both cores, which only the few clusters of `npm test` can bear.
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

/** Runs the suites in their order, `width` at a time. */
async function run(lane: readonly Suite[], width = 1): Promise<readonly Result[]> {
  const results: Result[] = [];
  const waiting = lane.values();
  const work = async (): Promise<void> => {
    for (const suite of waiting) {
      if (suite.needs !== undefined) await installed;
      if (interrupted.signal.aborted) return;
      const result = await attempt(suite, options);
      if (isQuiet) options.print(`${lineOf(result)}\n`);
      results.push(result);
    }
  };
  await Promise.all(Array.from({ length: width }, work));
  return results;
}
