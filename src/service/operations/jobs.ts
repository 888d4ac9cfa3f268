import { MusterError } from "../../model/errors.ts";
import type { JobAnswer, JobControl, JobRequest } from "../../model/operations.ts";
import { HangTimer, monotonicMs, withinMs } from "../../platform/clock.ts";

/** An answer waits this long for the result, so short jobs take one RPC. */
const ANSWER_WITHIN_MS = 1_000;
/** A job whose caller has been silent for this long is cancelled, and its result is dropped. */
const ABANDONED_AFTER_MS = 60_000;
const JOBS_MAX = 512;

interface Job<Result> {
  readonly abort: AbortController;
  readonly result: Promise<Result>;
  fraction: number | null;
  waitsFor?: string;
  timer?: HangTimer;
}

/**
 * Work that this node does for a procedure, without a time limit. The caller polls, so no connection stays open, and
 * each side notices when the other one is gone.
 */
export class Jobs<Order, Result> {
  readonly #jobs = new Map<string, Job<Result>>();
  readonly #abandonedAfterMs: number;
  readonly #sinceMs = monotonicMs();

  constructor(abandonedAfterMs = ABANDONED_AFTER_MS) {
    this.#abandonedAfterMs = abandonedAfterMs;
  }

  /**
   * @param run does the work of a new job, and never throws
   * @throws MusterError MUSTER_BUSY
   */
  async answer(
    { id, start, repeatedAfterMs = 0, cancel }: JobRequest<Order>,
    run: (order: Order, control: JobControl) => Promise<Result>,
  ): Promise<JobAnswer<Result>> {
    // The service before this one may have got the first request, and done the job.
    const mayStart = repeatedAfterMs <= monotonicMs() - this.#sinceMs;
    if (start !== undefined && mayStart && !this.#jobs.has(id)) this.#start(id, (control) => run(start, control));
    const job = this.#jobs.get(id);
    if (job === undefined) return { kind: "unknown" };
    if (cancel === true) job.abort.abort();
    // A result is kept as well, because its answer can be lost.
    job.timer?.stop();
    job.timer = new HangTimer(() => {
      job.abort.abort();
      this.#jobs.delete(id);
    }, this.#abandonedAfterMs);
    job.timer.unref();
    const done = job.result.then((result) => ({ kind: "done", result }) as const);
    const answer = await withinMs(done, ANSWER_WITHIN_MS, null);
    return answer ?? { kind: "running", fraction: job.fraction, ...(job.waitsFor && { waitsFor: job.waitsFor }) };
  }

  /** Drops a finished job for which no caller will ask again. */
  forget(id: string): void {
    this.#jobs.get(id)?.timer?.stop();
    this.#jobs.delete(id);
  }

  #start(id: string, run: (control: JobControl) => Promise<Result>): void {
    if (this.#jobs.size >= JOBS_MAX)
      throw new MusterError("MUSTER_BUSY", { what: "This node", limit: `${JOBS_MAX} jobs in a minute` });
    const abort = new AbortController();
    const progress = (fraction: number): void => void (job.fraction = fraction);
    const waitsFor = (reason: string): void => void (job.waitsFor = reason);
    const result = Promise.resolve().then(() => run({ signal: abort.signal, progress, waitsFor }));
    const job: Job<Result> = { abort, result, fraction: null };
    this.#jobs.set(id, job);
  }
}
