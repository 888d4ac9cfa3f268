import { existsSync, renameSync, rmSync } from "node:fs";
import { openExclusive } from "./connection.ts";

/** Damaged files of the history are set aside, so that new ones can begin. */

const SQLITE_CORRUPT = 11;
const SQLITE_NOTADB = 26;

/** Whether SQLite reports a damaged file, rather than a full disk or a lock. */
export function isDamage(error: unknown): boolean {
  // The low byte is the primary result code.
  return [SQLITE_CORRUPT, SQLITE_NOTADB].includes(((error as { readonly errcode?: number }).errcode ?? 0) & 0xff);
}

/**
 * Checks a file that is not open, and renames it if it is damaged. Only the newest damaged file is kept.
 *
 * @throws the error of the system
 */
export function setAsideIfDamaged(path: string, aside: string): void {
  if (!existsSync(path) || isSound(path)) return;
  for (const suffix of ["-wal", "-shm"]) rmSync(`${path}${suffix}`, { force: true });
  renameSync(path, aside);
}

function isSound(path: string): boolean {
  const database = openExclusive(path);
  try {
    return Object.values(database.prepare("PRAGMA integrity_check(1)").get() ?? {})[0] === "ok";
  } catch (error) {
    if (isDamage(error)) return false;
    throw error;
  } finally {
    database.close();
  }
}
