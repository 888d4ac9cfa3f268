import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS } from "../scripts/testing/suites.ts";
import type { Lab } from "../src/lab/lab.ts";
import { standardNetworks } from "../src/lab/plan.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { until } from "../test/support/until.ts";
import { Asker } from "./failover/asker.ts";
import { FAULTS } from "./failover/contender.ts";
import type { Contender, ContenderKind, FaultName } from "./failover/contender.ts";
import { failoverGoals } from "./failover/goals.ts";
import { KINDS, withEarlier } from "./failover/kinds.ts";
import { report } from "./failover/report.ts";
import { Results } from "./failover/results.ts";
import { SERVER } from "./failover/role.ts";
import { trial } from "./failover/trial.ts";
import { earlierBuild } from "./support/builds.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { busyPercent, memoryMb, processesOf } from "./support/cost.ts";
import { chosen, needRoot, readOptions, printNote } from "./support/options.ts";
import { pause } from "./support/wait.ts";

/**
 * What a client sees of failures and moves, for Muster and its peers in one run: `sudo npm run bench -- failover`
 * [--trials 12] [--only muster] [--only "link cut"] [--against [COMMIT]] [--json]. See
 * docs/benchmarks.md.
 *
 * One contender at a time has the machine; they take turns, each round in another order, with a fresh cluster each
 * time.
 */

const TRIALS = 12;
/** Of each fault, before the next contender has its turn: each node fails twice. */
const TRIALS_PER_VISIT = 6;
const HOSTS = 3;
const START_LIMIT_MS = 120_000;
/** What only the start needed is given back by then. */
const QUIET_MS = 20_000;
const IDLE_SECONDS = 15;
const ATTEMPTS_MAX = 3;

needRoot();
install([...HOST_PROGRAMS, "pacemakerd", "crm_attribute", "ocf-tester", "keepalived", "fence_dummy"]);
cleanUpAfterExit();
const options = readOptions();
const trials = options.trials ?? TRIALS;
const parts = chosen([...FAULTS, "cost"], options.only);
const wanted = KINDS.filter(({ name }) =>
  chosen(
    KINDS.map((kind) => kind.name),
    options.only,
  ).includes(name),
);
const earlier = options.against === null ? null : earlierBuild(options.against);
const kinds = earlier === null ? wanted : withEarlier(wanted, earlier);
const faults = FAULTS.filter((fault) => parts.includes(fault));
const results = new Results();
const rounds = Math.ceil(trials / TRIALS_PER_VISIT);

for (let round = 0; round < rounds; round++) {
  const turn = [...kinds.slice(round % kinds.length), ...kinds.slice(0, round % kinds.length)];
  const count = Math.min(TRIALS_PER_VISIT, trials - round * TRIALS_PER_VISIT);
  for (const kind of turn) for (const networks of [1, 2]) await visit(kind, networks, count, round);
}
process.stdout.write(report(results, kinds, faults, failoverGoals(results, earlier?.name ?? null), options.json));

/** A fresh cluster of one contender, and some trials with it. What fails is counted and does not abort the run. */
async function visit(kind: ContenderKind, networks: number, count: number, round: number): Promise<void> {
  // With one network, a node that has lost its carrier cannot notify the others: that is "link cut".
  const here = faults.filter((fault) => kind.faults.includes(fault) && networks === (fault === "carrier lost" ? 2 : 1));
  const waiting = Array.from({ length: count }, () => here).flat();
  let isCostMeasured = !kind.hasCost || !parts.includes("cost") || networks > 1;
  for (let attempt = 1; attempt <= ATTEMPTS_MAX && (waiting.length > 0 || !isCostMeasured); attempt++) {
    printNote(`round ${round + 1} of ${rounds}: ${kind.name}`);
    try {
      await withLab({ hosts: HOSTS, networks: standardNetworks(networks) }, async (lab) => {
        const contender = kind.make(lab);
        await contender.start();
        await until("the cluster is whole for the first time", () => contender.isWhole(), {
          limitMs: START_LIMIT_MS,
          everyMs: 200,
        });
        if (!isCostMeasured) {
          await measureCost(lab, kind, contender);
          isCostMeasured = true;
        }
        if (waiting.length > 0) await measureFaults(lab, kind, contender, waiting);
      });
    } catch (error) {
      const what = waiting.shift() ?? "start";
      results.failed(kind.name, what, (error as Error).message);
      printNote(`${kind.name}, ${what}: ${(error as Error).message}`);
    }
  }
}

/** Takes from the list what was done. */
async function measureFaults(lab: Lab, kind: ContenderKind, contender: Contender, waiting: FaultName[]): Promise<void> {
  const asker = new Asker(lab);
  asker.start();
  try {
    await asker.current();
    while (waiting.length > 0) {
      const fault = waiting[0]!;
      const victim = lab.hosts[results.of(kind.name, fault).length % HOSTS]!.name;
      const result = await trial(lab, contender, asker, fault, victim);
      waiting.shift();
      results.trial(kind.name, fault, result);
      const holders = result.holders > 1 ? `, ${result.holders} hosts served the address` : "";
      const stayed = result.hasMoved ? "" : ", the role stayed";
      const where = `${victim}${result.wasLeader === true ? ", the leader" : ""}`;
      printNote(`  ${fault} (${where}): ${result.outageMs.toFixed(0)} ms${holders}${stayed}`);
    }
  } finally {
    await asker.stop();
  }
}

/** The cost of an idle cluster without clients. */
async function measureCost(lab: Lab, kind: ContenderKind, contender: Contender): Promise<void> {
  await pause(QUIET_MS);
  const lists = (): readonly (readonly number[])[] => lab.hosts.map((host) => processesOf(host, SERVER));
  const busy = await busyPercent(lists, IDLE_SECONDS);
  const memory = lists().map(memoryMb);
  // A node that has stopped would look cheap.
  if (!(await contender.isWhole())) throw new Error("the cluster was incomplete after its cost was measured");
  results.cost(kind.name, memory, busy);
  printNote(
    `  a node: ${memory.map((mb) => mb.toFixed(0)).join(", ")} MB; idle ` +
      `${busy.map((percent) => percent.toFixed(2)).join(", ")} % of a core`,
  );
}
