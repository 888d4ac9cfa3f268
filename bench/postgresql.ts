import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS, PATRONI_PROGRAMS } from "../scripts/testing/suites.ts";
import type { Lab, LabHost } from "../src/lab/lab.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { STORAGE } from "../test/postgresql/support/patroni.ts";
import { PROGRAMS } from "../test/postgresql/support/site.ts";
import { sh, until } from "../test/storage/rounds/commands.ts";
import { muster, PATRONI } from "./postgresql/contenders.ts";
import type { Contender, Servers } from "./postgresql/contenders.ts";
import { byServers } from "./postgresql/processes.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult } from "./report.ts";
import { cleanUpAfterExit, DISK, diskPrefix } from "./support/cleanup.ts";
import { busyPercent } from "./support/cost.ts";
import { chosen, needRoot, printNote, readOptions } from "./support/options.ts";
import { pause } from "./support/wait.ts";

/** `sudo npm run bench -- postgresql` [--trials 3] [--only patroni] [--json]. See docs/benchmarks.md. */

const TRIALS = 3;
const WRITER = join(import.meta.dirname, "postgresql/programs/writer.ts");
/** Each with its goal: the time of the profile `standard`, to that of Patroni. */
const FAULTS = { "power-off": 0.125, "link cut": 0.125, "planned switch": 1, "replica lost": 0.125 } as const;
type Fault = keyof typeof FAULTS;
const THROUGHPUT = "throughput";
const RATE = 200;
const THROUGHPUT_S = 30;
/** Before a fault, and after the first commit that follows it. */
const MARGIN_MS = 1_500;

/** One contender in its lab. */
class Run {
  readonly #lab: Lab;
  readonly #servers: Servers;
  readonly #disk: string;
  readonly #writes: { readonly number: number; readonly atMs: number }[] = [];
  /** For each trial of the throughput, on all hosts: the processor time of PostgreSQL, and that of all the rest. */
  readonly costs: { readonly transactionUs: number; readonly managerPercent: number }[] = [];

  constructor(lab: Lab, servers: Servers, disk: string) {
    [this.#lab, this.#servers, this.#disk] = [lab, servers, disk];
  }

  async createTables(): Promise<void> {
    const { address } = await this.#untilReady();
    await sh(this.#lab.client, `${client("pgbench", address)} --initialize --quiet --scale 4`);
    await this.#sql(address, "create table ledger (id bigint primary key)");
  }

  async perSecond(): Promise<number> {
    const { address } = await this.#untilReady();
    const parts = (): number[][] => byServers(this.#lab.hosts);
    const [output, [servers = 0, rest = 0]] = await Promise.all([
      sh(this.#lab.client, `${client("pgbench", address)} -N -c 8 -T ${THROUGHPUT_S}`),
      pause(MARGIN_MS).then(() => busyPercent(parts, THROUGHPUT_S - 3)),
    ]);
    const perSecond = Number(/tps = ([\d.]+)/.exec(output)![1]);
    this.costs.push({ transactionUs: (servers * 10_000) / perSecond, managerPercent: rest });
    return perSecond;
  }

  startWriter(): void {
    const command = [process.execPath, WRITER, ...this.#servers.addresses];
    const child = this.#lab.client.spawn(command, { stdio: ["ignore", "pipe", "inherit"] });
    createInterface(child.stdout!).on("line", (line) => {
      const [number = 0, atMs = 0] = line.split(" ").map(Number);
      this.#writes.push({ number, atMs });
    });
  }

  /** The longest time without an acknowledged commit. The fault is repaired afterwards. */
  async outageMs(fault: Fault): Promise<number> {
    const lab = this.#lab;
    const { host: primary, address } = await this.#untilReady();
    const replica = lab.hosts.find(({ name }) => name !== primary)!.name;
    const load = `exec ${client("pgbench", address)} -n -N -c 4 --rate ${RATE} -T 600`;
    const pgbench = lab.client.spawn(["sh", "-c", load], { stdio: "ignore" });
    await pause(MARGIN_MS);
    await this.#untilCommit();
    if (pgbench.exitCode !== null) throw new Error("pgbench has exited before the fault");
    const first = this.#writes.length - 1;
    const victim = lab.host(fault === "replica lost" ? replica : primary);
    if (fault === "planned switch") await this.#servers.switchOver(primary, replica);
    else await (fault === "link cut" ? lab.cut(victim.name) : lab.powerOff(victim.name));
    // An answer that was under way must not count as the recovery.
    await pause(200);
    await this.#untilCommit();
    await pause(MARGIN_MS);
    await this.#untilCommit();
    const times = this.#writes.slice(first).map(({ atMs }) => atMs);
    // It exits by itself when it loses its server.
    await lab.kill(lab.client.name, "pgbench").catch(() => undefined);
    // Patroni's old primary has taken the lock back after a healed cut, which left a member that never rejoined.
    if (fault === "link cut") await lab.powerOff(victim.name);
    await lab.heal();
    if (!victim.isOn) {
      await lab.powerOn(victim.name);
      await mountStorage(victim, this.#disk);
      await this.#servers.boot(victim);
    }
    return Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]!));
  }

  async lostRows(): Promise<number> {
    const { address } = await this.#untilReady();
    const acknowledged = this.#writes.map(({ number }) => number);
    const stored = new Set((await this.#sql(address, "select id from ledger")).split("\n").map(Number));
    return acknowledged.filter((number) => !stored.has(number)).length;
  }

  #untilCommit(): Promise<unknown> {
    const count = this.#writes.length;
    return until("a commit is acknowledged", () => this.#writes.length > count);
  }

  async #untilReady(): Promise<{ readonly host: string; readonly address: string }> {
    const query =
      "select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl and sync_state = 'sync'";
    let primary: Awaited<ReturnType<Servers["primary"]>> = null;
    const isReady = async (): Promise<boolean> =>
      (primary = await this.#servers.primary()) !== null &&
      (await this.#sql(primary.address, query).catch(String)).trim() === "2";
    await until("two replicas are synchronous, with TLS", isReady, { everyMs: 300 });
    return primary!;
  }

  #sql(address: string, query: string): Promise<string> {
    return sh(this.#lab.client, `${client("psql", address)} -XAt -c "${query}"`);
  }
}

function client(program: string, address: string): string {
  const environment = "PGDATABASE=postgres PGSSLMODE=require PGCONNECT_TIMEOUT=2";
  return `env ${environment} ${PROGRAMS}/${program} -h ${address} -U postgres`;
}

/** Each host has a directory of the same disk there. */
function mountStorage(host: LabHost, disk: string): Promise<unknown> {
  return sh(host, `mkdir -p ${disk}/${host.name} ${STORAGE}; mount --bind ${disk}/${host.name} ${STORAGE}`);
}

async function measure(contender: Contender, trials: number): Promise<CaseResult[]> {
  const { name } = contender;
  const disk = mkdtempSync(join(DISK, diskPrefix(process.pid)));
  chmodSync(disk, 0o755);
  return withLab({ hosts: 3, directory: join(disk, "lab"), logs: [`${STORAGE}/patroni.log`] }, async (lab) => {
    await Promise.all(lab.hosts.map((host) => mountStorage(host, disk)));
    const run = new Run(lab, await contender.start(lab), disk);
    const repeat = async (what: string, unit: string, trial: () => Promise<number>): Promise<CaseResult> => {
      const values: number[] = [];
      while (values.length < trials) {
        values.push(await trial());
        printNote(`${what}, ${name}: ${Math.round(values.at(-1)!)} ${unit}`);
      }
      return summarize(`${what}, ${name}`, unit, values);
    };
    await run.createTables();
    const results = [await repeat(THROUGHPUT, "1/s", () => run.perSecond())];
    const costs = (part: keyof Run["costs"][number]): number[] => run.costs.map((one) => one[part]);
    results.push(
      summarize(`PostgreSQL per transaction, ${name}`, "µs", costs("transactionUs")),
      summarize(`all else on the hosts, ${name}`, "%", costs("managerPercent")),
    );
    run.startWriter();
    const cases = chosen([THROUGHPUT, ...Object.keys(FAULTS)], options.only);
    for (const fault of cases.filter((one) => one !== THROUGHPUT) as Fault[])
      results.push(await repeat(fault, "ms", () => run.outageMs(fault)));
    return [...results, summarize(`lost rows, ${name}`, "rows", [await run.lostRows()])];
  }).finally(() => rmSync(disk, { recursive: true, force: true }));
}

needRoot();
const options = readOptions();
install([...HOST_PROGRAMS, ...PATRONI_PROGRAMS]);
cleanUpAfterExit();
const [standard, slow] = [muster("standard"), muster("slow")];
const contenders = [standard, slow, PATRONI];
const wanted = chosen(
  contenders.map(({ name }) => name),
  options.only,
);
const results: CaseResult[] = [];
for (const contender of contenders.filter(({ name }) => wanted.includes(name)))
  results.push(...(await measure(contender, options.trials ?? TRIALS)));

const medianOf = (what: string, { name }: Contender): number | null =>
  results.find((result) => result.case === `${what}, ${name}`)?.median ?? null;
const ratioOf = (what: string, contender: Contender): number | null => {
  const [ours, theirs] = [medianOf(what, contender), medianOf(what, PATRONI)];
  return ours === null || theirs === null ? null : ours / theirs;
};
const ratios = [standard, slow].flatMap((contender) =>
  [THROUGHPUT, ...Object.keys(FAULTS)].flatMap((what) => {
    const ratio = ratioOf(what, contender);
    return ratio === null ? [] : [summarize(`${what}, ${contender.name} / Patroni`, "%", [100 * ratio])];
  }),
);
const goals = [
  ...Object.entries(FAULTS).map(([fault, limit]) =>
    goal(`${fault}, ${standard.name} / Patroni`, ratioOf(fault, standard), `<= ${limit}`),
  ),
  goal(`${THROUGHPUT}, ${standard.name} / Patroni`, ratioOf(THROUGHPUT, standard), ">= 1"),
  ...[standard, slow].map((one) => goal(`lost rows, ${one.name}`, medianOf("lost rows", one), "<= 0")),
];
print("postgresql", [...results, ...ratios], goals, options.json);
