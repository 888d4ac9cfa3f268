import { once } from "node:events";
import { Worker, isMainThread, parentPort, workerData } from "node:worker_threads";
import type { Simulator } from "./simulators.ts";

/** Runs consecutive seeds in threads and gives each simulator the same share of the time. */

export interface HuntOptions {
  /** A module that exports `SIMULATORS`, as simulators.ts does. Each thread imports it. */
  readonly table: URL;
  /** Names in that table. */
  readonly simulators: readonly string[];
  /** The first seed of each simulator. */
  readonly from: number;
  readonly jobs: number;
  /** A seed that takes longer has failed. */
  readonly seedLimitMs: number;
  /** Asked before each seed, once every simulator has had one. */
  shouldStop(): boolean;
  onFinished(tallies: readonly Tally[], failure: Failure | null): void;
}

export interface Tally {
  readonly simulator: string;
  seeds: number;
  failed: number;
}

export interface Failure {
  readonly simulator: string;
  readonly seed: number;
  readonly error: string;
}

/** Further failures are only counted. */
const FAILURES_KEPT_MAX = 100;
const ERROR_LENGTH_MAX = 500;

/** A seed that throws, kills its thread or exceeds its time counts as failed, and the hunt continues. */
export async function hunt(options: HuntOptions): Promise<{ tallies: readonly Tally[]; failures: readonly Failure[] }> {
  const tallies = options.simulators.map((simulator) => ({ simulator, seeds: 0, failed: 0, started: 0, spentMs: 0 }));
  const failures: Failure[] = [];
  const next = () =>
    tallies.find(({ started }) => started === 0) ??
    (options.shouldStop() ? undefined : tallies.reduce((a, b) => (b.spentMs < a.spentMs ? b : a)));
  const job = async (): Promise<void> => {
    let worker: Worker | null = null;
    for (let tally = next(); tally !== undefined; tally = next()) {
      const task = { simulator: tally.simulator, seed: options.from + tally.started++ };
      const startedMs = performance.now();
      const signal = AbortSignal.timeout(options.seedLimitMs);
      let error: string | null;
      worker ??= new Worker(new URL(import.meta.url), { workerData: options.table.href });
      worker.postMessage(task);
      try {
        [error] = (await once(worker, "message", { signal })) as [string | null];
      } catch (caught) {
        error = signal.aborted ? `did not finish within ${options.seedLimitMs} ms` : String(caught);
        await worker.terminate();
        worker = null;
      }
      tally.spentMs += performance.now() - startedMs;
      tally.seeds++;
      if (error !== null) tally.failed++;
      const isKept = failures.length < FAILURES_KEPT_MAX;
      const failure = error !== null && isKept ? { ...task, error: error.slice(0, ERROR_LENGTH_MAX) } : null;
      if (failure !== null) failures.push(failure);
      options.onFinished(tallies, failure);
    }
    await worker?.terminate();
  };
  await Promise.all(Array.from({ length: options.jobs }, job));
  return { tallies, failures };
}

if (!isMainThread) {
  const { SIMULATORS } = (await import(workerData as string)) as { SIMULATORS: Record<string, Simulator> };
  parentPort!.on("message", async ({ simulator, seed }: Omit<Failure, "error">) =>
    parentPort!.postMessage(await SIMULATORS[simulator]!.run(seed)),
  );
}
