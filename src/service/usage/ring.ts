import type { UsageSample } from "../../model/usage.ts";

/** The samples of the last hour, in memory that never grows. Time is counted in steps since 1970. */

export type Figures = Omit<UsageSample, "atMs" | "node">;

/** An hour of steps of 15 s. */
export const STEPS_KEPT = 240;
const FIELDS = ["processors", "memoryBytes", "diskUsedBytes", "diskBytesPerS"] as const;

/** The samples of one node or role, in less than 5 KB. They keep seven digits. */
export class Ring {
  /** The step that each place holds, so a gap or a clock that was set needs no cleaning up. */
  readonly #steps = new Uint32Array(STEPS_KEPT);
  /** NaN = not measured. */
  readonly #values = new Float32Array(STEPS_KEPT * FIELDS.length);
  /** The step that was written last. */
  newest = 0;
  /** The disk capacity when `diskUsedBytes` was last measured. */
  diskBytes: number | null = null;

  put(step: number, figures: Figures, diskBytes: number | null): void {
    const place = step % STEPS_KEPT;
    this.#steps[place] = this.newest = step;
    this.#values.set(
      FIELDS.map((field) => figures[field] ?? Number.NaN),
      place * FIELDS.length,
    );
    this.diskBytes = diskBytes ?? this.diskBytes;
  }

  /** The stored figures of the `count` steps up to `last`, oldest first. */
  read(last: number, count = STEPS_KEPT): (Figures & { readonly step: number })[] {
    const steps = Array.from({ length: count }, (_, at) => last - count + 1 + at);
    return steps
      .filter((step) => this.#steps[step % STEPS_KEPT] === step)
      .map((step) => {
        const value = (field: keyof Figures, parts = 1): number | null => {
          const kept = this.#values[(step % STEPS_KEPT) * FIELDS.length + FIELDS.indexOf(field)]!;
          return Number.isNaN(kept) ? null : Math.round(kept * parts) / parts;
        };
        return {
          step,
          processors: value("processors", 10_000),
          memoryBytes: value("memoryBytes"),
          diskUsedBytes: value("diskUsedBytes"),
          diskBytesPerS: value("diskBytesPerS"),
        };
      });
  }
}

/** A ring for each of a limited number of roles. */
export class Rings {
  /** The one that was written longest ago comes first. */
  readonly #rings = new Map<string, Ring>();
  readonly #limit: number;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get(role: string): Ring | undefined {
    return this.#rings.get(role);
  }

  /** At the limit, a role that no longer runs here is dropped. If all run, the new one gets no history. */
  put(role: string, step: number, figures: Figures, diskBytes: number | null): void {
    if (!this.#rings.has(role) && this.#rings.size >= this.#limit) {
      const [oldest, { newest }] = this.#rings.entries().next().value!;
      if (Math.abs(step - newest) <= 1) return;
      this.#rings.delete(oldest);
    }
    const ring = this.#rings.get(role) ?? new Ring();
    this.#rings.delete(role);
    this.#rings.set(role, ring);
    ring.put(step, figures, diskBytes);
  }

  /** Forgets roles that left or were deleted an hour ago. */
  expire(step: number): void {
    for (const [role, { newest }] of this.#rings) if (Math.abs(step - newest) >= STEPS_KEPT) this.#rings.delete(role);
  }
}
