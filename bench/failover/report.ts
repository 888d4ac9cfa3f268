import { spreadOf } from "../support/statistics.ts";
import { figure, isMet, table, goalLines } from "../support/table.ts";
import type { Goal } from "../support/table.ts";
import { SILENT_FAULTS } from "./contender.ts";
import type { ContenderKind, FaultName } from "./contender.ts";
import { ratioOf } from "./results.ts";
import type { Results } from "./results.ts";
import { STEPS } from "./steps.ts";
import { WAITED_MS_MAX } from "./waiter.ts";

const SPREAD_HEADING = ["trials", "min", "quarter", "median", "3 quarters", "max"];

function spreadCells(values: readonly number[]): string[] {
  const { count, min, quarter, median, threeQuarters, max } = spreadOf(values);
  return [String(count), ...[min, quarter, median, threeQuarters, max].map(figure)];
}

/** The report of a run, for people or for programs. */
export function report(
  results: Results,
  kinds: readonly ContenderKind[],
  faults: readonly FaultName[],
  goals: readonly Goal[],
  asJson: boolean,
): string {
  const ratios = ratiosOf(results, kinds, faults);
  if (asJson) {
    const outages = kinds
      .flatMap((kind) => faults.map((fault) => ({ contender: kind.name, fault, trials: results.of(kind.name, fault) })))
      .filter(({ trials }) => trials.length > 0);
    const figures = {
      bench: "failover",
      outages,
      programStartMs: results.starts,
      memoryMb: Object.fromEntries(results.memory),
      idlePercent: Object.fromEntries(results.idle),
      ratios,
      failures: results.failures,
      goals: goals.map((goal) => ({ ...goal, met: isMet(goal) })),
    };
    return `${JSON.stringify(figures, null, 2)}\n`;
  }
  return [
    ...kinds.map((kind) => `${kind.name}: ${kind.setup}\n`),
    "\n",
    ...faults.map((fault) => `${faultTable(results, kinds, fault)}\n`),
    `${leaderTable(results, kinds, faults)}\n`,
    ...faults.map((fault) => waiterTable(results, kinds, fault)),
    table(
      "The program's own start, ms: from its fork until it listens, and its first answer",
      ["", ...SPREAD_HEADING],
      results.starts.length === 0 ? [] : [["start", ...spreadCells(results.starts)]],
    ),
    "\n",
    `${beyondTable(results, kinds, faults)}\n`,
    costTable(
      "Memory of a node, MB (10^6 bytes; PSS as on a machine of its own; all that runs for the cluster, corosync " +
        "included, without the role's program)",
      results.memory,
      kinds,
    ),
    "\n",
    `${costTable("Idle: processor time of a node, per cent of one core", results.idle, kinds)}\n`,
    `${stepsTable(results, kinds, faults)}\n`,
    table(
      "Ratios of the medians",
      ["", "to", "ratio"],
      ratios.map(({ contender, what, to, ratio }) => [`${contender}, ${what}`, to, figure(ratio)]),
    ),
    "\n",
    goalLines(goals),
    ...results.failures.map(({ contender, what, problem }) => `FAILED        ${contender}, ${what}: ${problem}\n`),
  ].join("");
}

interface Ratio {
  readonly contender: string;
  readonly what: string;
  readonly to: string;
  readonly ratio: number;
}

function ratiosOf(results: Results, kinds: readonly ContenderKind[], faults: readonly FaultName[]): readonly Ratio[] {
  const measured = [
    ...faults.map((fault) => ({ what: fault, of: (name: string) => results.outages(name, fault) })),
    { what: "memory", of: (name: string) => results.memory.get(name) ?? [] },
    { what: "idle", of: (name: string) => results.idle.get(name) ?? [] },
  ];
  return kinds.flatMap(({ name, comparedWith = [] }) =>
    comparedWith.flatMap((to) =>
      measured.flatMap(({ what, of }) => {
        const ratio = ratioOf(of(name), of(to));
        return ratio === null ? [] : [{ contender: name, what, to, ratio }];
      }),
    ),
  );
}

function beyondTable(results: Results, kinds: readonly ContenderKind[], faults: readonly FaultName[]): string {
  const rows = faults.flatMap((fault) =>
    kinds.flatMap(({ name }) => {
      const all = results.beyondStart(name, fault);
      return all.length === 0 ? [] : [[`${name}, ${fault}`, ...spreadCells(all)]];
    }),
  );
  return table("Without an answer for longer than the program's own start, ms", ["", ...SPREAD_HEADING], rows);
}

function leaderTable(results: Results, kinds: readonly ContenderKind[], faults: readonly FaultName[]): string {
  const rows = kinds.flatMap(({ name }) =>
    [true, false].flatMap((isLeader) => {
      const all = faults.flatMap((fault) => (SILENT_FAULTS.includes(fault) ? results.of(name, fault) : []));
      const outages = all.filter(({ wasLeader }) => wasLeader === isLeader).map(({ outageMs }) => outageMs);
      return outages.length === 0
        ? []
        : [[`${name}, ${isLeader ? "its leader" : "another node"}`, ...spreadCells(outages)]];
    }),
  );
  return table("By the node that fell silent, ms", ["", ...SPREAD_HEADING], rows);
}

function stepsTable(results: Results, kinds: readonly ContenderKind[], faults: readonly FaultName[]): string {
  const rows = faults.flatMap((fault) =>
    kinds.flatMap(({ name }) => {
      const all = results
        .of(name, fault)
        .flatMap(({ stepsMs, startMs }) => (stepsMs === null ? [] : [[...stepsMs, startMs]]));
      const medians = all[0]?.map((_, step) => spreadOf(all.map((one) => one[step]!)).median.toFixed(0));
      return medians === undefined ? [] : [[`${name}, ${fault}`, ...medians]];
    }),
  );
  return table("Where the time goes, medians, ms (docs/benchmarks.md)", ["", ...STEPS, "its own start"], rows);
}

function faultTable(results: Results, kinds: readonly ContenderKind[], fault: FaultName): string {
  const rows = kinds.flatMap((kind) => {
    const all = results.of(kind.name, fault);
    if (all.length === 0) return [];
    const twice = all.filter(({ holders }) => holders > 1).length;
    const stayed = all.filter(({ hasMoved }) => !hasMoved).length;
    return [
      [
        kind.name,
        ...spreadCells(all.map(({ outageMs }) => outageMs)),
        twice === 0 ? "" : `served twice in ${twice}`,
        stayed === 0 ? "" : `stayed in ${stayed}`,
      ],
    ];
  });
  return table(
    `${fault}: longest time without an answer, ms`,
    ["", ...SPREAD_HEADING, "the address", "the role"],
    rows,
  );
}

/** Empty where no client waited. */
function waiterTable(results: Results, kinds: readonly ContenderKind[], fault: FaultName): string {
  const rows = kinds.flatMap((kind) => {
    const all = results.of(kind.name, fault).filter(({ freedMs }) => freedMs !== undefined);
    if (all.length === 0) return [];
    const freed = all.flatMap(({ freedMs }) => freedMs ?? []);
    const still = all.length - freed.length;
    const waits = still === 0 ? "" : `${still} still waited after ${WAITED_MS_MAX / 1_000} s more`;
    return [[kind.name, ...(freed.length === 0 ? SPREAD_HEADING.map(() => "-") : spreadCells(freed)), waits]];
  });
  const title = `${fault}, client that had sent its request: until it learns that the answer is lost, ms`;
  return rows.length === 0 ? "" : `${table(title, ["", ...SPREAD_HEADING, ""], rows)}\n`;
}

function costTable(
  title: string,
  costs: ReadonlyMap<string, readonly number[]>,
  kinds: readonly ContenderKind[],
): string {
  const rows = kinds.flatMap((kind) => {
    const values = costs.get(kind.name);
    return values === undefined ? [] : [[kind.name, ...spreadCells(values)]];
  });
  return table(title, ["", "nodes", ...SPREAD_HEADING.slice(1)], rows);
}
