import { spreadOf } from "../../bench/support/statistics.ts";

/** Whether a node uses more and more. Pure. */

/** Of Muster's own processes, corosync included, and of the node's state directory. */
export interface Footprint {
  readonly processes: number;
  /** Anonymous and resident. */
  readonly memoryKb: number;
  readonly descriptors: number;
  readonly threads: number;
  readonly mounts: number;
  readonly stateFiles: number;
  /** Without `recordsKb`. */
  readonly stateKb: number;
  /** Log files, the replicated log, history, events and restic's cache. Each grows by design, up to a limit. */
  readonly recordsKb: number;
}

export interface Trend {
  readonly figure: keyof Footprint;
  /** The medians of the three thirds of the run. */
  readonly thirds: readonly number[];
  /** null = not judged. */
  readonly hasGrown: boolean | null;
}

/** Heaps change size in steps. */
const TOLERANCES: Readonly<Partial<Record<keyof Footprint, number>>> = { memoryKb: 0.05 };
const SAMPLES_MIN = 9;

/**
 * The first third is the warm-up, in which code is loaded and compiled. A figure has grown if its median in the last
 * third is above its maximum in the second.
 *
 * @param samples in order, each taken in the same situation
 */
export function trendsOf(samples: readonly Footprint[]): Trend[] {
  const edges = [0, 1, 2, 3].map((third) => Math.round((samples.length * third) / 3));
  return (Object.keys(samples[0] ?? {}) as (keyof Footprint)[]).map((figure) => {
    const values = samples.map((sample) => sample[figure]);
    const thirds = edges.slice(1).map((edge, at) => spreadOf(values.slice(edges[at], edge)).median);
    const limit = Math.max(...values.slice(edges[1], edges[2])) * (1 + (TOLERANCES[figure] ?? 0));
    const isJudged = figure !== "recordsKb" && samples.length >= SAMPLES_MIN;
    return { figure, thirds, hasGrown: isJudged ? thirds[2]! > limit : null };
  });
}
