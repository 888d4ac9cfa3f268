import { invalid } from "../../model/errors.ts";
import { isOutside, recordOfCopy } from "../../model/storage/disk-ledger.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import { utcText } from "../../model/text/utc.ts";
import { contentOfCopy, hasFault, isPartlyCopied } from "../state/copy-states.ts";
import { followingCopy } from "../state/disk-copies.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";

/** Describes the loss when an administrator gives up a copy of a replicated disk, and decides when that is refused. */

/** Why the copy must never be used, as a clause; null = it can be. */
export function whyUnusable({ ledger }: ReplicatedDisk, copy: string): string | null {
  const { isNew, percent = 0, completeUntilWallMs } = recordOfCopy(ledger, copy);
  if (!isPartlyCopied(ledger, copy) || (isNew !== true && completeUntilWallMs !== undefined)) return null;
  const past = isNew === true ? "has never been complete" : "is not known to have ever been complete";
  return `the copy on ${nodeOfCopy(copy)} ${past} (${percent} % copied), so it has no usable file system`;
}

/** Whether the other copy can take its place. One whose device has not returned after a boot is still on the list. */
export function isDispensable({ ledger, copies }: ReplicatedDisk, copy: string): boolean {
  const other = copies.find((one) => one !== copy)!;
  const { fault, start } = recordOfCopy(ledger, other);
  // Even a copy that is not listed as complete may have become so just before the other device failed.
  if (start?.awaits === "device" && ledger.chosen !== other) return false;
  const isAttached = fault !== "failed" && start?.awaits !== "device";
  return ledger.complete.includes(other) && (isAttached || !ledger.complete.includes(copy));
}

/** @returns what the choice of the copy loses, in whole sentences @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkChoice(disk: ReplicatedDisk, copy: string, force: boolean): string {
  const { ledger, copies } = disk;
  const node = nodeOfCopy(copy);
  const other = nodeOfCopy(copies.find((one) => one !== copy)!);
  if (isOutside(disk, copy)) return checkOutsideChoice(disk, copy, other, force);
  const unusable = whyUnusable(disk, copy);
  if (unusable !== null)
    throw invalid("node", `${unusable}. Bring back the copy on ${other}, or create a new disk and restore a backup`);
  const { percent, completeUntilWallMs } = recordOfCopy(ledger, copy);
  const { state } = contentOfCopy(ledger, copy);
  const overwritten = `the copy on ${other} is overwritten when it connects`;
  const writes =
    completeUntilWallMs === undefined ? "Its newer writes" : `Writes after ${utcText(completeUntilWallMs)}`;
  if (state === "Complete" || state === "Unknown") return `Writes that ${node} lacks are lost: ${overwritten}.`;
  const loss =
    state === "Outdated"
      ? `The copy on ${node} is intact, but older than that on ${other}. ${writes} are lost: ${overwritten}.`
      : `The synchronization of the copy on ${node} was interrupted at ${percent} %. It is a mix of old and new ` +
        `blocks, so any file may be damaged, and ${overwritten}.`;
  if (!force) throw invalid("node", `${loss} To accept that, add --force`);
  return loss;
}

/** Nothing then keeps the old cluster from promoting the other copy too. */
function checkOutsideChoice(disk: ReplicatedDisk, copy: string, other: string, force: boolean): string {
  if (followingCopy(disk) !== copy)
    throw invalid("node", `the copy on ${nodeOfCopy(copy)} belongs to a plain DRBD resource`);
  const loss =
    `The old cluster has not handed the disk over. ${other} must be off, or both machines can write. ` +
    `Writes that ${nodeOfCopy(copy)} lacks are lost: the copy on ${other} is overwritten when that machine joins.`;
  if (!force) throw invalid("node", `${loss} To accept that, add --force`);
  return loss;
}

/**
 * @param old the copy that is given up
 * @param isInPlace its device is erased. Otherwise it keeps its data
 * @throws MusterError MUSTER_INVALID_ARGUMENT unless the other copy has all that this one has
 */
export function checkReplacement(disk: ReplicatedDisk, old: string, isInPlace: boolean, force: boolean): void {
  const { resource, ledger, copies } = disk;
  const kept = copies.find((one) => one !== old)!;
  const needed = (why: string) =>
    invalid("node", `the other copy, on ${nodeOfCopy(kept)}, ${why}, so this one is needed`);
  if (isOutside(disk, old) && isInPlace) throw invalid("copy", "it is not adopted yet. See: muster status");
  if (!ledger.complete.includes(kept)) throw needed("is not known to be complete");
  if (isPartlyCopied(ledger, kept)) throw needed("is partly copied");
  if (recordOfCopy(ledger, kept).fault === "failed") throw needed("is not attached, because its device has failed");
  if (!isDispensable(disk, old)) throw needed("is not attached yet");
  if (!isInPlace || whyUnusable(disk, old) !== null) return;
  const risk =
    `DRBD refuses to connect the copies, so the one on ${nodeOfCopy(old)} may have data that the other lacks. ` +
    `To keep it instead: ${muster`disk use-copy ${resource.name} --node ${nodeOfCopy(old)} --dry-run`}`;
  // A copy is erased only while it is connected (docs/proofs/disks.md, "Replacement"), and only a split brain resolves
  // itself.
  if (hasFault(disk, "refused")) throw invalid("copy", `${risk}. To give it up, replace it with another device`);
  if (hasFault(disk, "splitBrain") && !force) throw invalid("copy", `${risk}. To erase it, add --force`);
}
