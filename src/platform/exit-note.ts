import { writeFileSync } from "node:fs";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

const PATH_KEY = "muster.exitNote";

/** Sets the file of {@link noteExit}, also for threads that start later. It must be on a file system in memory. */
export function setExitNotePath(path: string): void {
  setEnvironmentData(PATH_KEY, path);
}

/**
 * Records why this process is about to exit, from any thread. The first reason is kept. Touches no disk, so it cannot
 * delay the exit, and never throws.
 */
export function noteExit(reason: string): void {
  const path = getEnvironmentData(PATH_KEY);
  try {
    if (typeof path === "string") writeFileSync(path, reason, { flag: "wx", mode: 0o600 });
  } catch {
    // The supervisor still records the exit code.
  }
}
