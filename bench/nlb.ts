import { parseArgs } from "node:util";
import { Balanced } from "../test/nlb/support/balanced.ts";
import { FOUR } from "../test/nlb/support/traffic.ts";
import { CANNOT } from "../test/unit/network/test-network.ts";
import { changed, killed, planned } from "./nlb-changes.ts";
import { figuresOf } from "./nlb-figures.ts";
import type { Measured, Turn } from "./nlb-figures.ts";
import { Stage } from "./nlb-rates.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";
import { THIS_BUILD, commandOf, earlierBuild } from "./support/builds.ts";
import type { Build } from "./support/builds.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { printNote } from "./support/options.ts";
import { withBaseline } from "./support/regression.ts";

/**
 * Network load balancing: `sudo npm run bench -- nlb [--json] [--rounds 5 --seconds 2 --kills 5 --changes 200]`.
 * `--against [COMMIT]` measures the rates of that build too, and `--only connections` nothing but new connections.
 * Needs haproxy, wrk and nginx with its stream module. All of it is on one machine: hosts, client and dispatcher share
 * its processors.
 */

const MANY_RULES = 32;
const CHANGES_TIMED = 10;

const { values } = parseArgs({
  args: withBaseline(process.argv.slice(2)),
  options: {
    json: { type: "boolean" },
    against: { type: "string" },
    only: { type: "string" },
    rounds: { type: "string" },
    seconds: { type: "string" },
    kills: { type: "string" },
    changes: { type: "string" },
  },
});
const whole = (text: string | undefined, otherwise: number, most: number): number =>
  Math.min(most, Math.max(1, Math.trunc(Number(text ?? otherwise)) || otherwise));
const [rounds, seconds, kills, changes] = [
  whole(values.rounds, 5, 50),
  whole(values.seconds, 2, 60),
  whole(values.kills, 5, 50),
  whole(values.changes, 200, 10_000),
];
const results: CaseResult[] = [];
const goals: Goal[] = [];

if (CANNOT !== false) {
  printNote(`This benchmark ${CANNOT}.`);
  process.exit(1);
}
const isWhole = values.only === undefined;
if (!isWhole && values.only !== "connections") {
  printNote("--only: 'connections' is the only part that runs alone.");
  process.exit(1);
}
cleanUpAfterExit();
const earlier = values.against === undefined ? null : await measureEarlier(earlierBuild(values.against));
const cluster = await form(THIS_BUILD);
try {
  await part("rates", rates);
  if (isWhole) {
    cluster.muster(1, "rule", "delete", "90");
    await part("times of changes", timings);
    await part("planned changes", plannedChanges);
    await part("dead hosts", deaths);
  }
} finally {
  await cluster.close();
}
print("nlb", results, goals, values.json ?? false);

/** Results are printed even if a later part fails. A failed part is reported and fails the run. */
async function part(name: string, measure: () => Promise<void>): Promise<void> {
  try {
    await cluster.settled();
    await measure();
  } catch (error) {
    printNote(`${name}: FAILED: ${(error as Error).message}`);
    process.exitCode = 1;
  }
}

function form(build: Build): Promise<Balanced> {
  printNote(`three hosts of ${build.name}`);
  return Balanced.form({ spare: 4, rules: false, ports: [80], command: commandOf(build) });
}

/** In a lab of its own, which is gone before the next is made: its services would take time from the other build. */
async function measureEarlier(build: Build): Promise<Measured> {
  const hosts = await form(build);
  try {
    return { name: build.name, turns: await turnsOf(hosts, false) };
  } finally {
    await hosts.close();
  }
}

async function turnsOf(hosts: Balanced, withPeers: boolean): Promise<readonly Turn[]> {
  for (const port of ["80", "90"])
    hosts.muster(1, "rule", "create", "--ports", port, "--protocol", "tcp", "--affinity", "none");
  await hosts.settled();
  const stage = new Stage(hosts, FOUR, withPeers);
  try {
    await stage.start();
    return await stage.measure(isWhole ? ["new", "kept", "bytes"] : ["new"], rounds, seconds);
  } finally {
    await stage.close();
  }
}

async function rates(): Promise<void> {
  const figures = figuresOf(await turnsOf(cluster, true), earlier);
  results.push(...figures.results);
  goals.push(...figures.goals);
}

async function timings(): Promise<void> {
  for (const count of [1, MANY_RULES]) {
    for (let port = 1_001; port <= 1_000 + count - 1; port++)
      await cluster.api(1).send("POST", "/v1/nlb/changes", {
        body: {
          kind: "addRule",
          rule: {
            virtualAddress: null,
            startPort: port,
            endPort: port,
            protocol: "tcp",
            mode: "multiple",
            affinity: "none",
            timeoutMinutes: 0,
            probe: null,
            metric: null,
          },
          own: {},
        },
      });
    await cluster.settled();
    const times: number[] = [];
    for (let number = 0; number < CHANGES_TIMED; number++)
      times.push(await changed(cluster, number % 2 === 0 ? "single" : "none"));
    results.push(summarize(`a rule changes on 3 hosts, of ${count} rule${count === 1 ? "" : "s"}`, "ms", times));
  }
  for (let port = 1_001; port <= 1_000 + MANY_RULES - 1; port++)
    await cluster
      .api(1)
      .send("POST", "/v1/nlb/changes", { body: { kind: "deleteRule", rule: `tcp all:${port}-${port}` } });
  await cluster.settled();
}

async function plannedChanges(): Promise<void> {
  const outcome = await planned(cluster, changes, printNote);
  results.push(
    summarize(`connections in ${changes} planned changes`, "", [outcome.all]),
    summarize("of these, asked for twice (a second later)", "", [outcome.late]),
  );
  goals.push(goal(`connections that broke in ${changes} planned changes`, outcome.broken, "<= 0"));
}

async function deaths(): Promise<void> {
  const times: number[] = [];
  for (let number = 0; number < kills; number++) {
    printNote(`a host dies: ${number + 1} of ${kills}`);
    times.push(await killed(cluster, (number % 3) + 1));
  }
  const summary = summarize("a host is dead until all is answered", "ms", times);
  results.push(summary);
  goals.push(goal("a host is dead until all is answered, median, ms", summary.median, "<= 1200"));
  cluster.muster(1, "set", "--period", "1s");
  await cluster.settled();
  printNote("a host dies, with heartbeats of a second");
  results.push(summarize("the same with the profile classic", "ms", [await killed(cluster, 2)]));
}
