import { constants, openSync, readSync } from "node:fs";
import { compareSnapshots } from "./qcow2-changes.ts";
import type { ChangesRequest } from "./qcow2-changes.ts";

/** Prints the `DiskChanges` of an image as JSON. It is a process of its own, because the storage can hang. */

export interface ChangesOrder extends ChangesRequest {
  readonly path: string;
  /** Bypasses the cache of this node, which does not know what a guest has written on another one. */
  readonly isDirect: boolean;
}

/** O_DIRECT needs whole blocks, at an aligned address. */
const BLOCK_BYTES = 4_096;
/** The largest table, with a block at each end. */
const READ_BYTES_MAX = 32 * 1024 ** 2 + 2 * BLOCK_BYTES;

const { path, isDirect, ...request } = JSON.parse(process.argv[2]!) as ChangesOrder;
try {
  const descriptor = openSync(path, constants.O_RDONLY | (isDirect ? constants.O_DIRECT : 0));
  // A buffer that can be resized begins at a page.
  const blocks = new Uint8Array(new ArrayBuffer(READ_BYTES_MAX, { maxByteLength: READ_BYTES_MAX }));
  const read = (offset: number, length: number): Buffer => {
    const skipped = offset % BLOCK_BYTES;
    const wanted = BLOCK_BYTES * Math.ceil((skipped + length) / BLOCK_BYTES);
    if (length > 0 && readSync(descriptor, blocks, 0, wanted, offset - skipped) < skipped + length)
      throw new Error("a table of the image is cut off");
    return Buffer.from(blocks.subarray(skipped, skipped + length));
  };
  console.log(JSON.stringify(compareSnapshots(read, request)));
} catch (error) {
  console.error((error as Error).message);
  process.exitCode = 1;
}
