import { Command } from "commander";
import type { Result } from "./testing/attempts.ts";
import { dueParts, progressText, readPasses } from "./testing/rotation-record.ts";
import { chosenForCi, secondsOf } from "./testing/rotation.ts";
import { beginRun, endRun, minutesOption, print } from "./testing/run.ts";
import { SAFETY_SAMPLE } from "./testing/sample.ts";
import { runPart, runSuites } from "./testing/schedule.ts";
import { BUILD } from "./testing/suites.ts";

/** `npm run test:ci`: what CI runs after `npm test`. First the safety sample, and then tests of what has changed. */

/** Of recorded seconds. So a commit has the same choice on every machine, and a slow one only gets less far. */
const CHANGED_SECONDS_MAX = 360;

const program = new Command("npm run test:ci --")
  .addOption(minutesOption("the tests of what has changed stop at this time. The safety sample always runs whole", 16))
  .option("--dry-run", "print what would run")
  .option("--verbose", "print every test")
  .parse();
const { minutes, dryRun, verbose } = program.opts<{ minutes: number; dryRun?: true; verbose?: true }>();

const passes = readPasses();
const due = dueParts(passes);
const parts = chosenForCi([...due.keys()], (part) => due.get(part)!.includes(part.name), passes, CHANGED_SECONDS_MAX);
const sample = [BUILD, ...SAFETY_SAMPLE];
for (const { name, covers } of sample) print(`${name.padEnd(30)}${covers}\n`);
for (const part of parts) print(`${part.name} covers ${due.get(part)![0]}\n`);
if (dryRun) process.exit();

const options = beginRun([...sample, ...parts.map(({ suite }) => suite)], verbose !== true);
const results = await runSuites(sample, false, { ...options, environment: { TEST_SAMPLE: "1" } });
const secondsLeft = (): number => minutes * 60 - process.uptime();
for (const part of parts) {
  if (options.signal.aborted || secondsOf(part, passes) >= secondsLeft()) continue;
  const limit = AbortSignal.timeout(Math.ceil(secondsLeft() * 1_000));
  const result = await runPart(part, { ...options, signal: AbortSignal.any([options.signal, limit]) });
  if (limit.aborted && isUnjudged(result)) print(`${part.name} was stopped at the time limit. It does not count.\n`);
  else results.push(result);
}
print(`${results.length - sample.length} of the ${due.size} parts that cover a change have run. ${progressText()}`);
endRun(results, true, options);

function isUnjudged({ isComplete, failedTests, violations }: Result): boolean {
  return !isComplete && failedTests.length === 0 && violations.length === 0;
}
