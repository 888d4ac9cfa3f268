import { closeSync, fdatasyncSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Lab, LabHost } from "../src/lab/lab.ts";
import { standardNetworks } from "../src/lab/plan.ts";
import { activityOf, sumOf } from "../test/lab/support/activity.ts";
import type { HostActivity } from "../test/lab/support/activity.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { ETCD_STORE, musterStore, stateFile } from "./database/stores.ts";
import type { Store } from "./database/stores.ts";
import { earlierBuild, THIS_BUILD } from "./support/builds.ts";
import { DISK, cleanUpAfterExit, diskPrefix } from "./support/cleanup.ts";
import { chosen, needRoot, readOptions, printNote } from "./support/options.ts";
import { regressionGoal } from "./support/regression.ts";
import { succeed } from "./support/run.ts";
import { quantile, spreadOf } from "./support/statistics.ts";
import { figure, goalLines, isMet, table } from "./support/table.ts";
import type { Goal } from "./support/table.ts";
import { pause } from "./support/wait.ts";

/**
 * Updates of the Cluster Database beside etcd on the same machine in the same run: `sudo npm run bench -- database`
 * [--trials 5] [--only etcd] [--against [COMMIT]] [--json]. See docs/benchmarks.md.
 *
 * They take turns, with a fresh cluster each time; one at a time has the machine.
 */

const ROUNDS = 5;
const HOSTS = 3;
const WRITERS = [1, 64] as const;
/** The first writer meets a new cluster, in which Node still compiles what an update needs. */
const WARM_UP_MS = { 1: 8_000, 64: 1_500 } as const;
const MEASURE_MS = 6_000;
const RUN_LIMIT_MS = 60_000;
const LOAD = fileURLToPath(new URL("./database/programs/load.mjs", import.meta.url));
/** Processor time is counted inside the measured time, which begins when the program of the writers has started. */
const MARGIN_MS = 300;
const US_PER_PERCENT = 10_000;
const SYNCS = 200;
const MANY_WRITERS_TIMES = 2;

interface Measured {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly processorUs: ProcessorTime;
}

/** For each update. */
interface ProcessorTime {
  /** All three. */
  readonly members: number;
  readonly leader: number;
  readonly writers: number;
  /** By host, process and thread. */
  readonly threads: Readonly<Record<string, number>>;
}

needRoot();
cleanUpAfterExit();
const options = readOptions();
const SPEECHES = ["writer", "requests"] as const;
const known = [...SPEECHES.map((speech) => musterStore(THIS_BUILD, speech)), ETCD_STORE];
const wanted = chosen(
  known.map(({ name }) => name),
  options.only,
);
const stores = known.filter(({ name }) => wanted.includes(name));
const earlier = options.against === null ? null : earlierBuild(options.against);
for (const speech of SPEECHES)
  if (earlier !== null && wanted.includes(musterStore(THIS_BUILD, speech).name))
    stores.push(musterStore(earlier, speech));
const measured = new Map<string, Measured[]>();
const syncs: number[] = [];
const failures: string[] = [];
const rounds = options.trials ?? ROUNDS;
for (let round = 0; round < rounds; round++) {
  for (const store of round % 2 === 0 ? stores : stores.toReversed()) {
    printNote(`round ${round + 1} of ${rounds}: ${store.name}`);
    try {
      await visit(store);
    } catch (error) {
      failures.push(`${store.name}: ${(error as Error).message}`);
      printNote(failures.at(-1)!);
    }
  }
}
process.stdout.write(report());

async function visit(store: Store): Promise<void> {
  mkdirSync(DISK, { recursive: true });
  const directory = mkdtempSync(join(DISK, diskPrefix(process.pid)));
  try {
    await withLab({ hosts: HOSTS, networks: standardNetworks(1), directory, visible: [directory] }, async (lab) => {
      const { host, kind, where } = await store.start(lab);
      syncs.push(...syncTimes(lab));
      for (const writers of WRITERS) {
        const one = await measure(lab, host, [kind, where, String(writers)], WARM_UP_MS[writers]);
        measured.set(key(store.name, writers), [...of(store.name, writers), one]);
        printNote(
          `  ${writers} writer${writers === 1 ? "" : "s"}: ${figure(one.perSecond)} a second, p50 ` +
            `${figure(one.p50Ms)} ms, p99 ${figure(one.p99Ms)} ms`,
        );
      }
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measure(lab: Lab, leader: LabHost, args: readonly string[], warmUpMs: number): Promise<Measured> {
  const hosts = [leader, ...lab.hosts.filter(({ name }) => name !== leader.name)];
  const [text, activity] = await Promise.all([
    succeed(leader, [process.execPath, LOAD, ...args, String(warmUpMs), String(MEASURE_MS)], RUN_LIMIT_MS),
    pause(warmUpMs + MARGIN_MS).then(() =>
      activityOf(hosts, (MEASURE_MS - 2 * MARGIN_MS) / 1_000, (line) => (line.includes(LOAD) ? "writers" : "member")),
    ),
  ]);
  const { updates, seconds, latenciesMs } = JSON.parse(text) as {
    readonly updates: number;
    readonly seconds: number;
    readonly latenciesMs: readonly number[];
  };
  if (updates === 0) throw new Error("no update was acknowledged");
  const sorted = latenciesMs.toSorted((a, b) => a - b);
  const perSecond = updates / seconds;
  return {
    perSecond,
    p50Ms: quantile(sorted, 0.5),
    p99Ms: quantile(sorted, 0.99),
    processorUs: processorTime(activity, perSecond),
  };
}

/** @param hosts the leader's first */
function processorTime(hosts: readonly HostActivity[], perSecond: number): ProcessorTime {
  const threads = hosts.flatMap((host, place) =>
    [...host.threads].map(
      ([name, { busyPercent }]) =>
        [
          `${place === 0 ? "leader" : `follower ${place}`}/${name}`,
          (busyPercent * US_PER_PERCENT) / perSecond,
        ] as const,
    ),
  );
  const sum = (part: string): number => sumOf(threads.filter(([name]) => name.includes(part)).map(([, us]) => us));
  return {
    members: sum("/member/"),
    leader: sum("leader/member/"),
    writers: sum("/writers/"),
    threads: Object.fromEntries(threads),
  };
}

/** What the disk takes for one small write and its sync, while the store idles. */
function syncTimes(lab: Lab): number[] {
  const path = stateFile(lab);
  const file = openSync(path, "w");
  try {
    const block = Buffer.alloc(512, 1);
    return Array.from({ length: SYNCS }, () => {
      const beganMs = performance.now();
      writeSync(file, block);
      fdatasyncSync(file);
      return performance.now() - beganMs;
    });
  } finally {
    closeSync(file);
    rmSync(path);
  }
}

function key(store: string, writers: number): string {
  return `${store} ${writers}`;
}

function of(store: string, writers: number): readonly Measured[] {
  return measured.get(key(store, writers)) ?? [];
}

function median(values: readonly number[]): number | null {
  return values.length === 0 ? null : spreadOf(values).median;
}

function ratio(writers: number, value: (one: Measured) => number, store = "muster", to = "etcd"): number | null {
  const [own, peer] = [median(of(store, writers).map(value)), median(of(to, writers).map(value))];
  return own === null || peer === null ? null : own / peer;
}

/** A row for each store and number of writers that was measured. */
function rowsOf(cells: (all: readonly Measured[]) => readonly string[]): string[][] {
  return WRITERS.flatMap((writers) =>
    stores
      .filter(({ name }) => of(name, writers).length > 0)
      .map(({ name }) => [`${name}, ${writers} writer${writers === 1 ? "" : "s"}`, ...cells(of(name, writers))]),
  );
}

function spreadTable(title: string, value: (one: Measured) => number): string {
  const rows = rowsOf((all) => {
    const { count, min, median: middle, max } = spreadOf(all.map(value));
    return [String(count), ...[min, middle, max].map(figure)];
  });
  return table(title, ["", "rounds", "min", "median", "max"], rows);
}

function processorTable(): string {
  const parts = ["members", "leader", "writers"] as const;
  const rows = rowsOf((all) => parts.map((part) => figure(median(all.map((one) => one.processorUs[part]))!)));
  return table("Processor time for an update, µs, medians", ["", "all members", "the leader", "the writers"], rows);
}

function ratioTable(): string {
  const pairs = stores.filter(({ name }) => name !== "muster").map(({ name }) => ["muster", name]);
  const others = stores.filter(({ name }) => name !== "muster" && name !== "etcd");
  const rows = [...pairs, ...others.map(({ name }) => [name, "etcd"])].flatMap(([store, to]) => {
    const ratios = [
      ratio(64, (one) => one.perSecond, store, to),
      ratio(64, (one) => one.processorUs.members, store, to),
      ratio(1, (one) => one.p50Ms, store, to),
      ratio(1, (one) => one.processorUs.members, store, to),
    ];
    return ratios.every((one) => one !== null) ? [[`${store} to ${to}`, ...ratios.map(figure)]] : [];
  });
  const heading = ["", "64 writers: updates", "members' time", "1 writer: p50", "members' time"];
  return table("Ratios of the medians", heading, rows);
}

function syncTable(): string {
  const sorted = syncs.toSorted((a, b) => a - b);
  const rows =
    syncs.length === 0
      ? []
      : [["sync", String(syncs.length), ...[0.5, 0.99].map((part) => figure(quantile(sorted, part)))]];
  return table(
    "The disk: a write of 512 bytes and fdatasync, ms, on the disk of all",
    ["", "syncs", "p50", "p99"],
    rows,
  );
}

function goalsOfRun(): readonly Goal[] {
  const regression = (
    speech: (typeof SPEECHES)[number],
    what: string,
    writers: number,
    cost: (one: Measured) => number,
  ): Goal => {
    const own = musterStore(THIS_BUILD, speech).name;
    const before = earlier === null ? [] : of(musterStore(earlier, speech).name, writers);
    return regressionGoal(
      `${own}: ${what}, median`,
      median(of(own, writers).map(cost)),
      earlier?.name ?? null,
      median(before.map(cost)),
    );
  };
  return [
    {
      name: "muster: updates a second with 64 writers, median to etcd's",
      value: ratio(64, (one) => one.perSecond),
      unit: "",
      limit: MANY_WRITERS_TIMES,
      isAtLeast: true,
    },
    regression("requests", "time for an update with 64 writers", 64, (one) => 1 / one.perSecond),
    ...SPEECHES.map((speech) => regression(speech, "p50 with one writer", 1, (one) => one.p50Ms)),
  ];
}

function report(): string {
  const goals = goalsOfRun();
  if (options.json) return inJson(goals);
  return [
    stores.map(({ name, setup }) => `${name}: ${setup}\n`).join(""),
    spreadTable("Acknowledged updates a second", (one) => one.perSecond),
    spreadTable("p50 of an update, ms", (one) => one.p50Ms),
    spreadTable("p99 of an update, ms", (one) => one.p99Ms),
    processorTable(),
    ratioTable(),
    syncTable(),
    goalLines(goals) + failures.map((failure) => `FAILED        ${failure}\n`).join(""),
  ].join("\n");
}

function inJson(goals: readonly Goal[]): string {
  const judged = goals.map((goal) => ({ ...goal, met: isMet(goal) }));
  const figures = { measured: Object.fromEntries(measured), syncMs: syncs, failures, goals: judged };
  return `${JSON.stringify({ bench: "database", ...figures }, null, 2)}\n`;
}
