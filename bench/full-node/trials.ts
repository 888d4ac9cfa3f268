import { printNote } from "../support/options.ts";

/** One loss of the owner. */
export interface Trial {
  /** For each role, in the order of `rolesOf`. */
  readonly outagesMs: readonly number[];
  /** What `what-if` stated for each of them beforehand. */
  readonly statedMs?: readonly number[];
}

/** One role alone, all roles, and all roles of which the first has high priority. */
export type Trials = Partial<Record<"single" | "many" | "priority", readonly Trial[]>>;

export async function repeat(title: string, count: number, trial: () => Promise<Trial>): Promise<Trial[]> {
  const trials: Trial[] = [];
  while (trials.length < count) {
    const { outagesMs, statedMs } = await trial();
    trials.push({ outagesMs, statedMs });
    const range = (values: readonly number[]): string =>
      `${Math.round(Math.min(...values))} to ${Math.round(Math.max(...values))} ms`;
    const stated = statedMs === undefined ? "" : `; what-if stated ${range(statedMs)}`;
    printNote(`${title}: ${range(outagesMs)}, the watched role ${Math.round(outagesMs[0]!)} ms${stated}`);
  }
  return trials;
}
