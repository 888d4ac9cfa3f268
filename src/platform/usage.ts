import { availableParallelism, freemem, totalmem } from "node:os";
import { readKernelFile, readKernelFileOrNull } from "./kernel-file.ts";
import { readProcess, TICK_MS } from "./process-table.ts";
import { parseProcessors } from "./usage-files.ts";

/** The usage of this machine or one of its processes. */
export interface Usage {
  /** Processor time since it began, of all processors together. */
  readonly busyMs: number;
  readonly memoryMib: number;
}

const MIB = 1024 ** 2;

export function hostSize(): { readonly memoryMib: number; readonly processors: number } {
  return { memoryMib: Math.floor(totalmem() / MIB), processors: availableParallelism() };
}

/** All processors, also those that this process may not use. Not `os.cpus()`: it also asks each for its frequency. */
export function hostProcessors(): { readonly busyMs: number; readonly count: number } | null {
  const found = parseProcessors(readKernelFileOrNull("/proc/stat") ?? "");
  return found && { busyMs: found.busyTicks * TICK_MS, count: found.count };
}

/** Memory in use. Caches that the kernel can drop do not count. */
export function hostMemoryBytes(): number {
  return totalmem() - freemem();
}

export function hostUsage(): Usage {
  return { busyMs: hostProcessors()?.busyMs ?? 0, memoryMib: Math.round(hostMemoryBytes() / MIB) };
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
