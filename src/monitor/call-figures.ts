import type { CallFigures } from "../model/calls.ts";

/** The outcome of a call into a resource type. */
export type CallOutcome = "well" | "failed" | "late";

/** How often one monitor process called each entry point of each type, and how that went. */
export class CallCounter {
  readonly #figures = new Map<string, { -readonly [Key in keyof CallFigures]: CallFigures[Key] }>();

  /** @param entry "isAlive" */
  add(type: string, entry: string, outcome: CallOutcome, tookMs: number): void {
    const key = keyOf({ type, entry });
    let figures = this.#figures.get(key);
    if (figures === undefined)
      this.#figures.set(key, (figures = { type, entry, calls: 0, failed: 0, late: 0, totalMs: 0, longestMs: 0 }));
    figures.calls++;
    if (outcome !== "well") figures[outcome]++;
    figures.totalMs += tookMs;
    figures.longestMs = Math.max(figures.longestMs, tookMs);
  }

  all(): readonly CallFigures[] {
    return [...this.#figures.values()];
  }
}

/** Sums the figures of several processes, sorted by name. */
export function sumOf(all: Iterable<readonly CallFigures[]>): readonly CallFigures[] {
  const sums = new Map<string, CallFigures>();
  for (const one of [...all].flat()) {
    const sum = sums.get(keyOf(one));
    sums.set(
      keyOf(one),
      sum === undefined
        ? one
        : {
            ...one,
            calls: sum.calls + one.calls,
            failed: sum.failed + one.failed,
            late: sum.late + one.late,
            totalMs: sum.totalMs + one.totalMs,
            longestMs: Math.max(sum.longestMs, one.longestMs),
          },
    );
  }
  return [...sums.entries()].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, sum]) => sum);
}

function keyOf({ type, entry }: Pick<CallFigures, "type" | "entry">): string {
  return `${type}\n${entry}`;
}
