import { setImmediate as nextTurn } from "node:timers/promises";

/** Short against the shortest time after which other nodes would miss this one. */
const SLICE_MS = 5;

/**
 * Runs a generator in slices, so that the event loop keeps turning.
 *
 * @param turn resolves when the next slice may begin
 */
export async function runInSlices<Result>(
  work: Generator<void, Result, void>,
  turn: () => Promise<unknown> = nextTurn,
): Promise<Result> {
  for (;;) {
    await turn();
    const untilMs = performance.now() + SLICE_MS;
    do {
      const next = work.next();
      if (next.done === true) return next.value;
    } while (performance.now() < untilMs);
  }
}
