import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import * as fc from "../../support/fast-check.ts";
import { BUGS } from "./bugs.ts";
import { loadStorage } from "./modules.ts";
import { sequences, WEIGHTS } from "./steps.ts";
import type { Step } from "./steps.ts";

/**
 * The model-based test of backups and restores. SEED=n draws other sequences.
 *
 * node test/backups/model/main.ts [--sequences 5000] [--real] [--bug NAME]
 */

/** From this many sequences on, every kind of step must have had an effect. */
const COVERING = 200;

const { values } = parseArgs({
  options: { sequences: { type: "string", default: "5000" }, real: { type: "boolean" }, bug: { type: "string" } },
});
const bug = values.bug === undefined ? undefined : (BUGS[values.bug] ?? assert.fail(`Bugs: ${Object.keys(BUGS)}`));
const openStorage = await loadStorage(values.real === true, bug);
const { counts, runSequence } = await import("./sequence.ts");
let passed = 0;
const { promise: details, resolve } = Promise.withResolvers<fc.RunDetails<[Step[]]>>();
await fc.assert(
  fc.property(sequences, async (steps) => {
    await runSequence(steps, openStorage());
    if (++passed % (values.real ? 1 : 500) === 0) console.error(`${passed} sequences have passed`);
  }),
  {
    numRuns: Number(values.sequences),
    // Shrinking runs hundreds of sequences.
    endOnFailure: values.real === true || bug !== undefined,
    // A planted bug must fail, so the result is judged below.
    noDefaultPlugins: true,
    plugins: [() => ({ onAllRunsComplete: resolve })],
  },
);
const result = await details;
const seconds = Math.round(performance.now() / 1_000);
if (bug !== undefined) {
  const harm = result.failed ? String((result.errorInstance as Error).message).split("\n")[0]! : "nothing";
  assert.match(harm, bug.harm);
  console.log(`${values.bug}: found by sequence ${result.numRuns}: ${harm}`);
} else if (result.failed) {
  console.error(`SAFETY VIOLATION in sequence ${result.numRuns} of seed ${result.seed}:`);
  for (const { kind, site, first, second } of result.counterexample![0]) console.error(" ", site, kind, first, second);
  throw result.errorInstance;
} else {
  console.log(`${result.numRuns} sequences of seed ${result.seed}, none failed, ${seconds} s`);
  console.log(
    [...counts]
      .map(([what, times]) => `${what} ${times}`)
      .sort()
      .join(", "),
  );
  const never = [...Object.keys(WEIGHTS), "expiry", "repair", "increment"].filter((what) => !counts.has(what));
  if (result.numRuns >= COVERING) assert.deepEqual(never, [], "these never happened");
}
