import type { PollIntervals } from "../../model/fault-times.ts";
import { monotonicMs, clampTimerMs } from "../../platform/clock.ts";
import type { Failure, Health } from "../resource-type.ts";

export interface HealthPollsOptions {
  /** Rejects when it fails or does not answer in time: that counts as a failed check. */
  readonly looksAlive: () => Promise<Health>;
  readonly isAlive: () => Promise<Health>;
  readonly intervals: () => PollIntervals;
  /** The resource waits for its storage, so a failed check implies nothing about it. */
  readonly isExcused: () => boolean;
  /** @param count of failures in a row, this one included */
  readonly onFailed: (failure: Failure, count: number) => void;
  /** A check passed after one that had failed. */
  readonly onRecovered: () => void;
}

interface FailedCheck extends Failure {
  readonly entry: "LooksAlive" | "IsAlive";
}

/**
 * LooksAlive and IsAlive of one resource (Windows: restart and failover policy): LooksAlive false makes it ask IsAlive
 * at once. A check that failed is repeated at the shorter of the two intervals. One call at a time.
 */
export class HealthPolls {
  readonly #options: HealthPollsOptions;
  #timer: NodeJS.Timeout | null = null;
  #looksAliveAtMs = 0;
  #isAliveAtMs = 0;
  /** The failed check; null = the last check passed. */
  #failed: FailedCheck | null = null;
  #failures = 0;
  #polling = false;
  #stopped = false;

  constructor(options: HealthPollsOptions) {
    this.#options = options;
  }

  /** Begins, or begins again with changed intervals. */
  start(): void {
    const { looksAliveMs, isAliveMs } = this.#options.intervals();
    this.#looksAliveAtMs = monotonicMs() + looksAliveMs;
    this.#isAliveAtMs = monotonicMs() + isAliveMs;
    if (!this.#polling) this.#schedule();
  }

  /** Asks IsAlive now. A check that has failed keeps its pace, because failures are counted. */
  checkNow(): void {
    if (this.#polling || this.#failed !== null) return;
    this.#isAliveAtMs = monotonicMs();
    this.#schedule();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #schedule(): void {
    if (this.#stopped) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    const nextMs = Math.min(this.#looksAliveAtMs, this.#isAliveAtMs);
    this.#timer = setTimeout(() => void this.#poll(), clampTimerMs(Math.ceil(nextMs - monotonicMs())));
  }

  async #poll(): Promise<void> {
    this.#polling = true;
    const wasExcused = this.#options.isExcused();
    const thorough = this.#failed === null ? monotonicMs() >= this.#isAliveAtMs : this.#failed.entry === "IsAlive";
    const failed = thorough ? await this.#ask("IsAlive", this.#options.isAlive) : await this.#askBoth();
    this.#polling = false;
    if (this.#stopped) return;
    const hadFailed = this.#failed !== null;
    this.#failed = failed;
    const counts = failed !== null && (failed.isFinal === true || !(wasExcused || this.#options.isExcused()));
    this.#failures = counts ? this.#failures + 1 : 0;
    if (counts) this.#options.onFailed(failed, this.#failures);
    else if (failed === null && hadFailed) this.#options.onRecovered();
    const { looksAliveMs, isAliveMs } = this.#options.intervals();
    const nowMs = monotonicMs();
    if (thorough || failed !== null) this.#isAliveAtMs = nowMs + isAliveMs;
    // A thorough check counts as a cheap one as well.
    this.#looksAliveAtMs = nowMs + looksAliveMs;
    this.#schedule();
  }

  async #askBoth(): Promise<FailedCheck | null> {
    let answered = false;
    const cheap = await this.#ask("LooksAlive", async () => {
      const health = await this.#options.looksAlive();
      answered = true;
      return health;
    });
    if (cheap === null || this.#stopped) return null;
    // Make no second call after one that threw or hangs: the calls would overlap.
    if (!answered) return cheap;
    return this.#ask("IsAlive", this.#options.isAlive);
  }

  async #ask(entry: FailedCheck["entry"], call: () => Promise<Health>): Promise<FailedCheck | null> {
    try {
      const health = await call();
      if (health === true) return null;
      if (typeof health === "object" && health !== null) return { ...health, entry };
      return { entry, reason: `${entry} reports that the resource is not alive` };
    } catch (error) {
      return { entry, reason: `${entry} failed: ${error instanceof Error ? error.message : String(error)}` };
    }
  }
}
