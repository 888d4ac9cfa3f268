import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { PROFILES } from "../src/model/heartbeat.ts";
import { seconds } from "../test/matrix/judge.ts";
import { medianOf } from "./failover/results.ts";
import type { TrialResult } from "./failover/trial.ts";
import type { CaseResult } from "./report.ts";
import { needRoot, readOptions } from "./support/options.ts";

/** `sudo npm run bench -- compare` [--trials N] [--json]: the measured rows of the README's table, from one run. */

interface Failover {
  readonly outages: readonly { contender: string; fault: string; trials: readonly TrialResult[] }[];
  readonly memoryMb: Readonly<Record<string, readonly number[]>>;
  readonly idlePercent: Readonly<Record<string, readonly number[]>>;
  readonly failures: readonly object[];
}

/** Patroni's trials are long, and hardly differ. */
const TRIALS = { failover: 12, postgresql: 3 };
/** The contenders of the two benchmarks, by column. */
const COLUMNS = {
  Muster: { failover: "muster standard", postgresql: "Muster standard" },
  "Muster on virtual nodes": { failover: "muster standard, virtual", postgresql: "" },
  "Pacemaker as usual": { failover: "pacemaker with fencing", postgresql: "" },
  "Pacemaker, tuned and unfenced": { failover: `pacemaker token ${PROFILES.standard}`, postgresql: "" },
  Patroni: { failover: "", postgresql: "Patroni" },
  keepalived: { failover: "keepalived 1 s", postgresql: "" },
} as const;
type Column = (typeof COLUMNS)[keyof typeof COLUMNS];

needRoot();
const options = readOptions();

function run<Figures>(bench: keyof Column, ...parts: string[]): Figures {
  const only = [...Object.values(COLUMNS).map((column) => column[bench]), ...parts].filter((word) => word !== "");
  const args = [
    "--json",
    "--trials",
    String(options.trials ?? TRIALS[bench]),
    ...only.flatMap((word) => ["--only", word]),
  ];
  const command = [...process.execArgv, join(import.meta.dirname, `${bench}.ts`), ...args];
  return JSON.parse(execFileSync(process.execPath, command, { encoding: "utf8", stdio: [0, "pipe", 2] })) as Figures;
}

const failover = run<Failover>("failover", "node killed", "link cut", "cost");
const postgresql = run<{ results: CaseResult[] }>("postgresql", "power-off");
if (failover.failures.length > 0) process.exitCode = 1;

function timeCell(ms: number | null | undefined): string | null {
  return ms == null ? null : seconds(ms);
}

function trialsOf(column: Column, fault: string): readonly TrialResult[] {
  return failover.outages.find((one) => one.contender === column.failover && one.fault === fault)?.trials ?? [];
}

function ofDatabase(column: Column, what: string): number | undefined {
  return postgresql.results.find((one) => one.case === `${what}, ${column.postgresql}`)?.median;
}

function outage(column: Column, fault: string): string | null {
  const trials = trialsOf(column, fault);
  const time = timeCell(medianOf(trials.map(({ outageMs }) => outageMs)));
  return trials.some(({ holders }) => holders > 1) ? `${time}, two owners` : time;
}

function cost({ failover: name }: Column): string | null {
  const [memory, busy] = [medianOf(failover.memoryMb[name] ?? []), medianOf(failover.idlePercent[name] ?? [])];
  return memory === null || busy === null ? null : `${memory.toFixed(0)} MB, ${busy.toFixed(1)}%`;
}

const ROWS: Readonly<Record<string, (column: Column) => string | null | undefined>> = {
  "Outage of a program, power lost": (column) => outage(column, "node killed"),
  "Outage of a program, link cut": (column) => outage(column, "link cut"),
  "Outage of PostgreSQL, power lost": (column) => timeCell(ofDatabase(column, "power-off")),
  "PostgreSQL transactions per second": (column) => ofDatabase(column, "throughput")?.toFixed(0),
  "Idle node: memory, share of a core": cost,
};

const rows = Object.entries(ROWS).map(([title, cell]) => [
  title,
  ...Object.values(COLUMNS).map((one) => cell(one) ?? ""),
]);
const lines = [["", ...Object.keys(COLUMNS)], ...rows].map((cells) => `| ${cells.join(" | ")} |`);
console.log(
  options.json ? JSON.stringify({ bench: "compare", rows, failover, postgresql }, null, 2) : lines.join("\n"),
);
