import { constants } from "node:fs";
import { open, statfs } from "node:fs/promises";
import type { FileHandle } from "node:fs/promises";
import { dirname } from "node:path";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import { RunningTime } from "../../model/running-time.ts";
import { muster } from "../../model/text/quote.ts";
import { sleepMs } from "../../platform/clock.ts";

export interface DiskWatchOptions {
  /** The name of this node. */
  readonly node: string;
  /** A file of its own in the directory of the node. */
  readonly path: string;
  /** The property DiskTimeout, ms. */
  readonly limitMs: () => number;
  /**
   * How long the disks of the other nodes in the view have not answered, ms; null = that one is not known. Without
   * others no node could do better.
   */
  readonly others: () => Promise<readonly (number | null)[]>;
  readonly onDead: (reason: string) => void;
}

const EVERY_MS = 1_000;
/** Free space is checked once per this many writes. */
const FREE_SPACE_EVERY = 4;
const TOGETHER_MS = 500;
/** A brief slowdown of the disk is not reported. */
const SLOW_MS = 3_000;
const MIB = 1_048_576;
/** With less, the next change of the database or of a log may fail. */
const FREE_MIN_BYTES = 8 * MIB;

/**
 * A disk that stalls is noticed although nothing is written: the programs on it may be silent. One small write
 * each second reaches the disk before it counts; Node makes it in a thread of its own, and there is one at a time.
 */
export class DiskWatch {
  readonly #options: DiskWatchOptions;
  #file: FileHandle | null = null;
  /** The times below are of this clock. */
  readonly #running = new RunningTime(0);
  #begunMs: number | null = null;
  #answeredMs = Number.NEGATIVE_INFINITY;
  #error: string | null = null;
  #freeBytes = Number.POSITIVE_INFINITY;
  /** Since when every write has failed. */
  #failsSinceMs: number | null = null;
  #writes = 0;
  #isAsking = false;
  #isClosed = false;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
  }

  /** @returns for how long no write has reached the disk, ms */
  waitsMs(nowMs: number): number {
    const sinceMs = this.#sinceMs;
    return sinceMs === null ? 0 : this.#running.read(nowMs) - sinceMs;
  }

  get #sinceMs(): number | null {
    return this.#failsSinceMs ?? this.#begunMs;
  }

  /** The end of a sentence that begins with the disk; null = it is healthy. */
  problem(nowMs: number): string | null {
    if (this.#error !== null) return `takes no writes: ${this.#error}`;
    if (this.waitsMs(nowMs) >= SLOW_MS) return "does not answer";
    return this.#freeBytes >= FREE_MIN_BYTES ? null : `is full: ${Math.floor(this.#freeBytes / MIB)} MiB are free`;
  }

  findings(nowMs: number): NodeFinding[] {
    const { node } = this.#options;
    const problem = this.problem(nowMs);
    return finding("disk", problem && `The disk of ${node} ${problem}.`, muster`node drain ${node}`);
  }

  /** To be called often. */
  tick(nowMs: number): void {
    const ranMs = this.#running.read(nowMs);
    if (this.#begunMs === null && ranMs - this.#answeredMs >= EVERY_MS) this.#write(ranMs);
    if (this.waitsMs(nowMs) > this.#options.limitMs() && !this.#isAsking) void this.#judge(nowMs);
  }

  close(): void {
    this.#isClosed = true;
    // A file that hangs is closed when its write returns.
    if (this.#begunMs === null) this.#closeFile();
  }

  #closeFile(): void {
    this.#file?.close().catch(() => undefined);
    this.#file = null;
  }

  #write(ranMs: number): void {
    this.#begunMs = ranMs;
    this.#writeOnce().then(
      () => this.#answered(null),
      (error: NodeJS.ErrnoException) => this.#answered(error.code ?? error.message),
    );
  }

  async #writeOnce(): Promise<void> {
    const { O_CREAT, O_WRONLY, O_DSYNC } = constants;
    this.#file ??= await open(this.#options.path, O_CREAT | O_WRONLY | O_DSYNC, 0o600);
    await this.#file.write("x", 0);
    // A write in place succeeds even on a full disk, so check the free space now and then.
    if (this.#writes++ % FREE_SPACE_EVERY !== 0) return;
    const space = await statfs(dirname(this.#options.path)).catch(() => null);
    if (space !== null) this.#freeBytes = space.bavail * space.bsize;
  }

  #answered(error: string | null): void {
    this.#answeredMs = this.#begunMs!;
    this.#failsSinceMs = error === null ? null : (this.#failsSinceMs ?? this.#begunMs);
    this.#begunMs = null;
    this.#error = error;
    if (this.#isClosed) this.#closeFile();
  }

  /** A stall of storage that all machines share is no reason to stop every role. */
  async #judge(nowMs: number): Promise<void> {
    this.#isAsking = true;
    const sinceMs = this.#sinceMs;
    try {
      const others = await this.#options.others();
      // Disks that stall together are not asked in the same moment.
      const healthyMs = this.#options.limitMs() / 2;
      if (this.#sinceMs !== sinceMs || !others.some((waitsMs) => waitsMs !== null && waitsMs < healthyMs)) return;
      // Nor do they recover in the same moment.
      await sleepMs(TOGETHER_MS);
      if (this.#sinceMs !== sinceMs || this.#isClosed) return;
      const what = this.#error === null ? "not answered" : `taken no writes (${this.#error})`;
      this.#options.onDead(
        `its disk has ${what} for ${Math.round(this.waitsMs(nowMs) / 1_000)} s (DiskTimeout), and others do`,
      );
    } finally {
      this.#isAsking = false;
    }
  }
}
