import { stateAfter } from "../../model/file-servers/probe-results.ts";
import type { ProbeResult } from "../../model/file-servers/probe-results.ts";
import type { Share } from "../../model/file-servers/settings.ts";
import { monotonicMs } from "../../platform/clock.ts";

/** How many shares with a result are opened again in one round. It bounds the load of a server with hundreds. */
const ROUND_MAX = 4;
const OPEN_EVERY_MS = 60_000;
/** Samba logs every connection that it refuses, so the wait doubles for as long as the result is the same. */
const RETRY_MS = { first: 5_000, failed: 300_000, notChecked: 3_600_000 } as const;
const WAITING: ProbeResult = { kind: "waiting" };

/** A share, and whatever else makes an earlier result void when it changes. */
export interface Probed {
  readonly share: Share;
  readonly directory: string;
}

interface Entry {
  readonly share: Share;
  readonly signature: string;
  result: ProbeResult;
  dueMs: number;
  /** How often in a row it was not opened. */
  misses: number;
}

/** Decides when each share of a server is opened, one at a time, and keeps the results. */
export class ShareProbes {
  readonly #open: (share: Share) => Promise<ProbeResult>;
  readonly #now: () => number;
  /** By the id of the share. */
  #entries = new Map<number, Entry>();
  /** Counts the pauses. A probe that overlaps one may have met a server that was being changed. */
  #pauses = 0;
  #isPaused = false;
  #isRunning = false;
  #hasNews = false;

  constructor(open: (share: Share) => Promise<ProbeResult>, now = monotonicMs) {
    this.#open = open;
    this.#now = now;
  }

  /** undefined = the share is not tracked. */
  resultOf({ id }: Share): ProbeResult | undefined {
    return this.#entries.get(id)?.result;
  }

  /** Whether a probe has finished since the last call. */
  takeNews(): boolean {
    const hasNews = this.#hasNews;
    this.#hasNews = false;
    return hasNews;
  }

  /** Until the next {@link track}. What is changed meanwhile may repair a share, so those are due afterwards. */
  pause(): void {
    this.#isPaused = true;
    this.#pauses++;
    for (const entry of this.#entries.values()) if (entry.misses > 0) Object.assign(entry, { dueMs: 0, misses: 0 });
  }

  /** Sets the shares that are served. A new or changed one has no result. */
  track(served: readonly Probed[]): void {
    // Negative, so that the last change comes first: a command waits for it.
    const dueMs = -1 - this.#now();
    const entryOf = (probed: Probed): Entry => {
      const signature = JSON.stringify(probed);
      const known = this.#entries.get(probed.share.id);
      if (known?.signature === signature) return known;
      return { share: probed.share, signature, result: WAITING, dueMs, misses: 0 };
    };
    this.#entries = new Map(served.map((probed) => [probed.share.id, entryOf(probed)]));
    this.#isPaused = false;
  }

  /** Opens all shares without a result, and some others that are due. Does nothing while another round runs. */
  async round(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    for (let repeated = 0; !this.#isPaused;) {
      const [next] = [...this.#entries.values()].sort((one, other) => one.dueMs - other.dueMs);
      if (next === undefined || next.dueMs > this.#now()) break;
      if (next.result !== WAITING && repeated++ === ROUND_MAX) break;
      await this.#probe(next);
    }
    this.#isRunning = false;
  }

  async #probe(entry: Entry): Promise<void> {
    const pauses = this.#pauses;
    const open = (): Promise<ProbeResult> =>
      this.#open(entry.share).catch(() => ({ kind: "unclear", detail: "not-started" }));
    let result = await open();
    // A single failure raises no alarm.
    if (stateAfter(result) === "Failed" && stateAfter(entry.result) !== "Failed") result = await open();
    if (pauses !== this.#pauses) return;
    const misses = result.kind === "open" ? 0 : result.kind === entry.result.kind ? entry.misses + 1 : 1;
    const longestMs = stateAfter(result) === "Failed" ? RETRY_MS.failed : RETRY_MS.notChecked;
    const waitMs = misses === 0 ? OPEN_EVERY_MS : Math.min(longestMs, RETRY_MS.first * 2 ** (misses - 1));
    Object.assign(entry, { result, misses, dueMs: this.#now() + waitMs });
    this.#hasNews = true;
  }
}
