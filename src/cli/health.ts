import type { HealthLevel } from "../model/health.ts";
import type { PluginResult } from "./nagios.ts";
import { data, json } from "./output.ts";

/** Health wording, advice and exit codes shared by `muster status` and `muster nlb status`. */

export type CheckLevel = "broken" | "risk" | "nagios";

/** The exit code when it is not as asked for. */
const UNHEALTHY_EXIT_CODE = 1;
const LINES_MAX = 12;

export const LEVEL_LABELS: Readonly<Record<HealthLevel, string>> = {
  broken: "is not healthy",
  atRisk: "is at risk",
  checking: "is being checked",
  well: "is healthy",
};

/** @param check absent = it was not asked for */
export function exitAsChecked(check: CheckLevel | undefined, level: HealthLevel): void {
  if (check === undefined) return;
  if (level === "broken" || (check === "risk" && level !== "well")) process.exitCode = UNHEALTHY_EXIT_CODE;
}

/** @param answer printed instead of the line if JSON is asked for */
export function printForNagios({ line, exitCode }: PluginResult, isJson: boolean | undefined, answer: unknown): void {
  if (isJson === true) json(answer);
  else data(line);
  process.exitCode = exitCode;
}

export function nextHelp(command: string | null): string[] {
  return command === null ? [] : [`Next: ${command}`];
}

/** A heading and its lines, each with what helps below it; nothing without lines. @param all shows those left out */
export function healthPart(
  heading: string,
  lines: readonly (readonly [text: string, help: readonly string[]])[],
  all: string,
): string[] {
  if (lines.length === 0) return [];
  const shown = lines
    .slice(0, LINES_MAX)
    .flatMap(([text, help]) => [`  ${text}`, ...(help.length === 0 ? [] : [`    ${help.join("   ")}`])]);
  const more = lines.length > LINES_MAX ? [`  … and ${lines.length - LINES_MAX} more: ${all}`] : [];
  return [[heading, ...shown, ...more].join("\n")];
}
