import type { BackupPart, BackupReference } from "../../model/backups/contents.ts";
import { JobFailure } from "../../model/job-failure.ts";
import type { JobControl } from "../../model/operations.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { applyIncrements } from "./chain-restore.ts";
import type { FormatNode } from "./increments.ts";
import { storedBytesOf, totalsOf, whyNotWhole } from "./part-size.ts";
import { pathInPart, shownPath } from "./path-lists.ts";
import type { Program } from "./programs.ts";
import type { Repository } from "./repository.ts";
import { spaceAt } from "./space.ts";
import { TreeReader } from "./tree-reader.ts";

/** Reads the parts of a backup for a restore. A part is given by its position. Errors are clauses. */
export interface PartReader {
  readonly parts: readonly BackupPart[];
  /** Sentences about what was not restored. */
  readonly notes: readonly string[];
  readonly signal: AbortSignal;
  /** @throws Error unless the parts fit into the file system of the directory, with some space left for its users */
  requireSpace(directory: string, shownAs: string, parts: readonly number[]): Promise<void>;
  /** @param image for a disk, which may have increments: QEMU's block node of what the consumer has written */
  dump(part: number, consumer: Program, image?: FormatNode): Promise<void>;
  /** @param only a path in the part, for which it checks the space itself; null = everything */
  restore(part: number, directory: string, only: string | null): Promise<void>;
}

/** The role runs while its backup is staged, and must not find its disk full. */
const RESERVE_BYTES = 32 * 1024 ** 2;

async function requireFree(directory: string, shownAs: string, neededBytes: number, signal: AbortSignal) {
  const { freeBytes = Infinity } = (await spaceAt(directory, signal)) ?? {};
  if (neededBytes + Math.min(neededBytes, RESERVE_BYTES) <= freeBytes) return;
  throw new JobFailure(
    "noSpace",
    `${shownAs} needs ${roundedSize(neededBytes)} beside the present data, and only ${roundedSize(freeBytes)} ` +
      "are free. Grow its disk or volume, or delete what you no longer need",
  );
}

async function snapshotsOf(repository: Repository, { id, snapshots }: BackupReference): Promise<readonly string[]> {
  const present = new Set(await repository.idsOf("snapshots"));
  if (snapshots.every((one) => present.has(one))) return snapshots;
  throw new Error(`backup ${id} is no longer in its target`);
}

/** Each part is compared with the manifest before it is read. Damage fails with "backup ID is damaged: …". */
export async function openParts(
  repository: Repository,
  reference: BackupReference,
  control: JobControl,
): Promise<PartReader> {
  const { id, parts, skipsDamage = false } = reference;
  const { signal } = control;
  const snapshots = await snapshotsOf(repository, reference);
  const totalBytes = parts.reduce((sum, one) => sum + storedBytesOf(one), 1);
  const written = new Map<number, number>();
  const progressOf = (part: number) => (bytes: number) => {
    written.set(part, Math.min(bytes, storedBytesOf(parts[part]!)));
    control.progress([...written.values()].reduce((sum, one) => sum + one, 0) / totalBytes);
  };
  const damaged = (problem: string): Error => new JobFailure("damaged", `backup ${id} is damaged: ${problem}`);
  const spaceOf = async ({ kind, sizeBytes, usedBytes = sizeBytes }: BackupPart): Promise<number> =>
    kind === "files" && !(await repository.restoresHoles()) ? sizeBytes : Math.min(sizeBytes, usedBytes);
  const notes: string[] = [];
  return {
    parts,
    notes,
    signal,
    async requireSpace(directory, shownAs, positions) {
      const sizes = await Promise.all(positions.map((at) => spaceOf(parts[at]!)));
      const neededBytes = sizes.reduce((sum, one) => sum + one, 0);
      await requireFree(directory, shownAs, neededBytes, signal);
    },
    async dump(at, consumer, image) {
      const part = parts[at]!;
      const snapshot = snapshots[at]!;
      try {
        const problem = whyNotWhole(part, await totalsOf(repository, snapshot));
        if (problem !== null) throw damaged(problem);
        if (part.increments !== undefined && image === undefined) throw new Error(`${part.name} has increments`);
        await repository.dump(snapshot, part.name, consumer, progressOf(at));
        await applyIncrements({ repository, snapshot, part, image: image!, damaged, onWritten: progressOf(at) });
      } catch (error) {
        throw (await repository.isDamage(error)) ? damaged(`the target has lost data of ${part.name}`) : error;
      }
    },
    async restore(at, directory, only) {
      const part = parts[at]!;
      const snapshot = snapshots[at]!;
      const onWritten = progressOf(at);
      const onSize = async (sizeBytes: number): Promise<void> => {
        if (only === null) return;
        await requireFree(directory, shownPath(pathInPart(only)), await spaceOf({ ...part, sizeBytes }), signal);
      };
      const request = { repository, snapshot, part, directory, only, skipsDamage, onSize, onWritten, damaged };
      notes.push(...(await new TreeReader(request).read()));
    },
  };
}
