import { spawn } from "node:child_process";
import { chmodSync, mkdtempSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A directory on a disk: /run and /tmp may be in memory, where a sync costs nothing. */
export const DISK = "/var/tmp";

/** The start of the names of a benchmark's directories in {@link DISK}. */
export const diskPrefix = (processId: number): string => `muster-bench-${processId}-`;

/**
 * Removes the labs, namespaces, processes and temporary files of this benchmark after it has exited. Call it before
 * creating any of them. A signal handler is not enough: a second Ctrl-C, which npm sends by itself, or SIGKILL stops
 * the process before the handler is done. So a shell in another session waits until its input is closed.
 */
export function cleanUpAfterExit(): void {
  // The name is short because the paths of Unix sockets below it are limited.
  const directory = mkdtempSync(join(tmpdir(), "mb-"));
  chmodSync(directory, 0o755);
  const cleanup = [process.execPath, join(import.meta.dirname, "cleanup-main.ts"), String(process.pid), directory];
  const waiter = spawn("sh", ["-c", 'read -r line; exec "$@"', "sh", ...cleanup], {
    detached: true,
    stdio: ["pipe", "ignore", "inherit"],
  });
  waiter.unref();
  (waiter.stdin as Socket).unref();
  // Child processes inherit the variable, which also identifies them.
  process.env["TMPDIR"] = directory;
}
