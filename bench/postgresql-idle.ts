import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS } from "../scripts/testing/suites.ts";
import type { ReplicaSetView } from "../src/model/replicas/views.ts";
import { READINESS_INTERVAL_MS } from "../src/model/roles/readiness.ts";
import { LabCluster } from "../test/lab/support/cluster.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { byServers } from "./postgresql/processes.ts";
import { goal, print, summarize } from "./report.ts";
import { earlierBuild, THIS_BUILD } from "./support/builds.ts";
import type { Build } from "./support/builds.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { busyPercent } from "./support/cost.ts";
import { needRoot, printNote, readOptions } from "./support/options.ts";
import { pause } from "./support/wait.ts";

/** `sudo npm run bench -- postgresql-idle` [--against COMMIT] [--trials 2] [--json]. See docs/benchmarks.md. */

const ROLES = 10;
const TRIALS = 2;
/** Each window has one round of the readiness checks. */
const WINDOW_S = READINESS_INTERVAL_MS / 1_000;
const SETTLE_MS = 10_000;

/** @returns for each trial, what the roles add to the node of their primaries, in per cent of a core */
function measure({ name, root }: Build, trials: number) {
  return withLab({ hosts: 3 }, async (lab) => {
    const cluster = await LabCluster.create(lab, { releaseOf: () => root });
    const parts = (): number[][] => byServers([lab.host("n1")]);
    await cluster.muster("n1", "cluster", "set", "AutoBalancerMode=0");
    await cluster.muster("n1", "network", "set", "Network 1", "Role=both");
    await pause(SETTLE_MS);
    const [, empty = 0] = await busyPercent(parts, WINDOW_S);
    for (let number = 1; number <= ROLES; number++) {
      const options = `--template postgresql --replicas 2 --address 10.77.0.${100 + number} --preferred-owners n1`;
      await cluster.muster("n1", "role", "create", `db${number}`, ...options.split(" "));
    }
    await cluster.until("all copies are complete", async () => {
      const sets = await cluster.api("n1").get<ReplicaSetView[]>("/v1/replicas");
      return sets.every(({ primary, members }) => primary === "n1" && members.every(({ isComplete }) => isComplete));
    });
    await pause(SETTLE_MS);
    const added = { PostgreSQL: [] as number[], Muster: [] as number[], both: [] as number[] };
    while (added.both.length < trials) {
      const [servers = 0, rest = 0] = await busyPercent(parts, WINDOW_S);
      added.PostgreSQL.push(servers);
      added.Muster.push(rest - empty);
      added.both.push(servers + rest - empty);
      printNote(`${name}: ${servers.toFixed(1)} % in PostgreSQL, ${(rest - empty).toFixed(1)} % in Muster`);
    }
    return Object.entries(added).map(([part, values]) =>
      summarize(`${ROLES} idle roles, ${part}, ${name}`, "%", values),
    );
  });
}

needRoot();
const { trials, against, json } = readOptions();
install([...HOST_PROGRAMS, "psql"]);
cleanUpAfterExit();
const earlier = against === null ? null : earlierBuild(against);
const ours = await measure(THIS_BUILD, trials ?? TRIALS);
const theirs = earlier === null ? [] : await measure(earlier, trials ?? TRIALS);
const ratio = earlier && ours.at(-1)!.median / theirs.at(-1)!.median;
print("postgresql-idle", [...ours, ...theirs], [goal("added cost / that of the earlier build", ratio, "<= 0.3")], json);
