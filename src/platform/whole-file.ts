import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

/**
 * Replaces a file. Even if the power fails, it has its old or its new content. By default only root may read it.
 *
 * @throws the error of the system
 */
export function writeWhole(path: string, content: string | Uint8Array, mode = 0o600): void {
  const next = `${path}.next`;
  // A file left by a power failure may have other permissions.
  rmSync(next, { force: true });
  try {
    writeFileSync(next, content, { mode, flag: "wx", flush: true });
    renameSync(next, path);
  } catch (error) {
    rmSync(next, { force: true });
    throw error;
  }
  const directory = openSync(dirname(path), "r");
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
