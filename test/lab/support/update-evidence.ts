import assert from "node:assert/strict";
import { checkSafety } from "../../support/safety.ts";

/** What clients noticed during an update, and the check against the limits. Pure, except for the marker. */

export interface UpdateRole {
  readonly name: string;
  readonly kind: "application" | "service" | "postgresql";
  readonly address: string;
  readonly port: number;
  /** The node on which it starts. */
  readonly home: string;
}

/** One answer that a client received. */
export interface RoleAnswer {
  readonly atMs: number;
  readonly node: string;
  /** The answering process; for PostgreSQL the backend of the client's connection. */
  readonly process: number;
  /** The versions of the loaded library and of the program; for PostgreSQL the committed row. */
  readonly values: readonly number[];
}

export interface OwnTime {
  readonly stopMs: number;
  readonly startMs: number;
}

/** The time between two answers, if they came from different processes or were far apart. */
export interface Gap {
  /** Since the first answer. */
  readonly atMs: number;
  readonly lengthMs: number;
  readonly from: string;
  readonly to: string;
  readonly isSameProcess: boolean;
}

export interface UpdateEvidence {
  readonly roles: readonly { readonly role: UpdateRole; readonly own: OwnTime; readonly gaps: readonly Gap[] }[];
  readonly acknowledgedRows: number;
  readonly lostRows: readonly number[];
  /** Each set of nodes that were seen off, without their service, or not Up at the same time, as "n1,n2". */
  readonly downTogether: readonly string[];
}

export interface UpdateLimits {
  readonly movesMax?: number;
  /** For roles without a disk: what a gap may last beyond the program's own stop and start. */
  readonly beyondOwnMs?: number;
}

export const BEYOND_OWN_MS = 500;

/** The gaps in the answers of one role. */
export function gapsOf(answers: readonly RoleAnswer[]): Gap[] {
  return answers.slice(1).flatMap((after, position) => {
    const before = answers[position]!;
    const lengthMs = after.atMs - before.atMs;
    const isSameProcess = before.node === after.node && before.process === after.process;
    if (isSameProcess && lengthMs <= BEYOND_OWN_MS) return [];
    return [{ atMs: before.atMs - answers[0]!.atMs, lengthMs, from: before.node, to: after.node, isSameProcess }];
  });
}

/** One line for each role, and two for the cluster. */
export function describeEvidence({ roles, acknowledgedRows, lostRows, downTogether }: UpdateEvidence): string {
  const lines = roles.map(({ role, own, gaps }) => {
    const program = `own stop ${own.stopMs.toFixed(0)} ms, start ${own.startMs.toFixed(0)} ms`;
    const isMet = gaps.every(({ lengthMs }) => lengthMs <= own.stopMs + own.startMs + BEYOND_OWN_MS);
    const goal = role.kind === "postgresql" ? "" : isMet ? "; goal met" : "; goal NOT met";
    return `${role.name.padEnd(9)} ${program}; ${movesOf(gaps)} moves: ${gaps.map(describeGap).join(", ")}${goal}`;
  });
  const rows = `rows: ${acknowledgedRows} acknowledged, ${lostRows.length} lost`;
  return [...lines, rows, `down at the same time: ${downTogether.join("; ") || "none"}`].join("\n");
}

/** @throws SafetyViolation for a lost row; AssertionError with every other limit that was exceeded */
export function checkEvidence(evidence: UpdateEvidence, limits: UpdateLimits = {}): void {
  const { movesMax = 2, beyondOwnMs = BEYOND_OWN_MS } = limits;
  checkSafety("lost write", () => assert.deepEqual(evidence.lostRows, [], "acknowledged rows are missing"));
  const problems = evidence.downTogether.filter((nodes) => nodes.includes(",")).map((nodes) => `${nodes} were down`);
  for (const { role, own, gaps } of evidence.roles) {
    if (movesOf(gaps) > movesMax) problems.push(`${role.name} moved ${movesOf(gaps)} times`);
    const limitMs = role.kind === "postgresql" ? Infinity : own.stopMs + own.startMs + beyondOwnMs;
    for (const gap of gaps) {
      const isRestart = gap.from === gap.to && !gap.isSameProcess;
      if (isRestart || gap.lengthMs > limitMs) problems.push(`${role.name}: ${describeGap(gap)}`);
    }
  }
  assert.deepEqual(problems, [], `clients noticed more than the planned moves:\n${problems.join("\n")}`);
}

function movesOf(gaps: readonly Gap[]): number {
  return gaps.filter(({ from, to }) => from !== to).length;
}

function describeGap({ atMs, lengthMs, from, to, isSameProcess }: Gap): string {
  const what = from !== to ? `${from}>${to}` : `${isSameProcess ? "stall" : "restart"} on ${from}`;
  return `${what} ${lengthMs.toFixed(0)} ms at ${(atMs / 1_000).toFixed(1)} s`;
}
