import type { Lab } from "../src/lab/lab.ts";
import { standardNetworks } from "../src/lab/plan.ts";
import { activityOf, sumOf } from "../test/lab/support/activity.ts";
import type { HostActivity } from "../test/lab/support/activity.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { SERVER } from "./failover/role.ts";
import { COROSYNC_ALONE, EMBEDDED, IDLE_KINDS, musterKind } from "./idle/kinds.ts";
import type { IdleKind } from "./idle/kinds.ts";
import { statusTimes } from "./idle/status-command.ts";
import { earlierBuild } from "./support/builds.ts";
import { memoryMb, processesOf } from "./support/cost.ts";
import { chosen, needRoot, readOptions, talk } from "./support/options.ts";
import { figure, goalLines, isMet, table } from "./support/table.ts";
import type { Goal } from "./support/table.ts";
import { pause } from "./support/wait.ts";

/**
 * What a node costs when nothing happens, beside its peers in the same run: `sudo npm run bench:idle` [-- --only
 * muster] [-- --against COMMIT] [-- --json]. See docs/benchmarks.md.
 */

const HOSTS = 3;
const LINKS = 2;
/** In its first minutes, Node still compiles what a node does all the time. */
const SETTLE_MS = 150_000;
const SECONDS = 40;
/** Threads that are hardly ever there are one line. */
const SHOWN_PERCENT = 0.02;
const SHOWN_WAKE_UPS = 0.5;

interface Measured {
  readonly hosts: readonly HostActivity[];
  readonly memoryMb: readonly number[];
}

needRoot();
const options = readOptions();
const names = chosen(
  IDLE_KINDS.map(({ name }) => name),
  options.only,
);
const kinds = IDLE_KINDS.filter(({ name }) => names.includes(name));
if (options.against !== null) kinds.unshift(musterKind(earlierBuild(options.against)));
const measured = new Map<string, Measured>();
const failures: string[] = [];
let status: Awaited<ReturnType<typeof statusTimes>> | null = null;
await startAndMeasure(kinds, new Map());
process.stdout.write(options.json ? json() : report());
if (failures.length > 0) process.exitCode = 1;

/** Each gets a lab, one after the other, and keeps it until all were measured. */
async function startAndMeasure([kind, ...others]: readonly IdleKind[], labs: Map<string, Lab>): Promise<void> {
  if (kind === undefined) return measure(labs);
  talk(kind.name);
  await withLab({ hosts: kind.hosts ?? HOSTS, networks: standardNetworks(LINKS) }, async (lab) => {
    try {
      await kind.start(lab);
      labs.set(kind.name, lab);
    } catch (error) {
      failures.push(`${kind.name}: ${(error as Error).message}`);
      talk(failures.at(-1)!);
    }
    await startAndMeasure(others, labs);
  });
}

/** All in the same seconds: what a wake-up costs changes from minute to minute on a virtual machine. */
async function measure(labs: ReadonlyMap<string, Lab>): Promise<void> {
  talk(`waiting for ${SETTLE_MS / 1_000} s, then counting for ${SECONDS} s`);
  await pause(SETTLE_MS);
  const activities = await Promise.all([...labs.values()].map((lab) => activityOf(lab.hosts, SECONDS, nameOf)));
  for (const [place, [name, lab]] of [...labs].entries())
    measured.set(name, {
      hosts: activities[place]!,
      memoryMb: lab.hosts.map((host) => memoryMb(processesOf(host, SERVER))),
    });
  const node = labs.get("muster")?.hosts[0];
  if (node !== undefined) status = await statusTimes(node);
}

/** The last part of the program's name, without what only Node needs; the role's program is not the cluster's. */
function nameOf(line: string): string | null {
  if (line === "" || line.includes(SERVER)) return null;
  const [program = "", ...words] = line.split(" ");
  const script = words.find((word) => /\.m?[jt]s$/.test(word));
  return (script ?? program).replace(/^.*\//, "");
}

function average(name: string, value: (host: HostActivity) => number): number | null {
  const hosts = measured.get(name)?.hosts;
  return hosts === undefined ? null : sumOf(hosts.map(value)) / hosts.length;
}

/** Of the link that carries most. */
function packetsOf(name: string): number | null {
  return average(name, ({ packets }) => Math.max(...packets));
}

function memoryOf(name: string): number | null {
  const memory = measured.get(name)?.memoryMb;
  return memory === undefined ? null : sumOf(memory) / memory.length;
}

function goals(): readonly Goal[] {
  const ratio = (value: (name: string) => number | null): number | null => {
    const [ours, alone] = [value("muster"), value(COROSYNC_ALONE)];
    return ours === null || alone === null ? null : ours / alone;
  };
  const times = (name: string, value: (name: string) => number | null, limit: number): Goal => ({
    name: `muster, ${name}, beside ${COROSYNC_ALONE}`,
    value: ratio(value),
    unit: " x",
    limit,
  });
  return [
    times("processor time", (name) => average(name, ({ busyPercent }) => busyPercent), 1.6),
    times("wake-ups", (name) => average(name, ({ wakeUps }) => wakeUps), 1.6),
    times("packets on each link", packetsOf, 1.4),
    { name: "muster, memory of a node", value: memoryOf("muster"), unit: " MB", limit: 170 },
    { name: "muster, memory of a node on the embedded engine", value: memoryOf(EMBEDDED), unit: " MB", limit: 100 },
    {
      name: "muster status, processor time, beside an empty Node process",
      value: status === null ? null : status.statusMs / status.emptyMs,
      unit: " x",
      limit: 1.6,
    },
  ];
}

function json(): string {
  const found = kinds.flatMap((kind) => {
    const one = measured.get(kind.name);
    if (one === undefined) return [];
    const hosts = one.hosts.map((host) => ({ ...host, threads: Object.fromEntries(host.threads) }));
    return [{ name: kind.name, setup: kind.setup, hosts, memoryMb: one.memoryMb }];
  });
  const judged = goals().map((goal) => ({ ...goal, met: isMet(goal) }));
  return `${JSON.stringify({ bench: "idle", kinds: found, status, goals: judged, failures }, null, 2)}\n`;
}

function report(): string {
  const rows = [...measured.keys()].map((name) => [
    name,
    figure(average(name, ({ busyPercent }) => busyPercent)!),
    figure(average(name, ({ wakeUps }) => wakeUps)!),
    figure(packetsOf(name)!),
    figure(memoryOf(name)!),
  ]);
  const heading = ["a node", "% of a core", "wake-ups/s", "packets/s on a link", "MB"];
  return [
    table("Nothing happens", heading, rows),
    ...[...measured.keys()].map((name) => table(name, ["thread", "% of a core", "wake-ups/s"], threadRows(name))),
    goalLines(goals()),
    failures.map((text) => `failed: ${text}\n`).join(""),
  ]
    .filter((text) => text !== "")
    .join("\n");
}

/** The busiest first, as averages of the nodes. */
function threadRows(name: string): readonly (readonly string[])[] {
  const { hosts } = measured.get(name)!;
  const labels = [...new Set(hosts.flatMap(({ threads }) => [...threads.keys()]))];
  const all = labels.map((label) => ({
    label,
    busy: average(name, ({ threads }) => threads.get(label)?.busyPercent ?? 0)!,
    wakeUps: average(name, ({ threads }) => threads.get(label)?.wakeUps ?? 0)!,
  }));
  return all
    .filter(({ busy, wakeUps }) => busy >= SHOWN_PERCENT || wakeUps >= SHOWN_WAKE_UPS)
    .sort((a, b) => b.busy - a.busy)
    .map(({ label, busy, wakeUps }) => [label, figure(busy), figure(wakeUps)]);
}
