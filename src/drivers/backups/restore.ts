import type { BackupOrder, BackupResult } from "../../model/backups/contents.ts";
import { asidePlaceOf, placeOf } from "../../model/backups/former-data.ts";
import type { Replacement } from "../../model/backups/replacements.ts";
import type { JobControl } from "../../model/operations.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { removeIfEmpty } from "../qemu/images.ts";
import { mountsOf, withoutLinks } from "../storage/mounts.ts";
import { CHANGED_PATHS } from "./file-difference.ts";
import { openParts } from "./part-reader.ts";
import { run, script } from "./programs.ts";
import type { Repository } from "./repository.ts";
import { extractPath, replaceFiles } from "./restore-files.ts";
import { replaceDatabase, replaceDisk, replaceFile } from "./restore-objects.ts";
import type { Restoring } from "./restoring.ts";

/** A node's part of a restore. Errors are clauses. */

/** As the order "replace". @param repository null = the order has no backup */
export async function replace(repository: Repository | null, order: BackupOrder<"replace">, control: JobControl) {
  const { backup, replacements, token, staged, undoes } = order;
  const differences = await stagedDifferences(order, control.signal);
  // A difference has no way back. The other replacements follow it, so that all data are those of one backup.
  const step = order.step === "revert" && differences.size > 0 ? "resume" : order.step;
  const reader = step === "stage" && backup ? await openParts(repository!, backup, control) : null;
  const notes: string[] = [];
  const note = (text: string): void => void notes.push(text);
  const restoring: Restoring = { reader, signal: control.signal, token, staged, undoes, note };
  const objects = replacements.filter(({ kind }) => kind !== "files");
  const beside = objects.flatMap((one) => [token, staged, undoes ?? token].map((id) => asidePlaceOf(one, id)));
  // A rename would take a mount along, and a later deletion would empty it.
  if (step === "stage" || step === "commit") refuseMounts(objects.map(placeOf));
  if (step === "finish") refuseMounts(replacements.map((one) => asidePlaceOf(one, token)));
  const take = (one: Replacement): Promise<void> => {
    const isDifference = differences.has(one);
    if (one.kind === "disk") return replaceDisk(step, one, { ...restoring, isDifference });
    if (one.kind === "file") return replaceFile(step, one, restoring);
    if (one.kind === "database") return replaceDatabase(step, one, restoring);
    const inside = beside.flatMap((path) =>
      isAtOrBelow(path, one.directory) ? path.slice(one.directory.length + 1) : [],
    );
    return replaceFiles(step, { ...one, kept: [...one.kept, ...inside] }, { ...restoring, isDifference });
  };
  for (const one of step === "revert" ? replacements.toReversed() : replacements) await take(one);
  if (order.emptied !== undefined) await removeIfEmpty(order.emptied);
  notes.push(...(reader?.notes ?? []));
  return notes.length === 0 ? null : notes;
}

/** The mark is the list of a tree's changes, or a directory in the place of a staged image. */
const HAS_MARK = `if test "$1" "$2" && [ ! -L "$2" ]; then echo found; fi`;

/** The replacements for which a step that exchanges data finds only a difference. */
async function stagedDifferences({ step, replacements, staged }: BackupOrder<"replace">, signal: AbortSignal) {
  const found = new Set<Replacement>();
  if (step !== "commit" && step !== "resume" && step !== "revert") return found;
  for (const one of replacements) {
    if (one.kind !== "files" && (one.kind !== "disk" || one.disk.kind !== "file")) continue;
    const place = asidePlaceOf(one, staged);
    const mark = one.kind === "files" ? ["-f", place + CHANGED_PATHS] : ["-d", place];
    if ((await run({ command: script(HAS_MARK, ...mark) }, signal)) !== "") found.add(one);
  }
  return found;
}

function refuseMounts(places: readonly string[]): void {
  const mounts = mountsOf("self");
  const real = places.map((place) => withoutLinks(place, mounts));
  const mount = mounts.find(({ path }) => real.some((place) => isAtOrBelow(path, place)));
  if (mount !== undefined) throw new Error(`${mount.path} is a mount point. Unmount it first`);
}

/** As the order "extract". */
export async function extract(
  repository: Repository,
  order: BackupOrder<"extract">,
  control: JobControl,
): Promise<BackupResult<"extract">> {
  const reader = await openParts(repository, order.backup, control);
  const path = await extractPath(order, reader);
  return path !== null && order.backup.skipsDamage === true ? { path, notes: reader.notes } : path;
}
