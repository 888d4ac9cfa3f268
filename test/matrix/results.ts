import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { isOverestimated, seconds } from "./judge.ts";
import type { RoleOutcome, Verdict } from "./judge.ts";

/** The results of a run are a file with one line of JSON for each cell. */

/** The results from which `npm run docs` generates docs/reference/what-happens-when.md. */
export const PUBLISHED = fileURLToPath(new URL("published.jsonl", import.meta.url));

export interface Result extends Verdict {
  /** Of the cell or the story. The names of a double fault are joined by "+". */
  readonly name: string;
  readonly commit: string;
  /** YYYY-MM-DD */
  readonly date: string;
  readonly processors: number;
  /** The load average of the machine when the cell had finished. */
  readonly load: number;
  readonly durationMs: number;
}

/** The last result of each name; none if the file does not exist. */
export function readResults(file: string): Map<string, Result> {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  return new Map(lines.map((line) => JSON.parse(line) as Result).map((result) => [result.name, result]));
}

export function appendResult(file: string, result: Result): void {
  mkdirSync(dirname(file), { recursive: true });
  appendFileSync(file, `${JSON.stringify(result)}\n`);
}

/** For the terminal: one line, and one more for each problem. */
export function resultText({ name, roles, problems, durationMs }: Result): string {
  const noticed = roles.filter((one) => one.outageMs > 0 || one.hasRestarted || isOverestimated(one)).map(outcomeText);
  const line = `${problems.length === 0 ? "ok    " : "FAILED"} ${name} (${seconds(durationMs)}) ${noticed.join("; ")}`;
  return [line.trimEnd(), ...problems.map(({ rule, text }) => `         ${rule}: ${text}`)].join("\n");
}

function outcomeText(outcome: RoleOutcome): string {
  const { role, outageMs, statedMs, hasRestarted } = outcome;
  const stated = `stated ${statedMs === null ? "until the repair" : seconds(statedMs)}`;
  const remark = isOverestimated(outcome) ? " (too high)" : "";
  return `${role} ${hasRestarted ? "restarted" : "waited"} ${seconds(outageMs)}, ${stated}${remark}`;
}
