import { createHash } from "node:crypto";
import { closeSync, fstatSync, mkdirSync, openSync, readSync } from "node:fs";
import { join } from "node:path";

/** How far the check of a file system is. e2fsck writes that to a file, which the service reads. */

const DIRECTORY = "/run/muster-checks";
const TAIL_BYTES = 256;
/** Where each of its five passes finishes, as a share of the whole. The first reads all inodes and takes longest. */
const PASSES = [0, 0.7, 0.9, 0.92, 0.95, 1];

function fileOf(diskId: string): string {
  return join(DIRECTORY, createHash("sha256").update(diskId).digest("hex").slice(0, 16));
}

/** The file for `e2fsck -C`. The caller removes it when the check is over. */
export function prepareProgressFile(diskId: string): string {
  mkdirSync(DIRECTORY, { recursive: true, mode: 0o700 });
  return fileOf(diskId);
}

/** @param text lines of "PASS DONE TOTAL DEVICE". @returns from 0 to 1; null = it has no whole line */
export function fractionChecked(text: string): number | null {
  const [, pass, done, total] = ([...text.matchAll(/^([1-5]) (\d+) (\d+) .*\n/gm)].at(-1) ?? []).map(Number);
  if (pass === undefined) return null;
  return PASSES[pass - 1]! + (PASSES[pass]! - PASSES[pass - 1]!) * Math.min(1, done! / Math.max(1, total!));
}

/** @returns null = no full check is running. One that only replays the journal writes nothing */
export function checkProgressOf(diskId: string): number | null {
  let file: number;
  try {
    file = openSync(fileOf(diskId), "r");
  } catch {
    return null;
  }
  try {
    const tail = Buffer.alloc(TAIL_BYTES);
    const length = readSync(file, tail, 0, TAIL_BYTES, Math.max(0, fstatSync(file).size - TAIL_BYTES));
    return fractionChecked(tail.toString("utf8", 0, length));
  } finally {
    closeSync(file);
  }
}
