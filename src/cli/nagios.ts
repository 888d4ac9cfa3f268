import type { MusterError } from "../model/errors.ts";
import type { HealthLevel, HealthLine } from "../model/health.ts";

/** `--check=nagios`: the output and the exit codes of a plug-in for Nagios, Icinga or Checkmk. Pure. */

/** By exit code. */
const STATES = ["OK", "WARNING", "CRITICAL", "UNKNOWN"] as const;
type State = (typeof STATES)[number];

const STATE_OF_LEVEL: Readonly<Record<HealthLevel, State>> = {
  well: "OK",
  atRisk: "WARNING",
  broken: "CRITICAL",
  checking: "UNKNOWN",
};
/** A cluster that does not answer serves nothing. Other errors are those of the check. */
const SILENCE: readonly string[] = ["MUSTER_NOT_REACHABLE", "MUSTER_NO_QUORUM", "MUSTER_NLB_HOST_SILENT"];
/** NRPE 2 passes on 1,024 bytes, and the performance data come last. */
const TEXT_MAX = 700;

export interface PluginResult {
  readonly line: string;
  readonly exitCode: number;
}

/** A label, its value, and the value's maximum if it has one. */
export type Figure = readonly [label: string, value: number, maximum?: number];

export interface CheckedHealth {
  readonly level: HealthLevel;
  /** The most important one first. */
  readonly broken: readonly HealthLine[];
  readonly risks: readonly HealthLine[];
}

/** Whether the command line asks for this mode. It may be wrong in other parts, so it is not parsed. */
export function asksForNagios(args: readonly string[]): boolean {
  return args.some((word, at) => word === "--check=nagios" || (word === "nagios" && args[at - 1] === "--check"));
}

/** @param summary shown if nothing is wrong */
export function pluginResult(health: CheckedHealth, summary: string, figures: readonly Figure[]): PluginResult {
  const { level, broken, risks } = health;
  const [first, ...others] = level === "broken" ? broken : risks;
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  const next = first?.command == null ? "" : ` Next: ${first.command}`;
  const text = first === undefined ? summary : `${first.text}${more}${next}`;
  const counts: Figure[] = [
    ["reachable", 1, 1],
    ["problems", broken.length],
    ["risks", risks.length],
  ];
  return resultOf(STATE_OF_LEVEL[level], text, [...counts, ...figures]);
}

/** For a check that has got no status. */
export function pluginFailure({ code, message, next }: MusterError): PluginResult {
  return resultOf(SILENCE.includes(code) ? "CRITICAL" : "UNKNOWN", `${message} ${next}`, [["reachable", 0, 1]]);
}

function resultOf(state: State, text: string, figures: readonly Figure[]): PluginResult {
  // A bar would begin the performance data, and a line break the long output.
  const plain = text.replaceAll("|", "/").replaceAll(/[\s\p{Cc}]+/gu, " ");
  const shown = plain.length > TEXT_MAX ? `${plain.slice(0, TEXT_MAX)}...` : plain.trim();
  const data = figures.map(
    ([label, value, maximum]) => `${label}=${value};;;0${maximum === undefined ? "" : `;${maximum}`}`,
  );
  return { line: `MUSTER ${state} - ${shown} | ${data.join(" ")}`, exitCode: STATES.indexOf(state) };
}
