import { copyFile, stat, truncate } from "node:fs/promises";

const LOG_BYTES_MAX = 8 * 1024 * 1024;
/** How often to call {@link rotateLog}. */
export const ROTATE_EVERY_MS = 60_000;

/**
 * Moves a large log to `PATH.1`. The file is copied and truncated, because its writer keeps it open for appending.
 * Lines that are written in between are lost. Never throws: the file may be missing, and a full disk is reported
 * elsewhere.
 */
export async function rotateLog(path: string): Promise<void> {
  try {
    if ((await stat(path)).size <= LOG_BYTES_MAX) return;
    // On a full disk the copy fails, and truncating is all the more useful.
    await copyFile(path, `${path}.1`).catch(() => undefined);
    await truncate(path);
  } catch {
    // See above.
  }
}
