import { join } from "node:path";
import type { Directory } from "./directory.ts";
import { entriesOf, readServerFile } from "./inspection.ts";
import { formatPosition, historyName, lastForkOf, parsePosition, readHistory, segmentOf } from "./rules/log.ts";
import type { OwnLog } from "./rules/log.ts";
import { endOfRecord, PAGE_BYTES } from "./rules/source.ts";
import { kinshipOf } from "./rules/standby.ts";
import type { Fork } from "./rules/standby.ts";

/** Reads the state of a server's recovery from its files. That works while it answers no query, or has exited. */

/** pg_waldump exits with 1 if it cannot read the record. Any other failure proves nothing. */
const READ_RECORD = `position=$1; shift
for file; do
  pg_waldump --quiet --limit=1 --start="$position" "$file" && { echo readable; exit; } || [ $? = 1 ]
done`;

/** Whether one of these files in `pg_wal` has a record at the position. */
async function hasRecord(directory: Directory, position: number, names: readonly string[]): Promise<boolean> {
  const paths = names.map((name) => join(directory.data, "pg_wal", name));
  return /^readable$/m.test(await directory.shell(READ_RECORD, [formatPosition(position), ...paths]));
}

/** The last of the records of one kind before $4, read from the first of two pages that pg_waldump accepts. */
const LAST_XLOG_RECORD = `for start in "$3" "$5"; do
  line=$(pg_waldump --rmgr=XLOG --path="$1" --timeline="$2" --start="$start" --end="$4" 2> /dev/null | tail -n 1)
  [ -z "$line" ] || { echo "$line"; exit; }
done`;

/** Whether the record before this position is the checkpoint of a shutdown, after which a primary writes none. */
export async function isShutDownAt(directory: Directory, end: number): Promise<boolean> {
  const [timeline, { segmentBytes }] = await Promise.all([directory.lastTimeline(), directory.control()]);
  const page = Math.floor((end - 1) / PAGE_BYTES) * PAGE_BYTES;
  const positions = [page, end, page - PAGE_BYTES].map(formatPosition);
  const line = await directory.shell(LAST_XLOG_RECORD, [join(directory.data, "pg_wal"), `${timeline}`, ...positions]);
  const [, bytes, position] = /\/ *(\d+), tx: .*? lsn: (\S+), .* desc: CHECKPOINT_SHUTDOWN /.exec(line) ?? [];
  return position !== undefined && endOfRecord(parsePosition(position), Number(bytes), segmentBytes) === end;
}

/** @throws Error if its control file cannot be read */
async function readRecovery(directory: Directory) {
  const control = await directory.control();
  const files = await entriesOf(join(directory.data, "pg_wal"));
  // After a copy or a rewind, this file overrides the control file until the server has started once.
  const label = await readServerFile(directory.data, "backup_label").catch(() => "");
  const labelled = (name: string): string | undefined => new RegExp(`^${name}: (\\S+)`, "m").exec(label)?.[1];
  const positionOf = (name: string, otherwise: number): number =>
    label === "" ? otherwise : parsePosition(labelled(name) ?? "");
  const timeline = Number(labelled("START TIMELINE") ?? control.checkpointTimeline);
  const redo = { timeline, position: positionOf("START WAL LOCATION", control.redo) };
  const checkpoint = positionOf("CHECKPOINT LOCATION", control.checkpoint);
  const { recoveryTimeline, consistentAt, segmentBytes } = control;
  const points = [redo];
  // A fork at the position of the checkpoint does not contain it.
  if (label === "") points.push({ timeline, position: checkpoint + 1 });
  if (recoveryTimeline > 0) points.push({ timeline: recoveryTimeline, position: consistentAt });
  const isReadable = (position: number): Promise<boolean> => {
    const names = files.filter((name) => segmentOf(name, segmentBytes) === Math.floor(position / segmentBytes));
    return hasRecord(directory, position, names);
  };
  return {
    points,
    files,
    segmentBytes,
    canReplay: (await isReadable(checkpoint)) && (await isReadable(redo.position)),
  };
}

/**
 * The control file advances only when a page is written, but a server replays every record that it has before it asks
 * for a newer timeline. So a record beyond the primary's fork is a point that its data have passed, or will pass.
 */
async function readLogOfMuteServer(directory: Directory, history: readonly Fork[]): Promise<OwnLog> {
  const own = await readRecovery(directory);
  const fork = lastForkOf(own, history);
  if (fork === null || !(await hasRecord(directory, fork.position, [fork.file]))) return own;
  return { ...own, points: [...own.points, { timeline: fork.timeline, position: fork.position + 1 }] };
}

/**
 * @param replayed the end of all that it has; null = its server answers no query
 * @param history of the primary
 */
export async function readOwnLog(
  directory: Directory,
  replayed: Fork | null,
  history: readonly Fork[],
): Promise<OwnLog> {
  if (replayed === null) return readLogOfMuteServer(directory, history);
  const { segmentBytes } = await directory.control();
  return { points: [replayed], files: await entriesOf(join(directory.data, "pg_wal")), canReplay: false, segmentBytes };
}

/** Why no server can recover these data, as a clause; null = nothing is known against them. */
export async function whyDamaged(directory: Directory): Promise<string | null> {
  const { points, files, canReplay } = await readRecovery(directory);
  if (!canReplay) return "its last checkpoint cannot be read";
  const timeline = await directory.lastTimeline();
  if (!files.includes(historyName(timeline))) return null;
  const history = readHistory(await readServerFile(join(directory.data, "pg_wal"), historyName(timeline)));
  const isForeign = points.some((one) => one.timeline < timeline && kinshipOf(one, timeline, history) === "diverged");
  return isForeign ? `its data are not in the history of its timeline ${timeline}` : null;
}
