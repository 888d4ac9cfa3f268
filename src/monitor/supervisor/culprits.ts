import type { ResourceId } from "../../model/identifiers.ts";
import type { Call, LastCalls } from "../call-journal.ts";

/** Two ends with this much time between them have nothing to do with each other. */
const MEMORY_MS = 3_600_000;

/**
 * Whose calls end monitor processes (Windows: restart and failover policy, the resource that ended its monitor gets one
 * of its own). Certain when the process could still say it, or when only one call was open. Of several the ones that
 * are there the second time as well.
 */
export class Culprits {
  readonly #suspectedAtMs = new Map<ResourceId, number>();

  /** @param calls of the process that ended @returns those that are to have a process of their own */
  find({ blamed, open }: LastCalls, nowMs: number): readonly Call[] {
    for (const [resource, atMs] of this.#suspectedAtMs)
      if (nowMs - atMs > MEMORY_MS) this.#suspectedAtMs.delete(resource);
    if (blamed !== null) return [blamed];
    const suspects = open.filter((call, at) => open.findIndex(({ resource }) => resource === call.resource) === at);
    if (suspects.length === 1) return suspects;
    const again = suspects.filter(({ resource }) => this.#suspectedAtMs.has(resource));
    for (const { resource } of suspects) this.#suspectedAtMs.set(resource, nowMs);
    return again;
  }
}
