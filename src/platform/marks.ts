import { readFileSync } from "node:fs";
import { hasEnded, readProcess } from "./process-table.ts";

/** Changes with each start of the machine. A container shares its kernel's boot id, but has a new first process. */
export function bootMark(): string {
  return `${readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()}.${readProcess(1)?.startTicks ?? 0}`;
}

/** Names one process for ever, also across reboots; null = it has exited. */
export function processMark(processId: number): string | null {
  const entry = readProcess(processId);
  return entry === null || hasEnded(entry) ? null : `${processId}.${entry.startTicks}.${bootMark()}`;
}

/** The id of the process with this mark; null = it has exited. */
export function markedProcess(mark: string): number | null {
  const processId = Number.parseInt(mark, 10);
  return processMark(processId) === mark ? processId : null;
}
