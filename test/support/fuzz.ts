import { test } from "node:test";
import { monotonicMs } from "../../src/platform/clock.ts";
import * as fc from "./fast-check.ts";
import { SEED } from "./seed.ts";

/** With FUZZ_SECONDS, each target runs for that long, with the seeds from SEED on. */
const SECONDS = Number(process.env["FUZZ_SECONDS"] ?? 0);

/** A test of one target. @param numRuns cases for each seed */
export function fuzz<Input>(
  title: string,
  numRuns: number,
  inputs: fc.Arbitrary<Input>,
  check: (input: Input) => void | Promise<void>,
): void {
  test(title, async (t) => {
    const untilMs = monotonicMs() + SECONDS * 1_000;
    let seed = SEED;
    do
      await fc.assert(
        fc.property(inputs, async (input) => check(input)),
        { numRuns, seed: seed++ },
      );
    while (monotonicMs() < untilMs);
    t.diagnostic(`${(seed - SEED) * numRuns} cases, seeds ${SEED} to ${seed - 1}`);
  });
}

/** Text with controls, separators and characters of several bytes. */
export const hostileText = fc.string({
  unit: fc.oneof(
    fc.constantFrom("\n", "\r", "\0", "\u001b", "\u001b[31m", "\u0007", "\u009b", "\u202e", "😀", "__proto__"),
    fc.constantFrom(..."[]{}<>\"'\\/,=&; 019"),
    fc.string({ unit: "binary", minLength: 1, maxLength: 1 }),
    fc.string({ maxLength: 4 }),
  ),
});

/** Any JSON value, above all those that break a conversion to a string or a number. */
export const hostileValue = fc.oneof(
  fc.constantFrom<unknown>({ toString: 0 }, { toString: 0, valueOf: 0 }, [{ toString: 0 }], null, -1, 1.5, 1e300),
  hostileText,
  fc.jsonValue({ maxDepth: 2 }),
);

/** An object with these fields. Now and then a field, or the object itself, is something else or missing. */
export function mostly(fields: Readonly<Record<string, fc.Arbitrary<unknown>>>): fc.Arbitrary<unknown> {
  const often = (right: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
    fc.oneof({ arbitrary: right, weight: 12 }, hostileValue, fc.constant(undefined));
  return often(fc.record(Object.fromEntries(Object.entries(fields).map(([name, right]) => [name, often(right)]))));
}

/** One of the texts, with a few parts replaced by pieces, which may be repeated. */
export function edited(texts: readonly string[], pieces: fc.Arbitrary<string>, timesMax = 1): fc.Arbitrary<string> {
  const times = fc.oneof({ arbitrary: fc.constant(1), weight: 4 }, fc.integer({ min: 1, max: timesMax }));
  const edit = fc.record({ at: fc.noBias(fc.nat()), length: fc.nat(12), piece: pieces, times });
  return fc.tuple(fc.constantFrom(...texts), fc.array(edit, { maxLength: 4 })).map(([text, edits]) =>
    edits.reduce((sum, one) => {
      const at = one.at % (sum.length + 1);
      return sum.slice(0, at) + one.piece.repeat(one.times) + sum.slice(at + one.length);
    }, text),
  );
}

/** The data in chunks of these sizes, which are repeated, and grow so that long data has few chunks. */
export function chunksOf(data: Buffer, sizes: readonly number[]): Buffer[] {
  const chunks: Buffer[] = [];
  for (let at = 0; at < data.length; at += chunks.at(-1)!.length)
    chunks.push(data.subarray(at, at + sizes[chunks.length % sizes.length]! + (at >> 3)));
  return chunks;
}

/** For {@link chunksOf}. */
export const chunkSizes = fc.array(fc.integer({ min: 1, max: 300 }), { minLength: 1, maxLength: 4 });
