import { statSync } from "node:fs";
import type { FreezerGroup } from "../../monitor/processes/freezer.ts";
import { readKernelFileOrNull } from "../../platform/kernel-file.ts";
import { TICK_MS } from "../../platform/process-table.ts";
import type { ProcessEntry } from "../../platform/process-table.ts";
import {
  parseGroupBusyMs,
  parseGroupMemory,
  parseGroupTraffic,
  parseProcessMemory,
  parseProcessTraffic,
} from "../../platform/usage-files.ts";
import { sumOf } from "./counters.ts";
import type { Counter, Counters } from "./counters.ts";
import { keyOf } from "./processes.ts";

/** The counters of one resource. Each figure is from its control groups if they have it, else from its processes. */

export interface Reading {
  readonly busyMs: Counters;
  readonly diskBytes: Counters;
  readonly memoryBytes: number | null;
}

export interface ReadingSources {
  readonly groups: readonly Pick<FreezerGroup, "directory" | "isUnit">[];
  readonly processes: readonly ProcessEntry[];
  /** The whole disks of the machine, by "major:minor". */
  readonly disks: ReadonlyMap<string, unknown>;
  /** The previous look, in milliseconds after boot. */
  readonly sinceMs: number;
}

type Work<Result> = Generator<void, Result, void>;

export function* readResource(given: ReadingSources): Work<Reading> {
  // Beside its units a service has a group of Muster's, which is empty and may have other controllers.
  const units = given.groups.filter(({ isUnit }) => isUnit);
  const sources = units.length === 0 ? given : { ...given, groups: units };
  const busyMs =
    ofGroups(sources, "cpu.stat", parseGroupBusyMs) ??
    (yield* ofProcesses(sources, ({ computedMs, childrenMs }) => computedMs + childrenMs));
  const diskBytes =
    ofGroups(sources, "io.stat", (text) => parseGroupTraffic(text, sources.disks)) ??
    (yield* ofProcesses(sources, ({ processId }) => parsed(`/proc/${processId}/io`, parseProcessTraffic)));
  return { busyMs, diskBytes, memoryBytes: memoryOfUnits(sources) ?? (yield* memoryOfProcesses(sources)) };
}

function parsed<Value>(path: string, parse: (text: string) => Value | null): Value | null {
  const text = readKernelFileOrNull(path);
  return text === null ? null : parse(text);
}

/** @returns null if no group has the file */
function ofGroups(sources: ReadingSources, file: string, parse: (text: string) => number | null): Counters | null {
  const { groups, processes, sinceMs } = sources;
  // The kernel does not report when a group was made.
  const isNew = processes.length > 0 && processes.every(({ startTicks }) => startTicks * TICK_MS >= sinceMs);
  const counters = new Map<string, Counter>();
  for (const { directory } of groups) {
    const value = parsed(`${directory}/${file}`, parse);
    // A unit that starts again has another group of the same name.
    const inode = value === null ? undefined : statSync(directory, { throwIfNoEntry: false })?.ino;
    if (value !== null && inode !== undefined) counters.set(`group ${inode}`, { value, isNew });
  }
  return counters.size === 0 ? null : counters;
}

function* ofProcesses(sources: ReadingSources, valueOf: (entry: ProcessEntry) => number | null): Work<Counters> {
  const keys = new Map(sources.processes.map((entry) => [entry.processId, keyOf(entry)]));
  const counters = new Map<string, Counter>();
  for (const entry of sources.processes) {
    const value = valueOf(entry);
    const heir = keys.get(entry.parent);
    const isNew = entry.startTicks * TICK_MS >= sources.sinceMs;
    if (value !== null) counters.set(keyOf(entry), { value, isNew, ...(heir !== undefined && { heir }) });
    yield;
  }
  return counters;
}

/**
 * Muster's own groups get the memory controller only when the first role with a limit starts, and then miss all that
 * their processes had before. So only those of systemd are read.
 */
function memoryOfUnits({ groups }: ReadingSources): number | null {
  if (!groups.every(({ isUnit }) => isUnit)) return null;
  return sumOf(groups.map(({ directory }) => parsed(`${directory}/memory.stat`, parseGroupMemory)));
}

/** Shared memory counts once, as much as the process with the most has: the workers of a database all map the same. */
function* memoryOfProcesses({ processes }: ReadingSources): Work<number | null> {
  let own: number | null = null;
  let shared = 0;
  for (const { processId } of processes) {
    const memory = parsed(`/proc/${processId}/status`, parseProcessMemory);
    if (memory !== null) {
      own = (own ?? 0) + memory.ownBytes;
      shared = Math.max(shared, memory.sharedBytes);
    }
    yield;
  }
  return own === null ? null : own + shared;
}
