import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import * as core from "../src/core/index.ts";
import { Driver } from "../test/unit/core/driver.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";

/**
 * How long decisions take: `npm run bench -- core [--json] [--trials 20] [--roles 8000] [--before DIRECTORY]`, where
 * the directory is a checkout of an earlier build, measured in the same run. 64 nodes with 1,000 roles by default, of
 * three resources each. The baseline of the same run is one read of every record of the state: what any decision would
 * cost that grew with the size of the cluster.
 */

const NODES = 64;
/** Goals for a 2-core machine with nothing else to do. */
const LOSS_GOAL_MS: Readonly<Record<number, string>> = { 1_000: "<= 5", 8_000: "<= 40" };
const WHAT_IF_GOAL = "<= 50";
const TIED_GOAL_MS: Readonly<Record<number, string>> = { 1_000: "<= 50", 8_000: "<= 400" };
/** Fours of roles with two rules each. */
const TIED_MAX = 250;

/** Without rules a decision must not take longer than before; two runs of the same build differ by as much. */
const BEFORE_GOAL = "<= 1.2";

/** The decisions of one build, and what drives them. */
interface Build {
  /** In front of what it measured; empty = the present one. */
  readonly name: string;
  readonly core: typeof core;
  readonly Driver: typeof Driver;
}

const { values } = parseArgs({
  options: {
    json: { type: "boolean" },
    trials: { type: "string" },
    before: { type: "string" },
    roles: { type: "string", default: "1000" },
  },
});
const sizes = values.roles.split(",").map(Number);
const trials = Math.min(40, Math.max(5, Number(values.trials ?? 20)));
const results: CaseResult[] = [];
const goals: Goal[] = [];
const present: Build = { name: "", core, Driver };
const before = values.before === undefined ? null : await load(values.before);
for (const size of sizes) {
  const earlier = before === null ? null : measure(before, size);
  const median = measure(present, size);
  if (earlier !== null)
    goals.push(
      goal(`${labelOf(present, size)}: loss of a node, part of the time before`, median / earlier, BEFORE_GOAL),
    );
  if (before !== null) measureTies(before, size);
  measureTies(present, size);
}
print("core", results, goals, values.json ?? false);

async function load(directory: string): Promise<Build> {
  const urlOf = (file: string): string => pathToFileURL(join(resolve(directory), file)).href;
  const made = (await import(urlOf("src/core/index.ts"))) as typeof core;
  const driving = (await import(urlOf("test/unit/core/driver.ts"))) as { readonly Driver: typeof Driver };
  return { name: "before, ", core: made, Driver: driving.Driver };
}

function labelOf({ name }: Build, size: number): string {
  return `${name}${NODES} nodes x ${size.toLocaleString("en")} roles`;
}

/** @returns the median of the loss of a node, in ms */
function measure(build: Build, size: number): number {
  const label = labelOf(build, size);
  const isPresent = build === present;
  printNote(`${label}: building`);
  const heldBytes = heapBytes();
  const driver = begin(build, size);
  results.push(summarize(`${label}: memory of the state`, "MiB", [(heapBytes() - heldBytes) / 1_048_576]));
  results.push(
    summarize(
      `${label}: baseline, one read of every record`,
      "ms",
      repeat(trials, () => void build.core.recomputedHashes(driver.state)),
    ),
  );
  const reports: number[] = [];
  for (let number = 0; number < 2_000; number++)
    reports.push(timeOf(() => driver.fails(`role-${number % size}-program`)));
  driver.wait(1_000);
  results.push(
    summarize(`${label}: steps a second (reports of failures)`, "1/s", [
      1_000 / (reports.reduce((sum, ms) => sum + ms, 0) / reports.length),
    ]),
  );

  const whatIf = summarize(
    `${label}: what if a node is lost`,
    "ms",
    repeat(trials, () => void build.core.whatIf(driver.state, [{ what: "nodeDown", node: "node64" }])),
  );
  const why = summarize(
    `${label}: why, for one role`,
    "ms",
    repeat(trials, () => void build.core.explainGroup(driver.state, "role-7")),
  );
  results.push(whatIf, why, ...(isPresent ? [forecasts(label, driver)] : []));

  printNote(`${label}: losing nodes`);
  const losses: number[] = [];
  const affected: number[] = [];
  const drains: number[] = [];
  for (let node = 2; node < 2 + trials; node++) {
    affected.push(build.core.describeNode(driver.state, `node${node}`).groups.length);
    losses.push(timeOf(() => driver.down(node)));
    driver.settle();
    driver.up.add(node);
    driver.view({ inventories: false });
    driver.inventory(node, []);
  }
  for (let node = 2 + trials; node < 2 + 2 * trials && node <= NODES; node++) {
    drains.push(timeOf(() => driver.command({ verb: "node.pause", node: `node${node}`, drain: true })));
    driver.settle();
    driver.do({ verb: "node.resume", node: `node${node}` });
  }
  const loss = summarize(`${label}: step that handles the loss of a node`, "ms", losses);
  results.push(
    loss,
    summarize(`${label}: roles the lost node had`, "", affected),
    summarize(
      `${label}: the same for one of these roles`,
      "ms",
      losses.map((ms, position) => ms / Math.max(1, affected[position] ?? 1)),
    ),
  );
  results.push(summarize(`${label}: step that handles a drain`, "ms", drains));
  if (isPresent) goals.push(goal(`${label}: loss of a node, median, ms`, loss.median, LOSS_GOAL_MS[size] ?? "<= 5"));
  if (isPresent && size === 1_000)
    goals.push(
      goal(`${label}: what-if, median, ms`, whatIf.median, WHAT_IF_GOAL),
      goal(`${label}: why, median, ms`, why.median, WHAT_IF_GOAL),
    );
  return loss.median;
}

/** What status works out after each change, loss by loss. */
function forecasts(label: string, { state }: Driver): CaseResult {
  const each = core.lossesOf(state).map((loss) => timeOf(() => core.checkLoss(state, loss)));
  return summarize(`${label}: what one loss would do, for status`, "ms", each);
}

/** Roles in pairs that must be together, pairs that must be apart, and nodes with a capacity that is nearly used. */
function measureTies(build: Build, size: number): void {
  const label = `${labelOf(build, size)} with rules and capacities`;
  printNote(`${label}: building`);
  const driver = begin(build, size, (made) => {
    for (let node = 1; node <= NODES; node++) {
      const NodeCapacity = Math.ceil((1.2 * size) / NODES);
      made.do({ verb: "node.set", node: `node${node}`, properties: { NodeCapacity } });
    }
    for (let number = 0; number + 3 < size && number / 4 < TIED_MAX; number += 4) {
      const [a, b, c, d] = [0, 1, 2, 3].map((offset) => `role-${number + offset}`) as [string, string, string, string];
      made.do({ verb: "affinity.create", name: `together-${number}`, type: "SameNode", groups: [a, b] });
      made.do({ verb: "affinity.create", name: `apart-${number}`, type: "DifferentNode", groups: [a, c, d] });
    }
  });
  const losses: number[] = [];
  for (let node = 2; node < 2 + trials; node++) {
    losses.push(timeOf(() => driver.down(node)));
    driver.settle();
    driver.up.add(node);
    driver.view({ inventories: false });
    driver.inventory(node, []);
  }
  const loss = summarize(`${label}: step that handles the loss of a node`, "ms", losses);
  results.push(loss);
  if (build === present)
    goals.push(goal(`${label}: loss of a node, worst, ms`, Math.max(...losses), TIED_GOAL_MS[size] ?? "<= 50"));
}

function begin(build: Build, size: number, prepare: (driver: Driver) => void = () => undefined): Driver {
  const driver = build.Driver.started(NODES);
  for (let number = 0; number < size; number++) {
    const name = `role-${number}`;
    driver.do({ verb: "group.create", name });
    driver.program(`${name}-address`, name);
    driver.program(`${name}-disk`, name);
    driver.program(`${name}-program`, name, {}, undefined, `[${name}-address] and [${name}-disk]`);
  }
  prepare(driver);
  for (let number = 0; number < size; number++) driver.do({ verb: "group.online", group: `role-${number}` });
  return driver;
}

function repeat(count: number, run: () => void): number[] {
  return Array.from({ length: count }, () => timeOf(run));
}

function timeOf(run: () => unknown): number {
  const startedMs = performance.now();
  run();
  return performance.now() - startedMs;
}

function heapBytes(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}

function printNote(text: string): void {
  process.stderr.write(`${text}\n`);
}
