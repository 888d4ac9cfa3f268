/** The parts of a support bundle, and their size limits. */

export interface BundleRequest {
  /** Wall time; 0 = as far back as the size limits allow. */
  readonly sinceMs: number;
  /** Also what the programs of roles wrote, which may hold their own secrets. */
  readonly roleOutput: boolean;
  /** Only announce the parts. */
  readonly dryRun: boolean;
}

/** One file of one node. A node announces all its parts as "planned", and then sends each again with its result. */
export interface Part {
  /** Its path in the node's directory of the archive. */
  readonly name: string;
  /** The command or file that it comes from. */
  readonly source: string;
  /** "absent" = the node has no such program or file. */
  readonly status: "planned" | "collected" | "truncated" | "absent" | "failed";
  /** Why it is not complete. */
  readonly reason?: string;
  /** A part that failed may have some. */
  readonly text?: string;
}

export const PART_LENGTH_MAX = 4 * 1024 * 1024;
/** For each part. Twice this is the limit of a node, because its secrets are read first. */
export const PART_LIMIT_MS = 15_000;

/** Names come from other machines and become paths. */
export function isPartName(name: string): boolean {
  return /^(output\/)?\w[\w.%-]{0,200}$/.test(name);
}

/** At most `lengthMax` characters in whole lines: a part of a secret would not be recognized. */
export function limited(text: string, keep: "start" | "end", lengthMax = PART_LENGTH_MAX): string {
  if (text.length <= lengthMax) return text;
  if (keep === "start") return text.slice(0, text.lastIndexOf("\n", lengthMax - 1) + 1);
  const end = text.indexOf("\n", text.length - lengthMax - 1);
  return end < 0 ? "" : text.slice(end + 1);
}

const ISO_TIME = /^\d{4}-\d\d-\d\dT\S+/;
/** corosync writes local time without a year. */
const SYSLOG_TIME = /^([A-Z][a-z]{2} +\d\d?) (\d\d:\d\d:\d\d)/;
const DAY_MS = 86_400_000;

/** The lines of a log from a time on. A line without a time belongs to the line before it. */
export function linesSince(text: string, sinceMs: number, nowMs: number): string {
  if (sinceMs === 0) return text;
  let isWanted = true;
  return text
    .split(/(?<=\n)/)
    .filter((line) => {
      const atMs = timeOf(line, nowMs);
      if (!Number.isNaN(atMs)) isWanted = atMs >= sinceMs;
      return isWanted;
    })
    .join("");
}

function timeOf(line: string, nowMs: number): number {
  const [, day, time] = SYSLOG_TIME.exec(line) ?? [];
  if (day === undefined) return Date.parse(ISO_TIME.exec(line)?.[0].replace(",", ".") ?? "");
  const year = new Date(nowMs).getFullYear();
  const atMs = Date.parse(`${day} ${year} ${time}`);
  return atMs > nowMs + DAY_MS ? Date.parse(`${day} ${year - 1} ${time}`) : atMs;
}
