import { kinshipOf } from "./standby.ts";
import type { Fork } from "./standby.ts";

/** Why a standby cannot continue its log, from the files of both servers. Positions are bytes. */

export interface OwnLog {
  /** The points that its data have passed, or must reach. The first is the one from which it needs the log. */
  readonly points: readonly Fork[];
  /** The names in its `pg_wal`. */
  readonly files: readonly string[];
  /** Whether it has yet to replay those. Otherwise it has reached their end, or cannot read them. */
  readonly canReplay: boolean;
  readonly segmentBytes: number;
}

export interface PrimaryLog {
  readonly timeline: number;
  readonly flushed: number;
  readonly history: readonly Fork[];
  readonly files: readonly string[];
}

/** @param text as the server writes it: 0/16B3748 */
export function parsePosition(text: string): number {
  const [high = "", low = ""] = text.split("/");
  return Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
}

export function formatPosition(bytes: number): string {
  return `${Math.floor(bytes / 2 ** 32).toString(16)}/${(bytes % 2 ** 32).toString(16)}`.toUpperCase();
}

/** The number of the segment with this name, on any timeline; null = it is another kind of file. */
export function segmentOf(name: string, segmentBytes: number): number | null {
  if (!/^[\dA-F]{24}$/.test(name)) return null;
  return Number.parseInt(name.slice(8, 16), 16) * (2 ** 32 / segmentBytes) + Number.parseInt(name.slice(16), 16);
}

/** The name of the history of a timeline, in `pg_wal`. */
export function historyName(timeline: number): string {
  return `${timeline.toString(16).toUpperCase().padStart(8, "0")}.history`;
}

/**
 * Where the primary's history leaves the newest timeline of which a standby has segments, and the standby's file with
 * that position. null = the history does not leave it, or the standby lacks that file.
 */
export function lastForkOf(
  { files, segmentBytes }: Pick<OwnLog, "files" | "segmentBytes">,
  history: readonly Fork[],
): (Fork & { readonly file: string }) | null {
  const timelineOf = (name: string): number => Number.parseInt(name.slice(0, 8), 16);
  const segments = files.filter((name) => segmentOf(name, segmentBytes) !== null);
  const newest = segments.reduce((highest, name) => Math.max(highest, timelineOf(name)), 0);
  const fork = history.find(({ timeline }) => timeline === newest);
  if (fork === undefined) return null;
  const file = segments.find(
    (name) => timelineOf(name) === newest && segmentOf(name, segmentBytes) === Math.floor(fork.position / segmentBytes),
  );
  return file === undefined ? null : { ...fork, file };
}

/** null = the primary has all that the standby needs, so the cause is another, such as the network. */
export function obstacleOf(own: OwnLog, primary: PrimaryLog): "diverged" | "gap" | null {
  const { points, segmentBytes } = own;
  if (points.some((point) => kinshipOf(point, primary.timeline, primary.history) === "diverged")) return "diverged";
  const start = points[0]!;
  // A receiver fetches the history of every later timeline, also of those that were skipped.
  for (let timeline = Math.max(2, start.timeline); timeline <= primary.timeline; timeline++)
    if (![own, primary].some(({ files }) => files.includes(historyName(timeline)))) return "gap";
  const files = [...primary.files, ...(own.canReplay ? own.files : [])];
  const present = new Set(files.map((name) => segmentOf(name, segmentBytes)));
  for (let segment = Math.floor(start.position / segmentBytes); segment * segmentBytes < primary.flushed; segment++)
    if (!present.has(segment)) return "gap";
  return null;
}

/** The lines of a history file. */
export function readHistory(text: string): Fork[] {
  const lines = [...text.matchAll(/^(\d+)\s+([\dA-F]+\/[\dA-F]+)/gm)];
  return lines.map(([, timeline, position]) => ({ timeline: Number(timeline), position: parsePosition(position!) }));
}
