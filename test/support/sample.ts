/** `npm run test:ci` sets this. Without it a test file runs all its scenarios. */
export const IS_SAMPLE = process.env["TEST_SAMPLE"] === "1";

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
