import { uptime } from "node:os";
import type { GroupId, ResourceId } from "../../model/identifiers.ts";
import { freezerGroups } from "../../monitor/processes/freezer.ts";
import type { FreezerGroup } from "../../monitor/processes/freezer.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { readKernelFileOrNull } from "../../platform/kernel-file.ts";
import { parseDiskTraffic } from "../../platform/usage-files.ts";
import { hostMemoryBytes, hostProcessors } from "../../platform/usage.ts";
import { growthOf, sumOf } from "./counters.ts";
import { ProcessFinder } from "./processes.ts";
import type { RunningResource } from "./processes.ts";
import { readResource } from "./resource-reading.ts";
import type { Reading } from "./resource-reading.ts";
import type { Figures } from "./ring.ts";

export interface MeteredResource extends RunningResource {
  readonly role: GroupId;
  /** Differs for each start, and when the start is complete. */
  readonly stage: string;
}

/** All figures that come from the kernel's memory, so that no disk can hold them up. */
export type Metered = Omit<Figures, "diskUsedBytes">;

export interface Measurement {
  readonly node: Metered;
  readonly roles: ReadonlyMap<GroupId, Metered>;
}

type Timed = Reading & { readonly atMs: number };

/** Measures what this machine and its roles have used since it last did. */
export class Meter {
  readonly #clusterId: string;
  readonly #finder: ProcessFinder;
  #host: Timed | undefined;
  #resources = new Map<ResourceId, Timed>();
  /** The previous look, in milliseconds after boot. */
  #sinceMs = Number.POSITIVE_INFINITY;
  #groups = { stages: "", byResource: new Map<ResourceId, FreezerGroup[]>() };

  constructor(clusterId: string) {
    this.#clusterId = clusterId;
    this.#finder = new ProcessFinder(clusterId);
  }

  /** To be run in slices. The first measurement has no rates. */
  *measure(resources: readonly MeteredResource[]): Generator<void, Measurement, void> {
    const hostBefore = this.#host;
    const bootedForMs = uptime() * 1_000;
    const disks = parseDiskTraffic(readKernelFileOrNull("/proc/diskstats") ?? "");
    const host = readHost(disks);
    const groups = this.#groupsOf(resources);
    const processes = yield* this.#finder.find(resources);
    const readings = new Map<ResourceId, Timed>();
    const roles = new Map<GroupId, Metered>();
    for (const { id, role } of resources) {
      const own = { groups: groups.get(id) ?? [], processes: processes.get(id) ?? [] };
      const now = { ...(yield* readResource({ ...own, disks, sinceMs: this.#sinceMs })), atMs: monotonicMs() };
      if (own.groups.length + own.processes.length > 0) readings.set(id, now);
      const before = this.#resources.get(id);
      roles.set(role, add(between(before, now, (before ?? hostBefore)?.atMs), roles.get(role)));
      yield;
    }
    this.#host = host;
    this.#resources = readings;
    this.#sinceMs = bootedForMs;
    return { node: between(hostBefore, host, hostBefore?.atMs), roles };
  }

  /** The search is not sliced, so it is repeated only when a resource has started or stopped. */
  #groupsOf(resources: readonly MeteredResource[]): ReadonlyMap<ResourceId, FreezerGroup[]> {
    const stages = resources.map(({ id, stage }) => `${id} ${stage}`).join();
    if (stages !== this.#groups.stages)
      this.#groups = { stages, byResource: Map.groupBy(freezerGroups(this.#clusterId), ({ token }) => token.resource) };
    return this.#groups.byResource;
  }
}

function readHost(disks: ReadonlyMap<string, number>): Timed {
  const processors = hostProcessors();
  return {
    atMs: monotonicMs(),
    busyMs: new Map(processors === null ? [] : [["all", { value: processors.busyMs }]]),
    diskBytes: new Map([...disks].map(([number, value]) => [number, { value }])),
    memoryBytes: hostMemoryBytes(),
  };
}

function between(before: Reading | undefined, now: Timed, sinceMs: number | undefined): Metered {
  const rate = (growth: number | null, perMs: number): number | null =>
    growth === null || sinceMs === undefined ? null : (growth * perMs) / (now.atMs - sinceMs);
  return {
    processors: rate(growthOf(before?.busyMs, now.busyMs), 1),
    memoryBytes: now.memoryBytes,
    diskBytesPerS: rate(growthOf(before?.diskBytes, now.diskBytes), 1_000),
  };
}

function add(one: Metered, other: Metered | undefined): Metered {
  if (other === undefined) return one;
  return {
    processors: sumOf([one.processors, other.processors]),
    memoryBytes: sumOf([one.memoryBytes, other.memoryBytes]),
    diskBytesPerS: sumOf([one.diskBytesPerS, other.diskBytesPerS]),
  };
}
