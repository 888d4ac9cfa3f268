import { basename, dirname } from "node:path";
import { DAY_MS } from "../../model/backups/records.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { LINE_SUM, readLineSum } from "../../platform/line-sum.ts";
import type { Freezer } from "../storage/freeze.ts";
import { findArguments, findIn } from "./find.ts";
import type { Tree } from "./find.ts";
import { requirePrograms, run, runWhileAdvancing, script } from "./programs.ts";
import type { ProgramFailure } from "./programs.ts";
import { spaceAt } from "./space.ts";

/**
 * Databases among the files of a disk that has no snapshots. One that changes while it is read is of no instant, and
 * may be unusable. So the files are first copied to the node, and what has changed meanwhile is copied again while the
 * disk is frozen. The role waits only for that, and never for the target. Errors are clauses.
 */

/** Files that are written in place. The images of disks are too, such as those of an iSCSI target. */
const FILE = String.raw`\.(db|db3|sqlite3?|duckdb|mdb|accdb|fdb|aof|img|raw|qcow2|vdi|vmdk|vhdx?)|/snap/db`;
/** SQLite's logs. Each marks the file whose name it extends, whatever that is. */
const LOG = "-(wal|journal)";
/** Each marks its directory as one database. */
const MARKER = "/(PG_VERSION|ibdata1|aria_log_control|WiredTiger|MANIFEST-[0-9]+|segments_[0-9a-z]+)";
/** Windows makes it again. */
const CACHE = "Thumbs.db";
const NAMED_MAX = 10_000;
/** The kernel's times of files lag behind the clock by up to a tick. */
const TICK_MS = 20;
/** The copy is made, and read by restic, for every backup. */
const COPY_BYTES_MAX = 16 * 1024 ** 3;
/** Half of what a snapshot may take. More than these bytes would not be copied within it. */
const FROZEN = { seconds: 5, bytes: 1024 ** 3 };
const VANISHED = 24;

const since = (wallMs: number): string[] => ["-newerct", `@${((wallMs - TICK_MS) / 1_000).toFixed(3)}`];

/** Prints the databases that have a changed file, or a changed journal. One inside another is a part of that. */
const CHANGED_DATABASES = String.raw`awk -v RS='\0' '
  /^F/ { files[substr($0, 2)] }
  /^L/ { path = substr($0, 2); sub(/${LOG}$/, "", path); files[path] }
  /^M/ { directories[substr($0, 2)] }
  /^C/ { path = substr($0, 2); own = path; sub(/[-.](wal|journal)$/, "", own); changed[own]
    do below[path]; while (sub(/\/[^\/]*$/, "", path)) }
  END {
    for (path in files) if (path in changed && count++ < ${NAMED_MAX}) printf "%s%c", path, 0
    for (path in directories) {
      above = path; is_part = 0; while (sub(/\/[^\/]*$/, "", above)) if (above in directories) is_part = 1
      if (path in below && !is_part && count++ < ${NAMED_MAX}) printf "%s%c", path, 0
    }
  }'`;

/** @returns their relative paths; "." = the tree itself */
export async function databasesChangedSince(tree: Tree, wallMs: number, signal: AbortSignal): Promise<string[]> {
  const files = ["-type", "f", "-iregex", `.*(${FILE})`, "!", "-iname", CACHE, "-printf", String.raw`F%p\0`];
  const logs = ["-type", "f", "-regex", `.*[^/]${LOG}`, "-printf", String.raw`L%p\0`];
  const markers = ["-type", "f", "-regex", `.*${MARKER}`, "-printf", String.raw`M%h\0`];
  const expression = [...files, ",", ...logs, ",", ...markers, ",", ...since(wallMs), "-printf", String.raw`C%p\0`];
  const paths = (await findIn(tree, expression, CHANGED_DATABASES, signal)).split("\0").slice(0, -1);
  return paths.map((path) => path.replace(/^\.\//, "")).sort();
}

/** Whether a database is likely to change during a backup. */
export async function hasLiveDatabase(tree: Tree, signal: AbortSignal): Promise<boolean> {
  return (await databasesChangedSince(tree, Date.now() - DAY_MS, signal)).length > 0;
}

/** The number of entries that match, and the space that they take. */
async function measure(tree: Tree, tests: readonly string[], signal: AbortSignal) {
  const { count, sum } = readLineSum(await findIn(tree, [...tests, "-printf", String.raw`%k\n`], LINE_SUM, signal));
  return { count, bytes: 1_024 * sum };
}

export async function hasChangedSince(tree: Tree, wallMs: number, signal: AbortSignal): Promise<boolean> {
  return (await measure(tree, since(wallMs), signal)).count > 0;
}

/** Size and time do not show every change, so the changed files are copied regardless. The rest finds renames. */
const CATCH_UP = `set -o pipefail; cd "$1"; copy=$2 count=$3; shift 3
find "\${@:1:count}" -print0 | rsync "\${@:count+1}" --ignore-times --from0 --files-from=- . "$copy"
rsync "\${@:count+1}" --recursive --delete . "$copy"`;

function copyOptions({ excluded }: Tree): string[] {
  // A backslash escapes only in a pattern that has a wildcard.
  const literal = (path: string): string => (/[*?[]/.test(path) ? path.replaceAll(/[\\*?[]/g, "\\$&") : path);
  const options = "-lptgoDHAXSx --numeric-ids --modify-window=-1 --force".split(" ");
  return [...options, ...excluded.map((one) => `--exclude=/${literal(one)}`)];
}

/**
 * @param disk the id of the disk, and "major:minor" of its device
 * @param directory of the node, which only root can enter
 * @returns the path of the copy, and the step that brings it to one instant. That can be repeated
 */
export async function beginCopy(
  tree: Tree,
  disk: { readonly id: string; readonly number: string },
  directory: string,
  signal: AbortSignal,
) {
  requirePrograms("rsync");
  const { bytes } = await measure(tree, [], signal);
  const { freeBytes = 0 } = (await spaceAt(directory, signal)) ?? {};
  const size = `its ${roundedSize(bytes)} are more than`;
  if (bytes > COPY_BYTES_MAX) throw new Error(`${size} ${roundedSize(COPY_BYTES_MAX)}`);
  if (bytes > freeBytes / 2) throw new Error(`${size} half of what is free in ${dirname(dirname(directory))}`);
  const copy = `${directory}/${basename(tree.path)}`;
  const changed = since(Date.now());
  // A write to a mapped page changes the time of its file only if the page was clean.
  await run({ command: ["sync", "--file-system", tree.path] }, signal);
  const options = copyOptions(tree);
  const command = ["rsync", ...options, "--recursive", ".", copy] as const;
  await runWhileAdvancing({ command, directory: tree.path }, signal, "writes").catch((error: ProgramFailure) => {
    if (error.code !== VANISHED) throw error;
  });
  /** @param isAlone no other disk must be of the same instant */
  const finish = async (freeze: Freezer, isAlone: boolean): Promise<void> => {
    const changes = await measure(tree, changed, signal);
    if (changes.count === 0 && isAlone) return;
    if (changes.bytes > FROZEN.bytes) throw new Error(`${roundedSize(changes.bytes)} of its files are being written`);
    const search = [...findArguments(tree), ...changed, "!", "-type", "d"];
    const catchUp = script(CATCH_UP, tree.path, copy, String(search.length), ...search, ...options);
    const limited = ["timeout", "-s", "KILL", String(FROZEN.seconds), ...catchUp];
    const { code, errors, isLate } = await freeze(disk.id, { mountPoint: tree.path, number: disk.number }, limited);
    if (code === 0 && !isLate) return;
    throw new Error(code === 137 || isLate ? `that takes more than ${FROZEN.seconds} s` : errors.trim().split("\n")[0]);
  };
  return { path: copy, finish };
}
