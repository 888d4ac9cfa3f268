import { DatabaseSync } from "node:sqlite";

/** A thread that is being terminated may still have the file open. */
const LOCK_WAIT_MS = 2_000;

/**
 * Opens a file of the history for this connection alone. SQLite then keeps the index of the write-ahead log on the heap
 * instead of in a mapped file. A page fault on a disk that hangs holds a lock of the address space, which soon blocks
 * every thread of the service.
 *
 * @throws the error of SQLite
 */
export function openExclusive(path: string): DatabaseSync {
  const database = new DatabaseSync(path, { timeout: LOCK_WAIT_MS });
  database.exec("PRAGMA locking_mode = EXCLUSIVE");
  return database;
}
