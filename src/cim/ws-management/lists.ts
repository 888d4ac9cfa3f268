import { MusterError } from "../../model/errors.ts";
import type { CimObject } from "../core/objects.ts";

/** Objects that a client reads in pages: those that it has not read yet. */
export interface List {
  readonly objects: readonly CimObject[];
  /** Writes one of them as it was asked for. */
  readonly mode: "objects" | "names" | "both";
  /** Names of properties in lower case; null = all. */
  readonly wanted: ReadonlySet<string> | null;
  /** Pulls do not repeat it. */
  readonly namespace: string | null;
}

/** An event subscription of a client. */
export interface Subscription {
  /** Key of the last one that it has; empty = none. */
  readonly after: string;
  readonly className: string;
  /** WQL; null = everything. */
  readonly query: string | null;
}

const LISTS_MAX = 32;
/** In all lists together. */
const OBJECTS_MAX = 20_000;
export const LIST_LASTS_MS = 120_000;

/** Open enumerations. The oldest are evicted when there are too many. */
export class Lists {
  readonly #lists = new Map<string, { readonly list: List | Subscription; readonly untilMs: number }>();

  keep(id: string, list: List | Subscription, nowMs: number): void {
    this.#forget(nowMs);
    this.#lists.delete(id);
    this.#lists.set(id, { list, untilMs: nowMs + LIST_LASTS_MS });
    while (this.#lists.size > 1 && (this.#lists.size > LISTS_MAX || this.#objects() > OBJECTS_MAX))
      this.#lists.delete(this.#lists.keys().next().value!);
  }

  has(id: string): boolean {
    return this.#lists.has(id);
  }

  /** Removes the entry and returns it. @throws MusterError MUSTER_CIM_CONTEXT */
  take(id: string, nowMs: number): List | Subscription {
    this.#forget(nowMs);
    const found = this.#lists.get(id);
    if (found === undefined) throw new MusterError("MUSTER_CIM_CONTEXT", { seconds: LIST_LASTS_MS / 1_000 });
    this.#lists.delete(id);
    return found.list;
  }

  #objects(): number {
    let count = 0;
    for (const { list } of this.#lists.values()) count += "objects" in list ? list.objects.length : 0;
    return count;
  }

  #forget(nowMs: number): void {
    for (const [id, { untilMs }] of this.#lists) if (untilMs <= nowMs) this.#lists.delete(id);
  }
}
