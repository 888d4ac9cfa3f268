import { readdirSync, readlinkSync } from "node:fs";
import { readKernelFile } from "./kernel-file.ts";

/** Reading /proc. Everything is synchronous: a scan is a few milliseconds and must not interleave with itself. */

export interface ProcessEntry {
  readonly processId: number;
  readonly parent: number;
  readonly processGroup: number;
  readonly session: number;
  /** One letter: R, S, D, T (stopped), t (traced), Z (exited, not waited for), X. */
  readonly state: string;
  readonly threads: number;
  /** The time it has computed so far, in steps of 10 ms. */
  readonly computedMs: number;
  /** The same of the children that it has waited for. */
  readonly childrenMs: number;
  /** Clock ticks after boot; with the process id it names one process for ever. */
  readonly startTicks: number;
  /** false = it is still a copy of its parent, and has not started a program of its own. */
  readonly hasExecuted: boolean;
}

/** PF_FORKNOEXEC of linux/sched.h. */
const FORKED_ONLY = 0x40;
const KERNEL_THREADS_PARENT = 2;
/** The kernel reports 100 ticks per second to programs, on every machine. */
export const TICK_MS = 10;

/**
 * @param threadId gives the state and the time of this thread alone
 * @returns null when there is no such process
 */
export function readProcess(processId: number, threadId?: number): ProcessEntry | null {
  let text: string;
  try {
    text = readKernelFile(`/proc/${processId}${threadId === undefined ? "" : `/task/${threadId}`}/stat`);
  } catch {
    return null;
  }
  // The program's name is in parentheses and may hold anything; the fields after the last one are safe.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return {
    processId,
    state: fields[0] ?? "X",
    parent: Number(fields[1]),
    processGroup: Number(fields[2]),
    session: Number(fields[3]),
    threads: Number(fields[17]),
    computedMs: (Number(fields[11]) + Number(fields[12])) * TICK_MS,
    childrenMs: (Number(fields[13]) + Number(fields[14])) * TICK_MS,
    startTicks: Number(fields[19]),
    hasExecuted: (Number(fields[6]) & FORKED_ONLY) === 0,
  };
}

/** All processes but the kernel's. @param except ids that are not read */
export function readProcesses(except?: ReadonlySet<number>): ProcessEntry[] {
  const entries: ProcessEntry[] = [];
  for (const name of readdirSync("/proc")) {
    const processId = Number(name);
    if (!Number.isInteger(processId) || except?.has(processId)) continue;
    const entry = readProcess(processId);
    if (entry !== null && entry.parent !== KERNEL_THREADS_PARENT && entry.processId !== KERNEL_THREADS_PARENT)
      entries.push(entry);
  }
  return entries;
}

/** Up to this many, trying each id is cheaper than reading all processes. */
const TRIED_IDS_MAX = 128;

/** The process, and at least all that were started after it. The kernel gives out ids in ascending order. */
export function readProcessesSince(first: number): ProcessEntry[] {
  const count = Number(readKernelFile("/proc/loadavg").split(" ")[4]) - first + 1;
  if (!(count > 0 && count <= TRIED_IDS_MAX)) return readProcesses();
  return Array.from({ length: count }, (_, index) => readProcess(first + index) ?? []).flat();
}

/** The processes by the ids of their parent, their session and their group. */
export function byRelation(processes: readonly ProcessEntry[]): ReadonlyMap<number, readonly ProcessEntry[]> {
  const related = new Map<number, ProcessEntry[]>();
  for (const entry of processes)
    for (const id of new Set([entry.parent, entry.session, entry.processGroup]))
      related.getOrInsert(id, []).push(entry);
  return related;
}

/** The given processes, their descendants, and the members of sessions and groups that those have made. */
export function withRelatives(
  related: ReturnType<typeof byRelation>,
  given: Iterable<ProcessEntry>,
  except: ReadonlySet<number>,
): ProcessEntry[] {
  const found = new Set(given);
  for (const { processId } of found)
    for (const entry of related.get(processId) ?? []) if (!except.has(entry.processId)) found.add(entry);
  return [...found].sort((one, other) => one.processId - other.processId);
}

/** The short name that `ps` shows; "?" = the process has exited. */
export function readProcessName(processId: number): string {
  try {
    return readKernelFile(`/proc/${processId}/comm`).trim();
  } catch {
    return "?";
  }
}

/** True when the process no longer runs or holds anything: it only waits to be waited for. */
export function hasEnded(entry: ProcessEntry): boolean {
  // The first thread of a process may have exited while others still run and hold its files.
  return entry.state === "X" || (entry.state === "Z" && entry.threads <= 1);
}

/** Value of a variable in the environment the process was started with; null when absent or not ours to read. */
export function readVariable(processId: number, name: string): string | null {
  let environment: string;
  try {
    environment = readKernelFile(`/proc/${processId}/environ`);
  } catch {
    return null;
  }
  const start = environment.startsWith(`${name}=`) ? 0 : environment.indexOf(`\0${name}=`) + 1;
  if (start === 0 && !environment.startsWith(`${name}=`)) return null;
  const from = start + name.length + 1;
  const end = environment.indexOf("\0", from);
  return environment.slice(from, end === -1 ? undefined : end);
}

/** The hard limit "max file locks": null = unlimited or not readable. */
export function readFileLocksLimit(processId: number | "self"): bigint | null {
  let limits: string;
  try {
    limits = readKernelFile(`/proc/${processId}/limits`);
  } catch {
    return null;
  }
  const found = /^Max file locks +\S+ +(\d+)/m.exec(limits);
  return found?.[1] === undefined ? null : BigInt(found[1]);
}

/** Processes that hold a flock(2) on the file through a descriptor of their own or an inherited one. */
export function readLockHolders(path: string): number[] {
  const holders: number[] = [];
  for (const { processId } of readProcesses()) {
    if (holdsLock(processId, path)) holders.push(processId);
  }
  return holders;
}

function holdsLock(processId: number, path: string): boolean {
  let descriptors: string[];
  try {
    descriptors = readdirSync(`/proc/${processId}/fd`);
  } catch {
    return false;
  }
  for (const descriptor of descriptors) {
    try {
      if (readlinkSync(`/proc/${processId}/fd/${descriptor}`) !== path) continue;
      // A description that only waits for the lock has no such line.
      if (readKernelFile(`/proc/${processId}/fdinfo/${descriptor}`).includes("FLOCK")) return true;
    } catch {
      continue;
    }
  }
  return false;
}

/** This process and all it descends from: never to be killed as a leftover. */
export function ownLineage(): Set<number> {
  const lineage = new Set<number>([1]);
  for (let processId = process.pid; processId > 1 && !lineage.has(processId);) {
    lineage.add(processId);
    processId = readProcess(processId)?.parent ?? 0;
  }
  return lineage;
}
