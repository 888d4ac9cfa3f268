import { readdirSync } from "node:fs";
import type { ResourceId } from "../../model/identifiers.ts";
import { resourceMark } from "../../monitor/processes/token.ts";
import { readFileLocksLimit, readProcess } from "../../platform/process-table.ts";
import type { ProcessEntry } from "../../platform/process-table.ts";

/** A resource that is not offline on this node. */
export interface RunningResource {
  readonly id: ResourceId;
  /** Its main process; null = it names none. */
  readonly processId: number | null;
}

const KERNEL_THREADS_PARENT = 2;

/** Names one process for ever. */
export function keyOf({ processId, startTicks }: ProcessEntry): string {
  return `${processId}@${startTicks}`;
}

/**
 * Finds the processes of all resources in one pass, by their marks (monitor/processes/token.ts) and by descent. It
 * reads no environment: that takes a lock which a process holds while it waits for a mapped file on a hanging disk.
 */
export class ProcessFinder {
  readonly #clusterId: string;
  #marksOfResources = new Map<ResourceId, bigint>();
  /** The mark of each process; null = seen once and without a mark, which it may be about to get. */
  #marksOfProcesses = new Map<string, bigint | null>();

  constructor(clusterId: string) {
    this.#clusterId = clusterId;
  }

  *find(resources: readonly RunningResource[]): Generator<void, Map<ResourceId, ProcessEntry[]>, void> {
    const byMark = yield* this.#byMark(resources);
    const owners = new Map(resources.flatMap(({ id, processId }) => (processId === null ? [] : [[processId, id]])));
    const marks = new Map<string, bigint | null>();
    const entries: ProcessEntry[] = [];
    for (const name of resources.length === 0 ? [] : readdirSync("/proc")) {
      yield;
      const entry = /^\d/.test(name) ? readProcess(Number(name)) : null;
      if (entry === null || entry.parent === KERNEL_THREADS_PARENT) continue;
      entries.push(entry);
      const known = this.#marksOfProcesses.get(keyOf(entry));
      const mark = known ?? (readFileLocksLimit(entry.processId) ?? 0n) >> 32n;
      marks.set(keyOf(entry), mark === 0n && known === undefined ? null : mark);
      if (byMark.has(mark)) owners.set(entry.processId, byMark.get(mark)!);
    }
    this.#marksOfProcesses = marks;
    return groupByOwner(entries, owners);
  }

  *#byMark(resources: readonly RunningResource[]): Generator<void, Map<bigint, ResourceId>, void> {
    const marks = new Map<ResourceId, bigint>();
    for (const { id } of resources) {
      marks.set(id, this.#marksOfResources.get(id) ?? resourceMark(this.#clusterId, id));
      yield;
    }
    this.#marksOfResources = marks;
    return new Map([...marks].map(([id, mark]) => [mark, id]));
  }
}

/** A process without an owner has that of its parent, or of the leader of its session. */
export function groupByOwner(
  entries: readonly ProcessEntry[],
  known: ReadonlyMap<number, ResourceId>,
): Map<ResourceId, ProcessEntry[]> {
  const owners = new Map(known);
  const found = new Map<ResourceId, ProcessEntry[]>();
  // Parents first: process ids wrap around.
  for (const entry of entries.toSorted((left, right) => left.startTicks - right.startTicks)) {
    const owner = owners.get(entry.processId) ?? owners.get(entry.parent) ?? owners.get(entry.session);
    if (owner === undefined) continue;
    owners.set(entry.processId, owner);
    (found.get(owner) ?? found.set(owner, []).get(owner)!).push(entry);
  }
  return found;
}
