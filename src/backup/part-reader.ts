import type { BackupPart, BackupReference } from "../model/backups/contents.ts";
import type { JobControl } from "../model/operations.ts";
import { roundedSize } from "../model/sizes.ts";
import type { Program } from "./programs.ts";
import type { Repository } from "./repository.ts";
import { spaceAt } from "./space.ts";

/** Reads the parts of a backup for a restore. A part is given by its position. Errors are clauses. */
export interface PartReader {
  readonly parts: readonly BackupPart[];
  /** Sentences about what was not restored. */
  readonly notes: readonly string[];
  readonly signal: AbortSignal;
  /** @throws Error unless the parts fit into the file system of the directory, with some space left for its users */
  requireSpace(directory: string, shownAs: string, parts: readonly number[]): Promise<void>;
  dump(part: number, consumer: Program): Promise<void>;
  /** @param only a path in the part; null = everything */
  restore(part: number, directory: string, only: string | null): Promise<void>;
}

/** The role runs while its backup is staged, and must not find its disk full. */
const RESERVE_BYTES = 32 * 1024 ** 2;

export async function openParts(
  repository: Repository,
  { id, parts }: BackupReference,
  control: JobControl,
  isRead: boolean,
) {
  const entry = isRead ? (await repository.catalogue()).find((one) => one.id === id && one.backup !== null) : null;
  if (entry === undefined) throw new Error(`backup ${id} is no longer in its target`);
  const totalBytes = parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, 1);
  const written = new Map<number, number>();
  const progressOf = (part: number) => (bytes: number) => {
    written.set(part, Math.min(bytes, parts[part]!.sizeBytes));
    control.progress([...written.values()].reduce((sum, one) => sum + one, 0) / totalBytes);
  };
  return {
    parts,
    notes: [],
    signal: control.signal,
    async requireSpace(directory, shownAs, positions) {
      const needed = positions.map((at) => parts[at]!);
      const fillsHoles = needed[0]!.kind === "files" && !(await repository.restoresHoles());
      const sizes = needed.map(({ sizeBytes, usedBytes = sizeBytes }) =>
        Math.min(sizeBytes, fillsHoles ? sizeBytes : usedBytes),
      );
      const neededBytes = sizes.reduce((sum, one) => sum + one, 0);
      const { freeBytes = Infinity } = (await spaceAt(directory, control.signal)) ?? {};
      if (neededBytes + Math.min(neededBytes, RESERVE_BYTES) <= freeBytes) return;
      throw new Error(
        `${shownAs} needs ${roundedSize(neededBytes)} beside the present data, and only ${roundedSize(freeBytes)} ` +
          "are free. Grow its disk or volume, or delete what you no longer need",
      );
    },
    dump: (part, consumer) => repository.dump(entry!.snapshots[part]!, parts[part]!.name, consumer, progressOf(part)),
    restore: (part, directory, only) =>
      repository.restore(entry!.snapshots[part]!, directory, only, [], { onWritten: progressOf(part) }),
  } satisfies PartReader;
}
