import { attempt, retryIfAllowed } from "./testing/attempts.ts";
import type { AttemptOptions, Result } from "./testing/attempts.ts";
import { endedSeconds } from "./testing/leftovers.ts";
import { install } from "./testing/packages.ts";
import { CI_SUITES } from "./testing/sample.ts";
import { QUICK, SUITES } from "./testing/suites.ts";
import type { Suite } from "./testing/suites.ts";
import { summarize } from "./testing/summary.ts";

/**
 * `npm test`: the quick suites. `npm run test:ci`: these and a fixed sample of the others. `npm run test:all`:
 * everything. `npm test -- unit lab`: the whole suites whose names begin so; with `test:ci`, their samples.
 *
 * Installs the Debian packages that suites need when it runs as root. A suite that cannot run is named; that is a
 * failure for `test:ci`, for `test:all`, and with CI set.
 */

const words = process.argv.slice(2);
const [isSample, isAll] = [words.includes("--ci"), words.includes("--all")];
const names = words.filter((word) => word !== "--ci" && word !== "--all");
const available = isSample ? CI_SUITES : isAll || names.length > 0 ? SUITES : QUICK;
const unknown = names.find((word) => !available.some(({ name }) => name.startsWith(word)));
if (unknown !== undefined) {
  process.stderr.write(`There is no suite '${unknown}'. Suites: ${available.map(({ name }) => name).join(", ")}\n`);
  process.exit(2);
}

const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => interrupted.abort());
const options: AttemptOptions = {
  environment: isSample ? { TEST_SAMPLE: "1" } : { TEST_SAMPLE: "0", NLB_LONG: "1" },
  signal: interrupted.signal,
  print: (text) => void process.stdout.write(text),
};

const suites = choose();
options.print(`${suites.map(({ name, covers }) => `${name.padEnd(30)}${covers}\n`).join("")}\n`);
if (isAll && names.length === 0) options.print("This runs everything, and takes more than two hours on two cores.\n");
install([...new Set(suites.flatMap((suite) => suite.needs ?? []))]);
const installedSeconds = process.uptime();
endedSeconds(); // what the installation took is no suite's
const { text, hasPassed } = summarize(await playAll(), isSample || isAll || (process.env["CI"] ?? "") !== "");
options.print(text);
options.print(
  `${interrupted.signal.aborted ? "Interrupted after " : ""}${process.uptime().toFixed(0)} s in all, ` +
    `${installedSeconds.toFixed(0)} s of them to install packages\n`,
);
process.exitCode = hasPassed && !interrupted.signal.aborted ? 0 : 1;

function choose(): readonly Suite[] {
  const isWanted = ({ name }: Suite): boolean => names.length === 0 || names.some((word) => name.startsWith(word));
  const needsBuild = available.some((suite) => suite.isBuilt === true && isWanted(suite));
  return available.filter((suite) => isWanted(suite) || (needsBuild && suite.name === "build"));
}

/** Suites that mostly wait leave processor time to those that only compute. Second attempts run last, alone. */
async function playAll(): Promise<readonly Result[]> {
  const computing = play(suites.filter(({ isComputing }) => isComputing === true));
  const others = suites.filter(({ isComputing, isAlone }) => isComputing !== true && isAlone !== true);
  const isLast = ({ name, isBesideLab }: Suite): boolean => name === "lab" || isBesideLab === true;
  const quick = await play(others.filter((suite) => QUICK.includes(suite)));
  const between = others.filter((suite) => !QUICK.includes(suite) && !isLast(suite));
  const middle = await Promise.all([
    play(between.filter(({ isSecondLane }) => isSecondLane !== true)),
    play(between.filter(({ isSecondLane }) => isSecondLane === true)),
  ]);
  const last = await Promise.all([
    play(others.filter(({ name }) => name === "lab")),
    play(others.filter(({ isBesideLab }) => isBesideLab === true)),
  ]);
  const all = [...quick, ...middle.flat(), ...last.flat(), ...(await computing)];
  all.push(...(await play(suites.filter(({ isAlone }) => isAlone === true))));
  for (const [place, result] of all.entries()) all[place] = await retryIfAllowed(result, options);
  return all;
}

async function play(lane: readonly Suite[]): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const suite of lane) if (!interrupted.signal.aborted) results.push(await attempt(suite, options));
  return results;
}
