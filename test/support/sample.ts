/** `npm run test:ci` sets this. Without it a test file runs all its scenarios. */
export const IS_SAMPLE = process.env["TEST_SAMPLE"] === "1";

/** A plain `npm test` and CI set this. `npm test -- SUITE` and a single file run everything. */
const IS_QUICK = process.env["TEST_QUICK"] === "1";
const QUICK_DIVISOR = 5;

/** The options of a test that is too expensive for `npm test`. */
export const LONG = { skip: IS_QUICK && "long; run: npm test -- SUITE" };

/** How many generated cases to run: `count`, or a fifth of it in `npm test`. */
export function caseCount(count: number): number {
  return IS_QUICK ? Math.ceil(count / QUICK_DIVISOR) : count;
}

/** All generated cases, or every fifth in `npm test`. */
export function casesOf<Case>(all: readonly Case[]): readonly Case[] {
  return IS_QUICK ? all.filter((_, index) => index % QUICK_DIVISOR === 0) : all;
}

export interface Sampled {
  /** CI runs it. Choose for coverage and time, never so that a check passes. */
  readonly isSampled?: true;
}

/** All scenarios, or in CI those marked `isSampled`. @throws Error if none is marked */
export function sampleOf<Scenario extends Sampled>(
  all: readonly Scenario[],
  isSample = IS_SAMPLE,
): readonly Scenario[] {
  const sample = all.filter(({ isSampled }) => isSampled === true);
  if (sample.length === 0) throw new Error("Mark at least one scenario with isSampled.");
  return isSample ? sample : all;
}
