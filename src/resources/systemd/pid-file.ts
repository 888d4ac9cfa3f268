import { closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { uptime } from "node:os";
import type { ProcessCopy } from "../../model/unmanaged-copies.ts";
import { hasRoleToken } from "../../monitor/processes/role-processes.ts";
import { sleepMs } from "../../platform/clock.ts";
import { readKernelFile } from "../../platform/kernel-file.ts";
import { TICK_MS, hasEnded, readFileLocksLimit, readProcess } from "../../platform/process-table.ts";
import { unitOfProcess } from "../../platform/process-unit.ts";
import type { UnitView } from "./unit-view.ts";
import { isDown } from "./unit-view.ts";

/** Daemons that were started without systemd, such as by `pg_ctlcluster start` as the user postgres. */

/** File times and the uptime are coarse. */
const CLOCK_SLACK_MS = 2_000;
const POLL_MS = 100;
const READ_BYTES = 32;

/** The live process that the PIDFile= of an inactive unit names; null = there is none, or it belongs to a role. */
export function pidFileCopy(view: UnitView): ProcessCopy | null {
  const file = view.pidFile !== "" && isDown(view) ? readPidFile(view.pidFile) : null;
  const entry = file === null ? null : readProcess(file.processId);
  if (file === null || entry === null || hasEnded(entry)) return null;
  const { processId, startTicks } = entry;
  // A process that is younger than the file has only reused the number. But after the clock has stepped forward, the
  // file's own daemon seems younger too.
  const seemsYounger = Date.now() - uptime() * 1_000 + startTicks * TICK_MS > file.writtenMs + CLOCK_SLACK_MS;
  const isDaemonWithoutService = entry.parent === 1 && unitOfProcess(processId) === null;
  if (seemsYounger && !(file.user === userOf(processId) && isDaemonWithoutService)) return null;
  // The service's user can write the file, and must not make root signal the processes of other users.
  if (file.user !== 0 && file.user !== userOf(processId)) return null;
  const isMarked = hasRoleToken(processId) || (readFileLocksLimit(processId) ?? 0n) >> 32n !== 0n;
  return isMarked ? null : { processId, startTicks };
}

/** Whether that very process still runs. */
export function isCopyRunning({ processId, startTicks }: ProcessCopy): boolean {
  const entry = readProcess(processId);
  return entry?.startTicks === startTicks && !hasEnded(entry);
}

/** Sends SIGTERM, and returns when the process has exited or `signal` aborts. @throws Error if that is not permitted */
export async function stopCopy(copy: ProcessCopy, signal: AbortSignal): Promise<void> {
  if (isCopyRunning(copy)) process.kill(copy.processId, "SIGTERM");
  while (isCopyRunning(copy) && !signal.aborted) await sleepMs(POLL_MS, signal);
}

function readPidFile(path: string): { processId: number; user: number; writtenMs: number } | null {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const stats = fstatSync(descriptor);
    if (!stats.isFile()) return null;
    const bytes = Buffer.alloc(READ_BYTES);
    const processId = Number.parseInt(bytes.toString("latin1", 0, readSync(descriptor, bytes)), 10);
    return processId > 1 ? { processId, user: stats.uid, writtenMs: stats.mtimeMs } : null;
  } catch {
    return null;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function userOf(processId: number): number | null {
  try {
    return Number(/^Uid:\s+(\d+)/m.exec(readKernelFile(`/proc/${processId}/status`))?.[1]);
  } catch {
    return null;
  }
}
