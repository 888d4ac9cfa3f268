import { leaseParameters } from "../../src/consensus/lease/rules/parameters.ts";
import type { ClusterView } from "../../src/model/views.ts";
import { nowMs } from "../lab/support/clock.ts";
import { overlapMs } from "../lab/support/pauses.ts";
import type { HostPause } from "../lab/support/pauses.ts";
import { sleep } from "../lab/support/scene.ts";
import type { Scene } from "../lab/support/scene.ts";
import type { Random } from "../simulation/random.ts";

/** Pauses of whole machines, as hypervisors make them. */

const OF_ALL_NODES = 0.2;
/** Only a pause of the node that runs the program without an address can make it overlap. */
const OF_ITS_OWNER = 0.5;
const CLOCK_RUNS = 0.5;

export interface PauseOptions {
  readonly shortestMs: number;
  readonly longestMs: number;
  /** No pause excuses an overlap of the program without an address. */
  readonly requiresFencing: boolean;
}

/** Pauses machines of a healthy cluster, and counts what came of it. */
export class Pauses {
  readonly #options: PauseOptions;
  readonly #overlapsMs: number[] = [];
  #count = 0;
  #shortestWithOverlapMs = Number.POSITIVE_INFINITY;
  /** Their overlaps are not counted yet. */
  #open: HostPause[] = [];

  constructor(options: PauseOptions) {
    this.#options = options;
  }

  /** Pauses one node or all, and resumes them. @returns the name of the fault */
  async inject(scene: Scene, random: Random, report: (text: string) => void): Promise<string> {
    const { shortestMs, longestMs } = this.#options;
    const lengthMs = shortestMs * (longestMs / shortestMs) ** random.next();
    const [isAll, isOwner, clockRuns] = [OF_ALL_NODES, OF_ITS_OWNER, CLOCK_RUNS].map((part) => random.chance(part));
    const [any, owner] = [random.pick(scene.names), scene.lastBeat.node];
    const nodes = isAll ? scene.names : [isOwner ? owner : any];
    const kind = `${isAll ? "all machines" : "machine"} paused, clock ${clockRuns ? "runs" : "stops"}`;
    const bounds = await this.#boundsOf(scene, clockRuns!);
    report(`${kind}: ${nodes.join(", ")} for ${(lengthMs / 1_000).toFixed(2)} s (batch is on ${owner})`);
    const paused = await Promise.all(
      nodes.map(async (node) => {
        const fromMs = nowMs();
        await scene.lab.pause(node, { machine: true, clockRuns });
        return { node, fromMs };
      }),
    );
    await sleep(lengthMs);
    this.#open = await Promise.all(
      paused.map(async (pause) => {
        await scene.lab.resume(pause.node);
        return { ...pause, toMs: nowMs(), ...bounds };
      }),
    );
    scene.pauses.push(...this.#open);
    this.#count++;
    return kind;
  }

  /** The waits are those that `muster role show` promises now. */
  async #boundsOf(scene: Scene, clockRuns: boolean): Promise<Pick<HostPause, "program" | "address">> {
    const waitOf = async (role: string): Promise<number | null> =>
      (await scene.cluster.group(scene.names[0]!, role)).failoverTime?.waitMs ?? null;
    const { tokenMs, cut } = (await scene.through((api) => api.get<ClusterView>("/v1/cluster"))).heartbeat!.inForce;
    const { leaseMs, granularityMs, permitWaitMs, detectionMs, ...lengths } = leaseParameters({ tokenMs });
    const waitMs = this.#options.requiresFencing ? null : await waitOf("batch");
    const isFrozen = waitMs !== null && waitMs < permitWaitMs;
    const isPhysical = waitMs !== null && waitMs < lengths.freezeWaitMs;
    const freezeWaitMs = isPhysical ? lengths.physicalFreezeWaitMs : lengths.freezeWaitMs;
    const freezeMs = isPhysical ? leaseMs : lengths.freezeMs;
    return {
      program: isFrozen
        ? { waitMs: Math.max(freezeWaitMs, detectionMs), continuesMs: freezeMs }
        : { waitMs, continuesMs: cut.endedMs },
      // If the clock runs, the kernel has closed the gate.
      address: { waitMs: clockRuns ? null : await waitOf("web"), continuesMs: leaseMs + granularityMs },
    };
  }

  /** Counts the overlap of the last pause. Call it when the cluster is healthy again. */
  measure(scene: Scene, report: (text: string) => void): void {
    for (const pause of this.#open.splice(0)) {
      const besideMs = overlapMs(scene.heartbeats(), pause);
      if (besideMs === null) continue;
      const lengthMs = pause.toMs - pause.fromMs;
      this.#overlapsMs.push(besideMs);
      this.#shortestWithOverlapMs = Math.min(this.#shortestWithOverlapMs, lengthMs);
      report(
        `  the old copy ran beside its successor for ${besideMs.toFixed(0)} ms, after a pause of ` +
          `${lengthMs.toFixed(0)} ms. Allowed: ${JSON.stringify(pause.program)}`,
      );
    }
  }

  get summary(): string {
    const counts = `${this.#count} machine pauses, ${this.#overlapsMs.length} overlaps`;
    if (this.#overlapsMs.length === 0) return counts;
    return (
      `${counts}; the longest overlap was ${Math.max(...this.#overlapsMs).toFixed(0)} ms, and the shortest pause ` +
      `with one was ${this.#shortestWithOverlapMs.toFixed(0)} ms`
    );
  }
}
