import { randomInt } from "node:crypto";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { hunt } from "./hunter.ts";
import type { Failure, HuntOptions, Tally } from "./hunter.ts";
import { SIMULATORS } from "./simulators.ts";

const NAMES = Object.keys(SIMULATORS);
const USAGE = `Runs fresh seeds through all simulators and prints the ones that fail.

  npm run hunt -- --minutes 20

  --minutes N   how long (default 20); fractions are allowed. Ctrl-C stops earlier and prints the result
  --jobs N      threads (default: one for each core)
  --only KIND   ${NAMES.join(", ")}; may be repeated
  --from N      first seed (default: random)
  --json        print the result as JSON; progress goes to stderr

Exit code: 0 if no seed failed, 1 if one did, 2 for wrong arguments, 130 if interrupted before any failed.
`;

const JOBS_MAX = 64;
/** Random seeds start above those of the test suites. The generator takes 32 bits. */
const [FRESH_SEED_MIN, SEED_MAX] = [1_000_000, 4_000_000_000];
const PROGRESS_MS = 15_000;
/** A seed takes seconds at most, so one that takes this long is in an endless loop. */
const SEED_LIMIT_MS = 600_000;

type Arguments = Pick<HuntOptions, "simulators" | "from" | "jobs"> & { minutes: number; json: boolean };

const parsed = parse();
if (parsed !== null) await main(parsed);

/** @returns null after printing the usage */
function parse(): Arguments | null {
  try {
    const { values } = parseArgs({
      options: {
        minutes: { type: "string", default: "20" },
        jobs: { type: "string", default: String(Math.min(availableParallelism(), JOBS_MAX)) },
        only: { type: "string", multiple: true, default: NAMES },
        from: { type: "string", default: String(randomInt(FRESH_SEED_MIN, SEED_MAX)) },
        json: { type: "boolean", default: false },
        help: { type: "boolean" },
      },
    });
    if (values.help === true) {
      process.stdout.write(USAGE);
      return null;
    }
    const minutes = Number(values.minutes);
    if (!(minutes > 0 && Number.isFinite(minutes))) throw new Error("--minutes must be a number above 0");
    const unknown = values.only.find((name) => !NAMES.includes(name));
    if (unknown !== undefined) throw new Error(`--only: there is no simulator '${unknown}'`);
    const simulators = NAMES.filter((name) => values.only.includes(name));
    const [jobs, from] = [wholeNumber("jobs", values.jobs, JOBS_MAX), wholeNumber("from", values.from, SEED_MAX)];
    return { minutes, simulators, jobs, from, json: values.json };
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n\n${USAGE}`);
    process.exitCode = 2;
    return null;
  }
}

function wholeNumber(option: string, text: string, max: number): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= max) return Number(text);
  throw new Error(`--${option} must be a whole number from 1 to ${max}`);
}

async function main({ minutes, json, ...options }: Arguments): Promise<void> {
  const startedMs = performance.now();
  const elapsedMinutes = (): number => (performance.now() - startedMs) / 60_000;
  let isInterrupted = false;
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => (isInterrupted = true));
  process.stderr.write(`Playing seeds from ${options.from} for ${minutes} min with --jobs ${options.jobs}.\n`);
  let progressMs = startedMs;
  const { tallies, failures } = await hunt({
    ...options,
    table: new URL("simulators.ts", import.meta.url),
    seedLimitMs: SEED_LIMIT_MS,
    shouldStop: () => isInterrupted || elapsedMinutes() >= minutes,
    onFinished(soFar, failure) {
      if (failure !== null) process.stderr.write(describeFailure(failure));
      if (performance.now() - progressMs < PROGRESS_MS) return;
      progressMs = performance.now();
      process.stderr.write(`${elapsedMinutes().toFixed(1)} of ${minutes} min: ${soFar.map(describe).join("; ")}\n`);
    },
  });
  process.exitCode = failures.length > 0 ? 1 : isInterrupted ? 130 : 0;
  if (json) {
    const result = {
      from: options.from,
      minutes: Number(elapsedMinutes().toFixed(2)),
      simulators: Object.fromEntries(tallies.map(({ simulator, seeds, failed }) => [simulator, { seeds, failed }])),
      failures: failures.map((failure) => ({ ...failure, replay: replayOf(failure) })),
    };
    process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
    return;
  }
  process.stdout.write(`\n${failures.map(describeFailure).join("")}`);
  process.stdout.write(`Played in ${elapsedMinutes().toFixed(1)} min, from seed ${options.from}:\n`);
  for (const tally of tallies) process.stdout.write(`  ${describe(tally)}\n`);
  if (failures.length > 0) process.stdout.write('Keep each failure as a scenario: docs/testing.md, "The hunt".\n');
}

function describe({ simulator, seeds, failed }: Tally): string {
  return `${simulator} ${seeds} seeds, ${failed} failed`;
}

function replayOf({ simulator, seed }: Failure): string {
  return SIMULATORS[simulator]!.replay(seed);
}

function describeFailure(failure: Failure): string {
  return `FAILED ${failure.simulator} seed ${failure.seed}: ${failure.error}\n  ${replayOf(failure)}\n`;
}
