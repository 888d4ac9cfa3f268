import type { BackupOrder, BackupReference, Replacement } from "../model/backups/contents.ts";
import type { JobControl } from "../model/operations.ts";
import { roundedSize } from "../model/sizes.ts";
import type { Repository } from "./repository.ts";
import { extractPath, replaceFiles } from "./restore-files.ts";
import { replaceDatabase, replaceDisk, replaceFile } from "./restore-objects.ts";
import type { Restoring } from "./restoring.ts";
import { spaceAt } from "./space.ts";

/** A node's part of a restore. Errors are clauses. */

/** The role runs while its backup is staged, and must not find its disk full. */
const RESERVE_BYTES = 32 * 1024 ** 2;

async function open(
  repository: Repository,
  { id, parts }: BackupReference,
  control: JobControl,
  token: string,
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
    token,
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
    restore: (part, directory, only) => repository.restore(entry!.snapshots[part]!, directory, only, progressOf(part)),
  } satisfies Restoring;
}

/** As the order "replace". */
export async function replace(repository: Repository, order: BackupOrder<"replace">, control: JobControl) {
  const { step, backup, replacements, token } = order;
  const restoring = await open(repository, backup, control, token, step === "stage");
  const take = (one: Replacement): Promise<void> => {
    if (one.kind === "files") return replaceFiles(step, one, restoring);
    if (one.kind === "disk") return replaceDisk(step, one, restoring);
    return one.kind === "file" ? replaceFile(step, one, restoring) : replaceDatabase(step, one, restoring);
  };
  for (const one of step === "revert" ? replacements.toReversed() : replacements) await take(one);
}

/** As the order "extract". */
export async function extract(repository: Repository, order: BackupOrder<"extract">, control: JobControl) {
  return extractPath(order, await open(repository, order.backup, control, order.backup.id, true));
}
