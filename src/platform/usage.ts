import { availableParallelism, cpus, freemem, totalmem } from "node:os";
import { readKernelFile } from "./kernel-file.ts";
import { readProcess } from "./process-table.ts";

/** What this machine or one of its processes uses. */
export interface Usage {
  /** Processor time since it began, of all processors together. */
  readonly busyMs: number;
  readonly memoryMib: number;
}

const MIB = 1024 ** 2;

export function machineSize(): { readonly memoryMib: number; readonly processors: number } {
  return { memoryMib: Math.floor(totalmem() / MIB), processors: availableParallelism() };
}

/** Caches that the kernel can drop do not count. */
export function machineUsage(): Usage {
  const busyMs = cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
  return { busyMs, memoryMib: Math.round((totalmem() - freemem()) / MIB) };
}

/** @returns null if there is no such process */
export function processUsage(processId: number): Usage | null {
  const entry = readProcess(processId);
  try {
    const kib = /^VmRSS:\s*(\d+)/m.exec(readKernelFile(`/proc/${processId}/status`))?.[1] ?? 0;
    return entry && { busyMs: entry.computedMs, memoryMib: Math.round(Number(kib) / 1024) };
  } catch {
    return null;
  }
}
