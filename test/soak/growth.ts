import { spreadOf } from "../../bench/support/statistics.ts";

/** Whether a node uses more and more. Pure. */

/** Of Muster's own processes, corosync included, and of the node's state directory. */
export interface Footprint {
  readonly processes: number;
  /** Anonymous and resident. */
  readonly memoryKb: number;
  /** The same for the Cluster Service alone, after a full collection in each of its threads. */
  readonly serviceKb: number;
  /** The objects of its main thread that have survived that collection. */
  readonly heapKb: number;
  readonly descriptors: number;
  readonly threads: number;
  /** Without the network namespaces that stopped NFS servers keep for ten minutes. */
  readonly mounts: number;
  readonly stateFiles: number;
  /** Without `recordsKb`. */
  readonly stateKb: number;
  /** Log files, the replicated log, history, events and restic's cache. Each grows by design, up to a limit. */
  readonly recordsKb: number;
}

export interface Sample {
  /** Wall time. */
  readonly atMs: number;
  readonly footprint: Footprint;
}

export interface Trend {
  readonly figure: keyof Footprint;
  /** The medians of the three thirds of the run. */
  readonly thirds: readonly number[];
  /** The slope in the last hour, as a share of the figure: 0.01 = it rises by 1 % in an hour. */
  readonly perHour: number;
  /** null = not judged. */
  readonly hasGrown: boolean | null;
}

const HOUR_MS = 3_600_000;
const SAMPLES_MIN = 9;
/** These figures exclude garbage, so they are steady enough to judge their slope. */
const JUDGED_BY_SLOPE: readonly (keyof Footprint)[] = ["serviceKb", "heapKb"];
const PER_HOUR_MAX = 0.02;
/** In this time before the last hour, code is loaded and compiled. */
const WARM_UP_MS = 600_000;
/** Heaps change size in steps. */
const TOLERANCES: Readonly<Partial<Record<keyof Footprint, number>>> = { memoryKb: 0.05 };

/** The median of the slopes between all pairs (Theil and Sen), which a few peaks do not change. In units an hour. */
function slopeOf(samples: readonly Sample[], figure: keyof Footprint): number {
  const slopes = samples.flatMap((first, at) =>
    samples
      .slice(at + 1)
      .map(({ atMs, footprint }) => ((footprint[figure] - first.footprint[figure]) * HOUR_MS) / (atMs - first.atMs)),
  );
  return slopes.length === 0 ? 0 : spreadOf(slopes).median;
}

/**
 * The service's own memory has grown if it rises by more than 2 % in the last hour. Another figure has grown if its
 * median in the last third is above its maximum in the second.
 *
 * @param samples in order, each taken in the same situation
 */
export function trendsOf(samples: readonly Sample[]): Trend[] {
  const edges = [0, 1, 2, 3].map((third) => Math.round((samples.length * third) / 3));
  const hourFromMs = (samples.at(-1)?.atMs ?? 0) - HOUR_MS;
  const lastHour = samples.filter(({ atMs }) => atMs >= hourFromMs);
  return (Object.keys(samples[0]?.footprint ?? {}) as (keyof Footprint)[]).map((figure) => {
    const values = samples.map(({ footprint }) => footprint[figure]);
    const thirds = edges.slice(1).map((edge, at) => spreadOf(values.slice(edges[at], edge)).median);
    const trend = { figure, thirds, perHour: slopeOf(lastHour, figure) / thirds[1]! };
    if (figure === "recordsKb" || samples.length < SAMPLES_MIN) return { ...trend, hasGrown: null };
    if (JUDGED_BY_SLOPE.includes(figure))
      return { ...trend, hasGrown: hourFromMs - samples[0]!.atMs < WARM_UP_MS ? null : trend.perHour > PER_HOUR_MAX };
    const limit = Math.max(...values.slice(edges[1], edges[2])) * (1 + (TOLERANCES[figure] ?? 0));
    return { ...trend, hasGrown: thirds[2]! > limit };
  });
}
