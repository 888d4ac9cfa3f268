/** A long computation that yields between short steps, so that a service can keep answering while it runs. */
export type Sliced<Result> = Generator<void, Result, void>;

/** Runs such a computation with pauses. @throws what it throws, and MusterError MUSTER_BUSY */
export type RunSliced = <Result>(work: Sliced<Result>) => Promise<Result>;

/** Runs it without a pause. */
export function finish<Result>(work: Sliced<Result>): Result {
  for (;;) {
    const next = work.next();
    if (next.done === true) return next.value;
  }
}

/** `flatMap` that yields after each item. */
export function* flatMapSliced<Item, Result>(
  items: Iterable<Item>,
  map: (item: Item) => readonly Result[],
): Sliced<Result[]> {
  const results: Result[] = [];
  for (const item of items) {
    results.push(...map(item));
    yield;
  }
  return results;
}
