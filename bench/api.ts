import { fork } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { ClusterClient } from "../src/client/cluster-client.ts";
import { LocalCluster } from "../src/host/launcher/local-cluster.ts";
import { clusterPaths } from "../src/service/directory/cluster-files.ts";
import { until } from "../test/support/until.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { pause } from "./support/wait.ts";

/**
 * Measures what change subscribers cost a node: `npm run bench -- api [--json] [--trials 15] [--listeners 1000]`.
 * A cluster of three nodes on this machine; all listeners ask n2, which takes over the role. Each figure alternates
 * with a baseline without listeners.
 */

const { values } = parseArgs({
  options: { json: { type: "boolean" }, trials: { type: "string" }, listeners: { type: "string" } },
});
const trials = Math.max(3, Number(values.trials ?? 15));
const listeners = Number(values.listeners ?? 1_000);
/** For each figure of processor time. */
const BUSY_MS = 10_000;
const CHANGE_EVERY_MS = 1_000;
const POLL_MS = 5;
const LIMIT_MS = 60_000;
const PATIENTLY = { limitMs: LIMIT_MS, everyMs: POLL_MS, ignoresErrors: true };
const TICKS_PER_SECOND = 100;

const results: CaseResult[] = [];
const goals: Goal[] = [];
cleanUpAfterExit();
process.env["XDG_RUNTIME_DIR"] = mkdtempSync(join(tmpdir(), "muster-bench-"));
try {
  const cluster = await LocalCluster.start({
    name: "bench",
    nodes: 3,
    directory: null,
    workingDirectory: dirname(import.meta.dirname),
    restartDelayMs: 500,
    onNotice: () => {},
  });
  try {
    await benchmark(cluster);
  } finally {
    await cluster.stop();
  }
} finally {
  rmSync(process.env["XDG_RUNTIME_DIR"], { recursive: true, force: true });
}
print("api", results, goals, values.json ?? false);

async function benchmark(cluster: LocalCluster): Promise<void> {
  const socket = clusterPaths.socket(cluster.directory, "n2");
  const n2 = new ClusterClient({ socket });
  // It is killed on purpose, again and again.
  await n2.run("cluster set", { properties: { QuarantineThreshold: 0 } });
  const properties = { FailoverThreshold: 1_000 };
  await n2.run("role create", { name: "web", preferredOwners: ["n1", "n2"], properties });
  const privateProperties = { CommandLine: "sleep 1000000" };
  await n2.run("resource create", { name: "program", group: "web", type: "Generic Application", privateProperties });
  await n2.run("role start", { group: "web", node: "n1" });
  const without = { share: [] as number[], failoverMs: [] as number[] };
  const withAll = { share: [] as number[], failoverMs: [] as number[] };
  for (let trial = 0; trial < trials; trial++)
    for (const figures of trial % 2 === 0 ? [without, withAll] : [withAll, without]) {
      const heard = figures === withAll ? await listen(socket) : null;
      printNote(`trial ${trial + 1} of ${trials}, ${heard === null ? "no" : listeners} listeners`);
      if (trial < 3) figures.share.push(await processorShare(n2));
      figures.failoverMs.push(await failoverTime(n2));
      if (heard !== null) await end(heard);
    }
  const named = `${listeners.toLocaleString("en")} listeners`;
  const share = [without, withAll].map((one) => summarize("", "", one.share).median) as [number, number];
  const failover = [
    summarize("kill -9 of the owner's service until the role is online, no listeners", "ms", without.failoverMs),
    summarize(`the same, ${named}`, "ms", withAll.failoverMs),
  ] as const;
  results.push(
    summarize("processor time of a node, one change a second, no listeners", "% of a core", without.share),
    summarize(`the same, ${named}`, "% of a core", withAll.share),
    ...failover,
  );
  goals.push(
    goal(`what ${named} cost, % of a core`, share[1] - share[0], "<= 5"),
    goal("failover time with listeners, as a part of that without", failover[1].median / failover[0].median, "<= 1.1"),
  );
}

/** Programs in a process of their own: what they do with what they hear is not the node's. */
async function listen(socket: string): Promise<ChildProcess> {
  const child = fork(join(import.meta.dirname, "api", "listeners.ts"), [socket, String(listeners)]);
  await once(child, "message");
  return child;
}

async function end(child: ChildProcess): Promise<void> {
  const ended = once(child, "exit");
  child.kill();
  await ended;
}

async function processorShare(client: ClusterClient): Promise<number> {
  const { information } = await client.ask("node show", "n2");
  const beganMs = performance.now();
  const before = processorMs(information!.processId);
  for (let change = 0; performance.now() - beganMs < BUSY_MS; change++) {
    await client.run("role set", { group: "web", properties: { Description: `change ${change % 2}` } });
    await pause(CHANGE_EVERY_MS);
  }
  return (100 * (processorMs(information!.processId) - before)) / (performance.now() - beganMs);
}

function processorMs(processId: number): number {
  const [, rest = ""] = readFileSync(`/proc/${processId}/stat`, "utf8").split(") ");
  const [user, system] = rest.split(" ").slice(11, 13).map(Number) as [number, number];
  return ((user + system) * 1_000) / TICKS_PER_SECOND;
}

/** The role runs on n1 again, and all nodes are up, before it begins. */
async function failoverTime(client: ClusterClient): Promise<number> {
  await until(
    "all nodes are up",
    async () => (await client.ask("node list")).every((node) => node.state === "Up" && node.information),
    PATIENTLY,
  );
  // It is refused until n1 has reported what it runs.
  await until(
    "the request is accepted",
    async () => {
      if (await isOnlineOn(client, "n2")) await client.run("role move", { group: "web", node: "n1" });
      return isOnlineOn(client, "n1");
    },
    PATIENTLY,
  );
  await pause(500);
  const { information } = await client.ask("node show", "n1");
  const killedMs = performance.now();
  process.kill(information!.processId, "SIGKILL");
  await until("the role is online on n2", () => isOnlineOn(client, "n2"), PATIENTLY);
  return performance.now() - killedMs;
}

async function isOnlineOn(client: ClusterClient, node: string): Promise<boolean> {
  const { state, ownerNode } = await client.ask("role show", "web");
  return state === "Online" && ownerNode === node;
}

function printNote(text: string): void {
  process.stderr.write(`${text}\n`);
}
