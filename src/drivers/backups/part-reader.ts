import type { Increment } from "../../model/backups/chains.ts";
import type { BackupPart, BackupReference } from "../../model/backups/contents.ts";
import { JobFailure } from "../../model/job-failure.ts";
import type { JobControl } from "../../model/operations.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { applyIncrements, findNewIncrements, readIncrements } from "./chain-restore.ts";
import type { FormatNode } from "./increments.ts";
import { storedBytesOf, totalsOf, whyNotWhole } from "./part-size.ts";
import { pathInPart, shownPath } from "./path-lists.ts";
import type { Program } from "./programs.ts";
import type { Repository } from "./repository.ts";
import { previousOf } from "./snapshot-changes.ts";
import type { PartPair, StoredAs } from "./snapshot-changes.ts";
import { spaceAt } from "./space.ts";
import { findTreeChanges } from "./tree-changes.ts";
import type { TreeChanges } from "./tree-changes.ts";
import { TreeReader } from "./tree-reader.ts";
import type { TreeRequest } from "./tree-reader.ts";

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
  /** Since the previous backup, for staging in the directory. @returns null = everything must be restored */
  changesOfTree(part: number, directory: string): Promise<TreeChanges | null>;
  /** Checks the space itself. */
  restoreChanges(part: number, directory: string, changes: TreeChanges, shownAs: string): Promise<void>;
  /** Since the previous backup. @returns null = everything must be restored */
  newIncrements(part: number): Promise<readonly Increment[] | null>;
  /** @param place whose space it checks @param keep copies an increment there from the node */
  fetchIncrements(
    part: number,
    increments: readonly Increment[],
    place: { readonly directory: string; readonly shownAs: string },
    keep: (path: string) => Promise<void>,
  ): Promise<void>;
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

/** Each part is compared with the manifest before it is read. Damage fails with "backup ID is damaged: …". */
export async function openParts(
  repository: Repository,
  reference: BackupReference,
  control: JobControl,
): Promise<PartReader> {
  const present = new Set(await repository.idsOf("snapshots"));
  if (!reference.snapshots.every((one) => present.has(one)))
    throw new Error(`backup ${reference.id} is no longer in its target`);
  const { parts, snapshots, skipsDamage = false } = reference;
  const { signal } = control;
  const totalBytes = parts.reduce((sum, one) => sum + storedBytesOf(one), 1);
  const written = new Map<number, number>();
  const damaged = (problem: string): Error =>
    new JobFailure("damaged", `backup ${reference.id} is damaged: ${problem}`);
  const sourceOf = (at: number): PartSource => {
    const onWritten = (bytes: number): void => {
      written.set(at, Math.min(bytes, storedBytesOf(parts[at]!)));
      control.progress([...written.values()].reduce((sum, one) => sum + one, 0) / totalBytes);
    };
    const previous = skipsDamage ? null : previousOf(reference, at, present);
    return { repository, part: parts[at]!, snapshot: snapshots[at]!, previous, damaged, onWritten };
  };
  const spaceOf = async ({ kind, sizeBytes, usedBytes = sizeBytes }: BackupPart): Promise<number> =>
    kind === "files" && !(await repository.restoresHoles()) ? sizeBytes : Math.min(sizeBytes, usedBytes);
  const notes: string[] = [];
  /** @param shownAs null = the caller has checked the space */
  const readTree = async (
    at: number,
    place: Pick<TreeRequest, "directory" | "only" | "changes">,
    shownAs: string | null,
  ) => {
    const onSize = async (sizeBytes: number): Promise<void> => {
      if (shownAs === null) return;
      await requireFree(place.directory, shownAs, await spaceOf({ ...parts[at]!, sizeBytes }), signal);
    };
    notes.push(...(await new TreeReader({ ...sourceOf(at), ...place, skipsDamage, onSize }).read()));
  };
  return {
    parts,
    notes,
    signal,
    async requireSpace(directory, shownAs, positions) {
      const sizes = await Promise.all(positions.map((at) => spaceOf(parts[at]!)));
      const neededBytes = sizes.reduce((sum, one) => sum + one, 0);
      await requireFree(directory, shownAs, neededBytes, signal);
    },
    dump: (at, consumer, image) => dumpPart(sourceOf(at), consumer, image),
    restore: (at, directory, only) => readTree(at, { directory, only }, only && shownPath(pathInPart(only))),
    changesOfTree: (at, directory) => compared(sourceOf(at), (pair) => findTreeChanges(pair, directory)),
    async restoreChanges(at, directory, changes, shownAs) {
      if (changes.whole.length + changes.alone.length > 0)
        await readTree(at, { directory, only: null, changes }, shownAs);
    },
    newIncrements: (at) => compared(sourceOf(at), findNewIncrements),
    async fetchIncrements(at, increments, { directory, shownAs }, keep) {
      const source = sourceOf(at);
      // The image may grow by as much.
      await requireFree(directory, shownAs, 2 * storedBytesOf({ sizeBytes: 0, increments }), signal);
      await namingDamage(source, () => readIncrements(source, increments, keep));
    },
  };
}

interface PartSource extends StoredAs {
  readonly repository: Repository;
  /** null = no difference can be restored. */
  readonly previous: StoredAs | null;
  readonly damaged: (problem: string) => Error;
  readonly onWritten: (bytes: number) => void;
}

function dumpPart(source: PartSource, consumer: Program, image: FormatNode | undefined): Promise<void> {
  const { repository, snapshot, part, damaged, onWritten } = source;
  return namingDamage(source, async () => {
    const problem = whyNotWhole(part, await totalsOf(repository, snapshot));
    if (problem !== null) throw damaged(problem);
    if (part.increments !== undefined && image === undefined) throw new Error(`${part.name} has increments`);
    await repository.dump(snapshot, part.name, consumer, onWritten);
    await applyIncrements({ ...source, image: image! });
  });
}

async function namingDamage({ repository, part, damaged }: PartSource, read: () => Promise<void>): Promise<void> {
  try {
    await read();
  } catch (error) {
    throw (await repository.isDamage(error)) ? damaged(`the target has lost data of ${part.name}`) : error;
  }
}

/** The damage may be in the previous backup only. If it is in the new one, the full restore reports it. */
async function compared<Changes>(next: PartSource, find: (pair: PartPair) => Promise<Changes | null>) {
  const { repository, previous } = next;
  if (previous === null) return null;
  return find({ repository, previous, next }).catch(async (error: unknown) => {
    if (await repository.isDamage(error)) return null;
    throw error;
  });
}
