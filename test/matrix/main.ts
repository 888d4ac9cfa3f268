import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { rmSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { join, resolve } from "node:path";
import { Command, InvalidArgumentError, Option } from "commander";
import { earlierBuild, THIS_BUILD } from "../../bench/support/builds.ts";
import { install } from "../../scripts/testing/packages.ts";
import { DOMAIN } from "../../scripts/testing/suites.ts";
import { Random } from "../simulation/random.ts";
import { reportViolation } from "../support/safety.ts";
import { CELLS, DEPLOYMENTS, matches } from "./cells.ts";
import type { Cell } from "./cells.ts";
import { CHANGE_CELLS } from "./changes/cells.ts";
import { runChanges, runSequences } from "./changes/runner.ts";
import { isOverestimated, SAFETY_RULES } from "./judge.ts";
import type { Verdict } from "./judge.ts";
import { appendResult, PUBLISHED, readResults, resultText } from "./results.ts";
import type { Result } from "./results.ts";
import { runRounds } from "./runner.ts";
import type { Round } from "./runner.ts";
import { runSeries } from "./series.ts";
import { runStory, STORIES } from "./stories/index.ts";

/** `npm run matrix`: docs/testing.md, "The fault matrix" and "The change matrix". */

const program = new Command("npm run matrix --")
  .description("Breaks each part of several deployments, and holds Muster to what it had predicted.")
  .argument("[patterns...]", "drbd, 'ceph/*/kill', stories, changes, or CELL+CELL for a double fault; default: all")
  .option("--list", "print the names, and run nothing")
  .option("--resume", "keep the results in the directory, and run what is missing")
  .option("--double <minutes>", "draw pairs of the cells for this long", wholeNumber)
  .option("--faults <count>", "draw this many short faults, and check only the data and the recovery", wholeNumber)
  .option("--sequences <minutes>", "draw sequences of five of the changes for this long", wholeNumber)
  .option("--repeat <count>", "run each cell of the fault matrix this often, to find a race", wholeNumber)
  .option("--seed <number>", "for --double, --faults and --sequences; default: a fresh one", wholeNumber)
  .option("--against <commit>", "run the cells on the build of an earlier commit")
  .option("--directory <path>", "for results and logs", join(THIS_BUILD.root, ".lab-cache", "matrix"))
  .addOption(
    new Option("--publish", "keep the results for `npm run docs`").conflicts([
      "against",
      "double",
      "faults",
      "sequences",
    ]),
  )
  .option("--json", "print a line of JSON for each result")
  .parse();
const options = program.opts<
  Partial<
    Record<"list" | "resume" | "publish" | "json", true> &
      Record<"double" | "faults" | "sequences" | "repeat" | "seed", number>
  > & {
    readonly against?: string;
    readonly directory: string;
  }
>();

const names = [...new Set((program.args.length === 0 ? ["*"] : program.args).flatMap(namesOf))];
if (options.list) {
  console.log(names.join("\n"));
  process.exit();
}
const build = options.against === undefined ? THIS_BUILD : earlierBuild(options.against);
const commit = execFileSync("git", ["-C", build.root, "describe", "--always", "--dirty"], { encoding: "utf8" }).trim();
const file = join(options.directory, "results.jsonl");
if (!options.resume) rmSync(file, { force: true });
const results = [...readResults(file).values()].filter(({ name }) => names.includes(name));
const missing = names.filter((name) => !results.some((result) => result.name === name));

const seed = options.seed ?? randomInt(1, 1e9);
const isDrawn = (options.double ?? options.faults ?? options.sequences) !== undefined;
if (isDrawn) console.error(`Seed ${seed}`);
const changes = CHANGE_CELLS.filter(({ name }) => missing.includes(name));
const runOptions = { build, logsTo: options.directory, report };

if (options.sequences === undefined) await runCells();
else await runSequences(changes, seed, options.sequences * 60_000, runOptions);
if (!isDrawn) await runChanges(changes, runOptions);
if (!isDrawn && options.against === undefined) await runStories();
if (options.publish) publish();
const failed = results.filter(({ problems }) => problems.length > 0).length;
const tooHigh = results.filter(({ roles }) => roles.some(isOverestimated)).length;
console.error(`${results.length} ran, ${failed} failed, ${tooHigh} had an estimate above twice the measured time.`);
console.error(`Results and logs: ${options.directory}`);
if (failed > 0) process.exitCode = 1;

function wholeNumber(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new InvalidArgumentError("It must be a whole number from 1.");
  return Number(text);
}

function cellsOf(name: string): Cell[] {
  return name.split("+").flatMap((part) => CELLS.filter((cell) => cell.name === part));
}

function namesOf(pattern: string): string[] {
  const [first, second] = cellsOf(pattern);
  if (second !== undefined && second.deployment === first!.deployment) return [pattern];
  const found = [...[...CELLS, ...CHANGE_CELLS].map(({ name }) => name), ...Object.keys(STORIES)].filter((name) =>
    matches(name, pattern),
  );
  return found.length > 0 ? found : program.error(`No cell matches '${pattern}'. See: npm run matrix -- --list`);
}

async function runCells(): Promise<void> {
  const rounds = missing.map(cellsOf).filter((cells) => cells.length > 0) as [Cell, ...Cell[]][];
  const byDeployment = Map.groupBy(rounds, ([cell]) => cell.deployment);
  for (const [deployment, own] of byDeployment) {
    install(deployment.needs);
    console.error(`Building '${deployment.name}' ...`);
    if (options.faults !== undefined) {
      const count = Math.ceil(options.faults / byDeployment.size);
      await runSeries(deployment, own.flat(), { seed, count, ...runOptions });
      continue;
    }
    const drawn = options.double && pairsOf(own.flat(), seed, (options.double * 60_000) / byDeployment.size);
    const repeated = own.flatMap((round) => Array.from({ length: options.repeat ?? 1 }, () => round));
    await runRounds(deployment, drawn || repeated.values(), runOptions);
  }
}

function* pairsOf(cells: readonly Cell[], seed: number, durationMs: number): Generator<Round> {
  const random = new Random(seed);
  for (const untilMs = Date.now() + durationMs; Date.now() < untilMs;) {
    const [first, ...others] = random.shuffle([...cells]);
    yield [first!, ...others];
  }
}

async function runStories(): Promise<void> {
  for (const name of missing.filter((one) => one in STORIES)) {
    install([...DEPLOYMENTS.flatMap(({ needs }) => needs), ...DOMAIN]);
    const startMs = Date.now();
    report(name, await runStory(name, resolve(options.directory, name.replaceAll("/", "_"))), Date.now() - startMs);
  }
}

function report(name: string, verdict: Verdict, durationMs: number): void {
  const date = new Date().toISOString().slice(0, 10);
  const host = { processors: availableParallelism(), load: Math.round(loadavg()[0]!) };
  const result: Result = { name, ...verdict, commit, date, ...host, durationMs };
  results.push(result);
  appendResult(file, result);
  console.log(options.json ? JSON.stringify(result) : resultText(result));
  for (const kind of SAFETY_RULES)
    for (const { rule, text } of verdict.problems) if (rule === kind) reportViolation(kind, `${name}: ${text}`);
}

/** The cells that did not run keep their earlier results. */
function publish(): void {
  const all = new Map([...readResults(PUBLISHED), ...readResults(file)]);
  // Of a repeated cell, a later pass must not hide a failure.
  for (const result of results) if (result.problems.length > 0) all.set(result.name, result);
  rmSync(PUBLISHED, { force: true });
  for (const { name } of CELLS) if (all.has(name)) appendResult(PUBLISHED, all.get(name)!);
}
