import { CROWD_MIN } from "../../consensus/log/gathering.ts";
import { ENTRIES_BYTES_MAX } from "../../consensus/log/types.ts";
import type { CommandOutcome } from "../../consensus/node/environment.ts";
import { MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import { monotonicMs } from "../../platform/clock.ts";

type Batch = Extract<Command, { readonly verb: "database.batch" }>;

/** @throws MusterError at once, or by its promise */
export type SendBatch = (batch: Batch, timeoutMs: number) => Promise<CommandOutcome>;

/** Longest wait for the batch before, and for its writers to come back. */
const WAIT_MS = 20;
/** A joined batch still fits in one datagram, and stays below the limit on operations. */
const BYTES_MAX = ENTRIES_BYTES_MAX / 2;
/** The core has refused an operation, and changed nothing. After all other errors, a batch must not be sent again. */
const REFUSALS: readonly string[] = ["MUSTER_INVALID_ARGUMENT", "MUSTER_LIMIT"];

interface Writer {
  readonly batch: Batch;
  readonly resolve: (outcome: CommandOutcome) => void;
  readonly reject: (error: unknown) => void;
}

interface Group {
  readonly writers: Writer[];
  readonly keys: Set<string>;
  readonly timeoutMs: number;
  readonly timer: NodeJS.Timeout;
  bytes: number;
}

/**
 * Group commit: batches that arrive while another one is under way become one batch, and so one entry of the log. Most
 * of what an update costs the members is its entry.
 *
 * Batches with conditions go alone, as they are meant to fail. Two that write the same key are never joined, so that
 * watchers see each value.
 */
export class JoinedBatches {
  readonly #send: SendBatch;
  #waiting: Group | null = null;
  #inProgress = 0;
  /** The writers of the last batch and those who waited for it: a client that writes in a loop will be back. */
  #crowd = { writers: 0, untilMs: 0 };

  constructor(send: SendBatch) {
    this.#send = send;
  }

  /** Resolves as if the batch had been sent alone, but others may have the same position in the log. */
  write(batch: Batch, timeoutMs: number): Promise<CommandOutcome> {
    if (!batch.operations.every(({ operation }) => operation === "set" || operation === "delete"))
      return this.#send(batch, timeoutMs);
    return new Promise((resolve, reject) => {
      const writer = { batch, resolve, reject };
      if (this.#waiting === null && this.#mayGo(1)) return void this.#commit([writer], timeoutMs);
      this.#join(writer, timeoutMs);
      if (this.#mayGo(this.#waiting!.writers.length)) this.#release();
    });
  }

  #mayGo(count: number): boolean {
    const { writers, untilMs } = this.#crowd;
    return this.#inProgress === 0 && (writers < CROWD_MIN || count >= writers || monotonicMs() >= untilMs);
  }

  #join(writer: Writer, timeoutMs: number): void {
    const { operations } = writer.batch;
    const bytes = Buffer.byteLength(JSON.stringify(operations));
    const before = this.#waiting;
    const fits =
      before?.timeoutMs === timeoutMs &&
      before.bytes + bytes <= BYTES_MAX &&
      !operations.some(({ key }) => before.keys.has(key));
    if (!fits) this.#release();
    const group = (this.#waiting ??= {
      writers: [],
      keys: new Set(),
      timeoutMs,
      timer: setTimeout(() => this.#release(), WAIT_MS),
      bytes: 0,
    } as Group);
    group.writers.push(writer);
    group.bytes += bytes;
    for (const { key } of operations) group.keys.add(key);
  }

  #release(): void {
    const group = this.#waiting;
    if (group === null) return;
    this.#waiting = null;
    clearTimeout(group.timer);
    void this.#commit(group.writers, group.timeoutMs);
  }

  async #commit(writers: readonly Writer[], timeoutMs: number): Promise<void> {
    this.#inProgress++;
    try {
      const outcome = await this.#send(joined(writers), timeoutMs);
      for (const { resolve } of writers) resolve(outcome);
    } catch (error) {
      if (writers.length > 1 && REFUSALS.includes(MusterError.from(error).code)) {
        // In halves, until the batch at fault is alone: one by one, they could fill the queue of commands.
        const half = writers.length >> 1;
        for (const some of [writers.slice(0, half), writers.slice(half)]) void this.#commit(some, timeoutMs);
      } else for (const { reject } of writers) reject(error);
    } finally {
      this.#inProgress--;
      const waiting = this.#waiting?.writers.length ?? 0;
      this.#crowd = { writers: writers.length + waiting, untilMs: monotonicMs() + WAIT_MS };
      if (this.#mayGo(waiting)) this.#release();
    }
  }
}

function joined(writers: readonly Writer[]): Batch {
  if (writers.length === 1) return writers[0]!.batch;
  return { verb: "database.batch", operations: writers.flatMap(({ batch }) => batch.operations) };
}
