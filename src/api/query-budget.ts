import { MusterError } from "../model/errors.ts";
import type { RunSliced } from "../model/sliced.ts";
import { runInSlices } from "../platform/slices.ts";

/** Processor time that a user can spend at once, and the share of the time by which it is replenished. */
const BURST_MS = 5_000;
const SHARE = 0.2;
/** Requests of one user that wait for a turn. */
const WAITING_MAX = 256;

interface Account {
  leftMs: number;
  updatedAtMs: number;
  readonly waiting: (() => void)[];
}

/**
 * Shares the main thread between callers. One request, or one slice of a long query, runs per turn of the event loop,
 * and callers take turns. Each is charged the processor time of its turns.
 */
export class QueryBudget {
  /** By user. An account is dropped when it is idle and full. */
  readonly #accounts = new Map<string, Account>();
  /** Accounts with waiting requests, the next one first. */
  readonly #queue: Account[] = [];
  #isScheduled = false;

  /**
   * Resolves when the caller may continue.
   *
   * @param user null = an administrator, who takes turns but has no limit
   * @throws MusterError MUSTER_BUSY when the user's budget is spent
   */
  async turn(user: string | null): Promise<void> {
    const account = this.#accountOf(user ?? "");
    if (user !== null && account.leftMs <= 0)
      throw new MusterError("MUSTER_BUSY", {
        what: `The query budget of '${user}'`,
        limit: `${BURST_MS} ms of processor time`,
      });
    if (user !== null && account.waiting.length >= WAITING_MAX)
      throw new MusterError("MUSTER_BUSY", { what: `The request queue of '${user}'`, limit: WAITING_MAX });
    await new Promise<void>((resolve) => {
      if (account.waiting.push(resolve) === 1) this.#queue.push(account);
      this.#schedule();
    });
  }

  /** Runs long queries of this caller. */
  runner(user: string | null): RunSliced {
    return (work) => runInSlices(work, () => this.turn(user));
  }

  #accountOf(user: string): Account {
    const nowMs = performance.now();
    for (const [name, account] of this.#accounts) {
      account.leftMs = Math.min(BURST_MS, account.leftMs + (nowMs - account.updatedAtMs) * SHARE);
      account.updatedAtMs = nowMs;
      if (name !== user && account.leftMs === BURST_MS && account.waiting.length === 0) this.#accounts.delete(name);
    }
    return (
      this.#accounts.get(user) ??
      this.#accounts.set(user, { leftMs: BURST_MS, updatedAtMs: nowMs, waiting: [] }).get(user)!
    );
  }

  /** Node runs all promise reactions between two immediates, so the second one sees what the turn has cost. */
  #schedule(): void {
    const [account] = this.#queue;
    if (this.#isScheduled || account === undefined) return;
    this.#isScheduled = true;
    let before: NodeJS.CpuUsage | undefined;
    setImmediate(() => {
      before = process.threadCpuUsage();
      this.#queue.shift();
      account.waiting.shift()!();
      if (account.waiting.length > 0) this.#queue.push(account);
    });
    setImmediate(() => {
      const { user, system } = process.threadCpuUsage(before);
      account.leftMs -= (user + system) / 1_000;
      this.#isScheduled = false;
      this.#schedule();
    });
  }
}
