import type { Goal } from "./table.ts";

/** Figures that are close to what the machine allows are compared with an earlier build, not with a fixed number. */

/** What `--against` measures when it has no value. Change it only on purpose, and explain why in the commit. */
export const BASELINE_COMMIT = "85beae52";
export const REGRESSION_LIMIT = 1.15;

/**
 * The goal that a cost is at most {@link REGRESSION_LIMIT} times that of an earlier build in the same run. It counts as
 * not measured when a cost is null, or when noise has made the earlier cost zero or negative.
 *
 * @param earlierName of the earlier build; null = the run had no `--against`
 */
export function regressionGoal(
  name: string,
  cost: number | null,
  earlierName: string | null,
  earlierCost: number | null,
): Goal {
  const hasRatio = cost !== null && earlierName !== null && earlierCost !== null && earlierCost > 0;
  return {
    name: `${name}, to ${earlierName ?? `${BASELINE_COMMIT} (needs --against)`}`,
    value: hasRatio ? cost / earlierCost : null,
    unit: " x",
    limit: REGRESSION_LIMIT,
  };
}

/** The arguments of a benchmark, with {@link BASELINE_COMMIT} after an `--against` that has no value. */
export function withBaseline(args: readonly string[]): string[] {
  return args.flatMap((word, place) =>
    word === "--against" && (args[place + 1]?.startsWith("-") ?? true) ? [word, BASELINE_COMMIT] : [word],
  );
}
