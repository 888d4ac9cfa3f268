import { printable } from "../../model/text/untrusted.ts";

/** Lists of the paths of users' files. Users choose their length and their characters. */

/** As many as a manifest or a report of damage names. */
export const LISTED_PATHS_MAX = 100;
/** How much of a list is shown. */
export const IN_FULL = { paths: LISTED_PATHS_MAX, length: 300 };
const IN_SENTENCE = { paths: 3, length: 64 };

/** Half of what Linux allows for a command line. */
export const ARGUMENT_BYTES_MAX = 1024 ** 2;
const ARGUMENT_OVERHEAD_BYTES = 20;
const PATH_BYTES_MAX = 4_095;

/** The space that the paths take in a command line. */
export function bytesOfArguments(paths: readonly string[]): number {
  return paths.reduce((sum, path) => sum + Buffer.byteLength(path) + ARGUMENT_OVERHEAD_BYTES, 0);
}

/** Whether the kernel refuses the path. */
export function isTooLong(path: string): boolean {
  return Buffer.byteLength(path) > PATH_BYTES_MAX;
}

/** As one harmless line. A long path loses its middle. */
export function shownPath(path: string, lengthMax = IN_FULL.length): string {
  const half = Math.floor((lengthMax - 1) / 2);
  const short = path.length > lengthMax ? `${path.slice(0, half)}…${path.slice(-half)}` : path;
  return printable(short, lengthMax).toWellFormed();
}

/** "1 file", "2 files". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** "5 mounts (a, b, c and 2 more)". @param count of all, if `paths` has only the first */
export function countedPaths(
  noun: string,
  paths: readonly string[],
  count = paths.length,
  limits = IN_SENTENCE,
): string {
  const shown = paths.slice(0, limits.paths).map((path) => shownPath(path, limits.length));
  const more = count > shown.length ? ` and ${count - shown.length} more` : "";
  return `${counted(count, noun)} (${shown.join(", ")}${more})`;
}

/** Whether the path is one of the others, or below one. */
export function isCovered(path: string, others: ReadonlySet<string>): boolean {
  for (let end = path.length; end > 0 && others.size > 0; end = path.lastIndexOf("/", end - 1))
    if (others.has(path.slice(0, end))) return true;
  return false;
}

/** A path of a snapshot without the name of its part. The part itself keeps its name. */
export function pathInPart(path: string): string {
  return path.replace(/^\/?[^/]+\/|^\//, "");
}
