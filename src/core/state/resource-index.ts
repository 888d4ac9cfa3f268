import { oneForm } from "../../model/networks/addresses.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { ResourceTraits } from "../../model/resource-traits.ts";
import { clientAddressOf, traitsOf } from "../../model/resource-types.ts";
import { mayBeRunning, ResourceStatus } from "../../model/states.ts";
import { IndexMap } from "./index-map.ts";
import type { ResourceRow } from "./records.ts";

/** Run-time conditions by which resources are looked up. */
const MARKS = {
  awaitAnswer: (row: ResourceRow): boolean => (row.pendingEffect ?? null) !== null,
  failedCheck: (row: ResourceRow): boolean => (row.status & ResourceStatus.CheckFailed) !== 0,
  keepStartValues: (row: ResourceRow): boolean => Object.keys(row.startedWith ?? {}).length > 0,
  run: ({ state }: ResourceRow): boolean => mayBeRunning(state),
  areUp: ({ state }: ResourceRow): boolean => state === "Online" || state === "OnlinePending",
};
/** Beside the marks: resources that are up, and on which nothing that runs depends. */
const STOPPABLE = "stoppable";
const MARK_TESTS = Object.entries(MARKS);

export type ResourceMark = keyof typeof MARKS | typeof STOPPABLE;

/** Finds the ids of the few resources that a request concerns, so that it does not read all. Each list is sorted. */
export class ResourceIndex {
  readonly #byType: IndexMap;
  readonly #byAddress: IndexMap;
  readonly #byMark: IndexMap;
  readonly #byVolumeRelation: IndexMap;

  constructor(
    byType = new IndexMap(),
    byAddress = new IndexMap(),
    byMark = new IndexMap(),
    byVolumeRelation = new IndexMap(),
  ) {
    this.#byType = byType;
    this.#byAddress = byAddress;
    this.#byMark = byMark;
    this.#byVolumeRelation = byVolumeRelation;
  }

  fork(): ResourceIndex {
    return new ResourceIndex(
      this.#byType.fork(),
      this.#byAddress.fork(),
      this.#byMark.fork(),
      this.#byVolumeRelation.fork(),
    );
  }

  ofType(type: string): string[] {
    return this.#byType.of(type);
  }

  withAddress(address: string): string[] {
    return this.#byAddress.of(oneForm(address));
  }

  ofVolumes(relation: NonNullable<ResourceTraits["volume"]>): string[] {
    return this.#byVolumeRelation.of(relation);
  }

  get hasVolumeUsers(): boolean {
    return this.#byVolumeRelation.count("uses") > 0;
  }

  marked(mark: ResourceMark): string[] {
    return this.#byMark.of(mark);
  }

  onRecord(before: ResourceRecord | undefined, after: ResourceRecord | undefined, id: string): void {
    move(this.#byType, before?.type, after?.type, id);
    move(this.#byVolumeRelation, before && traitsOf(before.type).volume, after && traitsOf(after.type).volume, id);
    if (before?.privateProperties !== after?.privateProperties || before?.type !== after?.type)
      move(this.#byAddress, addressOf(before), addressOf(after), id);
  }

  onRow(before: ResourceRow | undefined, after: ResourceRow | undefined, id: string): void {
    for (const [mark, has] of MARK_TESTS)
      move(this.#byMark, before && has(before) ? mark : undefined, after && has(after) ? mark : undefined, id);
  }

  /** To be called when the state of a resource has changed, or that of a dependent, or who its dependents are. */
  reviewStoppable(id: string, dependents: IndexMap): void {
    const marks = this.#byMark;
    const is = marks.has("areUp", id) && !dependents.some(id, (dependent) => marks.has("run", dependent));
    marks.set(STOPPABLE, id, is);
  }
}

function addressOf(resource: ResourceRecord | undefined): string | undefined {
  const address = resource && clientAddressOf(resource);
  return address ? oneForm(address) : undefined;
}

function move(index: IndexMap, from: string | undefined, to: string | undefined, id: string): void {
  if (from === to) return;
  if (from !== undefined) index.remove(from, id);
  if (to !== undefined) index.add(to, id);
}
