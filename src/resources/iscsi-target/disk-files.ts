import { constants } from "node:fs";
import { stat, statfs } from "node:fs/promises";
import { dirname } from "node:path";
import type { IscsiDisk } from "../../model/storage/iscsi.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { deviceNumber, sectorsWritten } from "../../platform/progress.ts";
import { runScript } from "../../platform/run.ts";
import { openFile, removeFile, syncDirectory, withPinned } from "../../platform/safe-files.ts";
import { descriptorPath } from "../../platform/safe-path.ts";

/** The files of virtual disks. They are created and enlarged, and never shrunk or deleted. */

const MIB = 1_048_576;
/** Stays free for the reservations, and for the write check of the role's disk. */
const SPARE_BYTES = 4 * MIB;
const ALLOCATE_STALL_MS = 120_000;

/** @returns null if there is no such file */
export async function sizeOfFile(path: string): Promise<number | null> {
  return withPinned({ path }, (pinned) => stat(pinned)).then(
    ({ size }) => size,
    (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? null : Promise.reject(error)),
  );
}

/** Gives the file the size of the disk. If that fails, the file is as before. */
export async function provideFile(
  path: string,
  { sizeBytes, isThin }: IscsiDisk,
  onProgress?: () => void,
): Promise<void> {
  const before = await sizeOfFile(path);
  if (before === sizeBytes) return;
  if (before !== null && before > sizeBytes)
    throw new Error(`${path} has ${writeSize(before)} already, and a virtual disk cannot shrink`);
  const { bavail, bsize } = await statfs(dirname(path));
  const freeBytes = Math.max(0, Math.floor((bavail * bsize - SPARE_BYTES) / MIB) * MIB);
  if (!isThin && sizeBytes - (before ?? 0) > freeBytes)
    throw new Error(`the role's disk has only ${writeSize(freeBytes)} free. See: muster disk grow --help`);
  await using file = await openFile(path, constants.O_WRONLY | constants.O_CREAT);
  try {
    const script = isThin ? 'truncate --size "$1" "$2"' : 'fallocate --length "$1" "$2"';
    const device = deviceNumber((await file.stat()).dev);
    const limit = {
      stallMs: ALLOCATE_STALL_MS,
      counts: "reads",
      figure: () => sectorsWritten(device),
      onProgress,
    } as const;
    await runScript(
      "its space cannot be allocated",
      script,
      [String(sizeBytes), descriptorPath(file.fd, process.pid)],
      limit,
    );
  } catch (error) {
    await (before === null ? removeFile(path) : file.truncate(before));
    throw error;
  }
  await file.sync();
  await syncDirectory(dirname(path));
}
