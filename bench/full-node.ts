import { loadavg } from "node:os";
import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS } from "../scripts/testing/suites.ts";
import { goalsOf, resultsOf } from "./full-node/figures.ts";
import { measureMuster } from "./full-node/muster.ts";
import { measurePacemaker, measureWithoutCluster } from "./full-node/peers.ts";
import type { Trials } from "./full-node/trials.ts";
import { PROGRAMS, WORKLOADS } from "./full-node/workloads.ts";
import { print } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";
import { earlierBuild, THIS_BUILD } from "./support/builds.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, printNote, readOptions } from "./support/options.ts";

/**
 * A node with many roles loses power: `sudo npm run bench -- full-node` [--only programs|databases|pool|guests]
 * [--only muster|pacemaker|alone] [--only single|many|priority] [--against COMMIT] [--trials 3] [--json].
 * See docs/benchmarks.md.
 */

const TRIALS = 3;

needRoot();
const { only, against, json, ...options } = readOptions();
const count = options.trials ?? TRIALS;
const parts = chosen(
  WORKLOADS.map(({ name }) => name),
  only,
);
const workloads = WORKLOADS.filter(({ name }) => parts.includes(name));
const contenders = chosen(["muster", "pacemaker", "alone"], only);
const kinds = chosen(["single", "many", "priority"], only);
const hasPacemaker = contenders.includes("pacemaker") && workloads.includes(PROGRAMS);
install([
  ...HOST_PROGRAMS,
  ...workloads.flatMap(({ needs }) => needs),
  ...(hasPacemaker ? ["pacemakerd", "crm_attribute", "ocf-tester"] : []),
]);
cleanUpAfterExit();
const earlier = against === null ? null : earlierBuild(against);

const results: CaseResult[] = [];
const goals: Goal[] = [];
for (const workload of workloads) {
  /** A contender that fails does not cost the figures of the others. */
  const measure = async (contender: string, run: () => Promise<Trials>): Promise<Trials> => {
    printNote(`${workload.name}, ${contender}: the load is ${loadavg()[0]!.toFixed(1)}`);
    const trials = await run().catch((error: Error) => {
      printNote(`${workload.name}, ${contender} could not be measured: ${error.message}`);
      process.exitCode = 1;
      return {};
    });
    results.push(...resultsOf(workload, contender, trials));
    return trials;
  };
  if (contenders.includes("muster")) {
    const own = await measure(THIS_BUILD.name, () => measureMuster(workload, THIS_BUILD, count, kinds));
    const before =
      earlier === null ? {} : await measure(earlier.name, () => measureMuster(workload, earlier, count, kinds));
    goals.push(...goalsOf(workload, own, before));
  }
  if (workload !== PROGRAMS) continue;
  if (hasPacemaker) await measure("Pacemaker", () => measurePacemaker(count));
  if (contenders.includes("alone")) await measure("started without a cluster", () => measureWithoutCluster(count));
}
print("full-node", results, goals, json);
