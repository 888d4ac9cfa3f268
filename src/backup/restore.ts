import type { BackupOrder, Replacement } from "../model/backups/contents.ts";
import type { JobControl } from "../model/operations.ts";
import { openParts } from "./part-reader.ts";
import type { Repository } from "./repository.ts";
import { extractPath, replaceFiles } from "./restore-files.ts";
import { replaceDatabase, replaceDisk, replaceFile } from "./restore-objects.ts";

/** A node's part of a restore. Errors are clauses. */

/** As the order "replace". */
export async function replace(repository: Repository, order: BackupOrder<"replace">, control: JobControl) {
  const { step, backup, replacements, token } = order;
  const restoring = { ...(await openParts(repository, backup, control, step === "stage")), token };
  const take = (one: Replacement): Promise<void> => {
    if (one.kind === "files") return replaceFiles(step, one, restoring);
    if (one.kind === "disk") return replaceDisk(step, one, restoring);
    return one.kind === "file" ? replaceFile(step, one, restoring) : replaceDatabase(step, one, restoring);
  };
  for (const one of step === "revert" ? replacements.toReversed() : replacements) await take(one);
}

/** As the order "extract". */
export async function extract(repository: Repository, order: BackupOrder<"extract">, control: JobControl) {
  return extractPath(order, { ...(await openParts(repository, order.backup, control, true)), token: order.backup.id });
}
