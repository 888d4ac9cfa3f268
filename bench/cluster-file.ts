import assert from "node:assert/strict";
import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS } from "../scripts/testing/suites.ts";
import type { GroupView } from "../src/model/views.ts";
import { monotonicMs } from "../src/platform/clock.ts";
import { LabCluster } from "../test/lab/support/cluster.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { goal, print, summarize } from "./report.ts";
import { earlierBuild, THIS_BUILD } from "./support/builds.ts";
import type { Build } from "./support/builds.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, printNote, readOptions } from "./support/options.ts";

/** `sudo npm run bench -- cluster-file` [--against COMMIT] [--trials 1] [--json]. See docs/benchmarks.md. */

const PROGRAM = ["sleep", "1000000"];
const ROLES = Array.from({ length: 100 }, (_, at) => ({ name: `role${at}`, address: `10.77.0.${100 + at}` }));
const APPLY_LIMIT_MS = 600_000;

type Creation = (cluster: LabCluster) => Promise<unknown>;

const byCommands: Creation = async (cluster) => {
  for (const { name, address } of ROLES)
    await cluster.muster("n1", "role", "create", name, "--address", address, "--", ...PROGRAM);
};

const byFile: Creation = async (cluster) => {
  const entries = ROLES.map(({ name, address }) => `  ${name}: { address: ${address}, program: ${PROGRAM.join(" ")} }`);
  const input = ["roles:", ...entries].join("\n");
  const result = await cluster.lab
    .host("n1")
    .run(["muster", "cluster", "apply", "-"], { input, timeoutMs: APPLY_LIMIT_MS });
  assert.equal(result.code, 0, result.stderr);
};

/** @returns the seconds until all roles are online, on a new cluster of three nodes for each trial */
async function measure({ name, root }: Build, title: string, create: Creation, trials: number) {
  const seconds: number[] = [];
  while (seconds.length < trials)
    await withLab({ hosts: 3 }, async (lab) => {
      const cluster = await LabCluster.create(lab, { releaseOf: () => root });
      await cluster.muster("n1", "network", "set", "Network 1", "Role=both");
      const beganAtMs = monotonicMs();
      await create(cluster);
      seconds.push((monotonicMs() - beganAtMs) / 1_000);
      const roles = await cluster.api("n1").get<GroupView[]>("/v1/groups");
      assert.equal(roles.filter(({ state }) => state === "Online").length, ROLES.length);
      printNote(`${name}, ${title}: ${seconds.at(-1)!.toFixed(1)} s`);
    });
  return summarize(`${ROLES.length} roles online, ${title}, ${name}`, "s", seconds);
}

needRoot();
const { trials, against, json } = readOptions();
install(HOST_PROGRAMS);
cleanUpAfterExit();
const earlier = against === null ? null : earlierBuild(against);
const ours = await measure(THIS_BUILD, "cluster apply", byFile, trials ?? 1);
const theirFile = earlier && (await measure(earlier, "cluster apply", byFile, trials ?? 1));
const theirs = earlier && (await measure(earlier, "role create", byCommands, trials ?? 1));
const goals = [
  goal("cluster apply / that of the earlier build", theirFile && ours.median / theirFile.median, "<= 1"),
  goal("cluster apply / the commands of the earlier build", theirs && ours.median / theirs.median, "<= 0.2"),
];
print(
  "cluster-file",
  [ours, theirFile, theirs].filter((one) => one !== null),
  goals,
  json,
);
