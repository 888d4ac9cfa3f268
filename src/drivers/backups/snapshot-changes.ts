import type { BackupPart, BackupReference } from "../../model/backups/contents.ts";
import type { Repository } from "./repository.ts";

/** Compares the part of a backup with that of an earlier one. */

export interface StoredAs {
  readonly part: BackupPart;
  /** The id of its snapshot. */
  readonly snapshot: string;
}

export interface PartPair {
  readonly repository: Repository;
  readonly previous: StoredAs;
  readonly next: StoredAs;
}

/**
 * @param present the ids of the snapshots in the target
 * @returns the same part in the previous backup; null = there is not exactly one, or it is gone
 */
export function previousOf({ parts, previous }: BackupReference, at: number, present: ReadonlySet<string>) {
  const { resource, kind, name } = parts[at]!;
  const same = (previous?.parts ?? [])
    .map((part, position): StoredAs => ({ part, snapshot: previous!.snapshots[position] ?? "" }))
    .filter(({ part }) => part.resource === resource && part.kind === kind && part.name === name);
  return same.length === 1 && present.has(same[0]!.snapshot) ? same[0]! : null;
}

/** Whether both snapshots have the same top directory, and so the same contents. It reads neither. */
export async function areIdentical({ repository, previous, next }: PartPair): Promise<boolean> {
  const snapshots = await repository.snapshots(previous.snapshot, next.snapshot);
  const [before, after] = [previous, next].map(({ snapshot }) => snapshots.find(({ id }) => id === snapshot)?.tree);
  return before !== undefined && before === after;
}

/**
 * Reports the paths that were added ("+") or removed ("-"), or have another type ("T") or other contents ("M"), each
 * directory before its entries. restic compares contents by their checksums. Its `--metadata` is of no use here: the
 * numbers of devices and inodes can differ in every snapshot.
 *
 * @returns whether that was all. restic only warns of a directory that it cannot read, and exits with 0
 */
export async function compareContents(
  { repository, previous, next }: PartPair,
  onChange: (path: string, modifier: string) => void,
): Promise<boolean> {
  const seen = { end: false, error: false };
  const onLine = (line: string): boolean => {
    seen.error ||= line.startsWith("error: ");
    if (!line.startsWith('{"message_type"') || !line.endsWith("}")) return false;
    const { message_type: type, path, modifier } = JSON.parse(line);
    if (type === "change") onChange(path.replace(/\/$/, ""), modifier);
    seen.end ||= type === "statistics";
    seen.error ||= type === "error";
    return type !== "exit_error";
  };
  await repository.restic(["diff", "--json", "--no-lock", previous.snapshot, next.snapshot], { onLine });
  return seen.end && !seen.error;
}
