import { parseArgs } from "node:util";
import { reportViolation } from "../support/safety.ts";

/** The command of a simulation that runs seeds, one after the other, and deliberate bugs. */

export interface SeedResult {
  /** What was wrong; null = nothing. */
  readonly error: string | null;
  readonly trace: string;
  readonly virtualMs: number;
  /** How often what happened. */
  readonly counts: ReadonlyMap<string, number>;
}

export interface Simulation<Bug extends string> {
  readonly name: string;
  /** What it simulates and what must not happen, in one sentence. */
  readonly sentence: string;
  /** Where its command lies. */
  readonly file: string;
  readonly bugs: readonly Bug[];
  /** Kinds of clusters that `--shape` can ask for. Without it, each seed draws its own. */
  readonly shapes?: readonly string[];
  /** What must have been counted after a thousand seeds, or else the faults do not reach it. */
  readonly expected?: readonly string[];
  run(seed: number, bug: Bug | null, isTraced?: boolean, shape?: string): SeedResult;
}

const HOUR_MS = 3_600_000;

/** Runs the command line. The exit code shows whether all checks passed. */
export function runByCommand<Bug extends string>(simulation: Simulation<Bug>): void {
  const { values } = parseArgs({
    options: {
      seeds: { type: "string" },
      from: { type: "string" },
      seed: { type: "string" },
      trace: { type: "boolean" },
      bug: { type: "string" },
      bugs: { type: "string" },
      shape: { type: "string" },
      help: { type: "boolean" },
    },
  });
  const numbers = [
    values.bugs ?? "0",
    values.seed ?? values.from ?? "1",
    values.seed === undefined ? (values.seeds ?? "1000") : "1",
  ];
  const bug = simulation.bugs.find((one) => one === values.bug) ?? null;
  const { shape } = values;
  const isUnknown =
    (values.bug !== undefined && bug === null) || (shape !== undefined && !simulation.shapes?.includes(shape));
  if (values.help || numbers.some((text) => !/^\d+$/.test(text)) || isUnknown) {
    process.stderr.write(usage(simulation));
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  simulate(simulation, Number(numbers[1]), Number(numbers[2]), bug, values.trace ?? false, shape);
  if (Number(numbers[0]) > 0) for (const one of simulation.bugs) find(simulation, one, Number(numbers[0]), shape);
}

function usage({ sentence, file, bugs, shapes }: Simulation<string>): string {
  return `${sentence}

  node ${file} --seeds 1000 --from 1    run 1000 seeds
  node ${file} --seed 42 --trace        run one again and print what happened

  --bugs N     then each deliberate bug, which must be found within N seeds
  --bug NAME   with a deliberate bug: ${bugs.join(", ")}
${shapes === undefined ? "" : `  --shape NAME only clusters of one kind: ${shapes.join(", ")}\n`}`;
}

/** A check that cannot fail is worth nothing. */
function find<Bug extends string>({ name, run }: Simulation<Bug>, bug: Bug, most: number, shape?: string): void {
  for (let seed = 1; seed <= most; seed++) {
    if (run(seed, bug, false, shape).error === null) continue;
    process.stdout.write(`${name}: '${bug}' is found by seed ${seed}\n`);
    return;
  }
  process.stderr.write(`${name}: '${bug}' is not found by ${most} seeds\n`);
  process.exitCode = 1;
}

function simulate<Bug extends string>(
  { name, file, run, expected = [] }: Simulation<Bug>,
  from: number,
  count: number,
  bug: Bug | null,
  isTraced: boolean,
  shape?: string,
): void {
  const startedMs = performance.now();
  const counts = new Map<string, number>();
  let failed = 0;
  let virtualMs = 0;
  for (let seed = from; seed < from + count; seed++) {
    const result = run(seed, bug, isTraced, shape);
    if (isTraced) process.stdout.write(`${result.trace}\n`);
    for (const [what, times] of result.counts) counts.set(what, (counts.get(what) ?? 0) + times);
    virtualMs += result.virtualMs;
    if (result.error === null) continue;
    const options = `--seed ${seed}${shape === undefined ? "" : ` --shape ${shape}`} --trace`;
    if (failed++ === 0) process.stderr.write(`See what happened: node ${file} ${options}\n`);
    process.stderr.write(`seed ${seed}: ${result.error}\n`);
    if (bug === null) reportViolation("simulation", `${name}, seed ${seed}: ${result.error}`);
  }
  const covered = [...counts].sort((a, b) => (a[0] < b[0] ? -1 : 1)).map(([what, times]) => `${what} ${times}`);
  process.stdout.write(`${covered.join(", ")}\n`);
  process.stdout.write(
    `${name}: ${count} seeds, ${failed} failed, ${(virtualMs / HOUR_MS).toFixed(1)} simulated hours, ` +
      `${((performance.now() - startedMs) / 1_000).toFixed(1)} s\n`,
  );
  const missing = count < 1_000 ? [] : expected.filter((what) => !counts.has(what));
  if (missing.length > 0) process.stderr.write(`${name}: never: ${missing.join(", ")}\n`);
  if (failed > 0 || missing.length > 0) process.exitCode = 1;
}
