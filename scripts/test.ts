import { Command } from "commander";
import { changedFiles, suitesCovering } from "./testing/changed.ts";
import { beginRun, endRun, print } from "./testing/run.ts";
import { SAFETY_SAMPLE } from "./testing/sample.ts";
import { runSuites } from "./testing/schedule.ts";
import { QUICK, shortened, SUITES } from "./testing/suites.ts";
import type { Suite } from "./testing/suites.ts";

/**
 * `npm test`: the quick suites. `npm run test:all`: everything. `npm test -- unit lab`: the whole suites whose names
 * begin so. `npm test` prints a line for each suite and the failures. `--verbose` and `test:all` print everything.
 *
 * A suite that cannot run is named; that is a failure for `test:all`, and with CI set.
 */

const program = new Command("npm test --")
  .argument("[names...]", "run the whole suites whose names begin so")
  .option("--changed <commit>", "also run the suites that cover what differs from this commit")
  .option("--dry-run", "print the suites, and run nothing")
  .option("--verbose", "print every test")
  .option("--all", "run everything")
  .parse();
const {
  changed,
  dryRun,
  verbose,
  all: isAll = false,
} = program.opts<Partial<{ changed: string } & Record<"dryRun" | "verbose" | "all", boolean>>>();
const names = program.args;
const covering = changed === undefined ? null : suitesCovering(filesChangedSince(changed));
const isQuick = !isAll && names.length === 0 && covering === null;
const isQuiet = !isAll && verbose !== true;
const available = isQuick ? QUICK.map(shortened).map(pooled) : SUITES.map(withFewerSeeds);
const unknown = names.find((word) => !available.some(({ name }) => name.startsWith(word)));
if (unknown !== undefined) {
  process.stderr.write(`There is no suite '${unknown}'. Suites: ${available.map(({ name }) => name).join(", ")}\n`);
  process.exit(2);
}

const suites = choose();
for (const { name, covers } of suites) {
  const file = covering?.get(name);
  if (!isQuiet || dryRun || file !== undefined)
    print(`${name.padEnd(30)}${file === undefined ? covers : `covers ${file}`}\n`);
}
if (dryRun) process.exit();
if (isAll && names.length === 0) print("This runs everything, and takes many hours on two cores.\n");
const options = beginRun(suites, isQuiet);
const results = await runSuites(suites, isQuick, options);
if (isQuick) print("This ran a part of the generated cases and seeds. To run all: npm test -- SUITE\n");
endRun(results, isAll || (process.env["CI"] ?? "") !== "", options);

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
  return (isShortened && SAFETY_SAMPLE.find(({ name }) => name === suite.name)) || suite;
}

function choose(): readonly Suite[] {
  const isWanted = ({ name }: Suite): boolean =>
    names.some((word) => name.startsWith(word)) ||
    (covering === null ? names.length === 0 : covering.has(name) || QUICK.some((one) => one.name === name));
  const needsBuild = available.some((suite) => suite.isBuilt === true && isWanted(suite));
  return available.filter((suite) => isWanted(suite) || (needsBuild && suite.name === "build"));
}
