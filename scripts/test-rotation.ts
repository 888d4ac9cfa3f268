import { Command } from "commander";
import { headCommit } from "./testing/changed.ts";
import { progressText, readPasses, RECORD, recordPass } from "./testing/rotation-record.ts";
import { inTurn, PARTS } from "./testing/rotation.ts";
import type { Part } from "./testing/rotation.ts";
import { beginRun, endRun, minutesOption, print } from "./testing/run.ts";
import { runPart, runSuites } from "./testing/schedule.ts";
import { BUILD } from "./testing/suites.ts";

/** `npm run test:rotation`: the tests that have waited longest. A part that fails keeps its turn. */

const program = new Command("npm run test:rotation --")
  .argument("[names...]", "only the suites and files whose names begin so")
  .addOption(minutesOption("no part starts after this time", 30))
  .option("--dry-run", "print all parts in their order, with the seconds of their last pass")
  .option("--verbose", "print every test")
  .parse();
const { minutes, dryRun, verbose } = program.opts<{ minutes: number; dryRun?: true; verbose?: true }>();

const isNamed = ({ name, suite }: Part, word: string): boolean => name.startsWith(word) || suite.name.startsWith(word);
const names = program.args;
const unknown = names.find((word) => !PARTS.some((part) => isNamed(part, word)));
if (unknown !== undefined)
  program.error(`There is no suite or file '${unknown}'. List them: npm run test:rotation -- --dry-run`, {
    exitCode: 2,
  });
const passes = readPasses();
const queue = inTurn(PARTS, passes).filter((part) => names.length === 0 || names.some((word) => isNamed(part, word)));
if (dryRun) {
  for (const { name } of queue)
    print(`${String(passes.find((pass) => pass.name === name)?.seconds ?? "never").padStart(6)}  ${name}\n`);
  print(progressText());
} else {
  const commit = headCommit();
  const options = beginRun(
    queue.map(({ suite }) => suite),
    verbose !== true,
  );
  const results = await runSuites([BUILD], false, options);
  for (const part of results[0]?.outcome === "passed" ? queue : []) {
    if (options.signal.aborted || process.uptime() > minutes * 60) break;
    const result = await runPart(part, options);
    results.push(result);
    // Without root, most slow tests are skipped.
    const hasRun = result.skippedTests.length === 0 || process.getuid?.() === 0;
    if (result.outcome === "passed" && hasRun) recordPass({ name: part.name, seconds: result.seconds, commit });
  }
  print(`${progressText()}Commit ${RECORD}, so that the next run continues here.\n`);
  endRun(results, true, options);
}
