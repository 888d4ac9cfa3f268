import { unansweredWrite } from "../drivers/storage/file-system.ts";
import { WRITE_LIMIT_MS } from "../model/fault-times.ts";
import { RunningTime } from "../model/running-time.ts";
import { STORAGE_STALL_MS } from "../model/storage/outage.ts";
import type { Failure, ResourceContext } from "../monitor/resource-type.ts";
import { monotonicMs, PollLimit, withinMs } from "../platform/clock.ts";

const POLL_MS = 250;

type Context = Pick<ResourceContext, "storageVerdict" | "setStatus" | "warn" | "log" | "signal">;

/** The periodic write to a cluster disk. One that waits cannot be killed, so the next check continues with it. */
export class WriteCheck {
  readonly #context: Context;
  #pending: Promise<string | null> | null = null;
  /** Since the write began, or last counted as failed. */
  #waited = new RunningTime(0);
  #beganAtMs = 0;
  #isStalled = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Whether a write is overdue. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  /**
   * Returns after about {@link WRITE_LIMIT_MS} at most.
   *
   * @param write has no time limit, and resolves with its problem as a clause, or null
   */
  async run(write: () => Promise<string | null>): Promise<Failure | "written" | "waits"> {
    const context = this.#context;
    const pending = (this.#pending ??= this.#begin(write));
    for (const call = new PollLimit(WRITE_LIMIT_MS); !context.signal.aborted;) {
      const reason = await withinMs(pending, POLL_MS, undefined);
      if (reason !== undefined) return reason === null ? "written" : { reason };
      const waitedMs = this.#waited.read(monotonicMs());
      const verdict = context.storageVerdict;
      if (waitedMs >= STORAGE_STALL_MS) this.#setStalled(true);
      if (verdict === "leave" || (verdict === null && (call.isOver || waitedMs >= WRITE_LIMIT_MS))) {
        this.#waited = new RunningTime(monotonicMs());
        return { reason: unansweredWrite(monotonicMs() - this.#beganAtMs), isFinal: verdict === "leave" };
      }
      if (call.isOver) break;
    }
    return "waits";
  }

  #begin(write: () => Promise<string | null>): Promise<string | null> {
    this.#beganAtMs = monotonicMs();
    this.#waited = new RunningTime(this.#beganAtMs);
    return write().finally(() => {
      this.#pending = null;
      this.#setStalled(false);
    });
  }

  #setStalled(storageStalled: boolean): void {
    const context = this.#context;
    if (storageStalled === this.#isStalled || context.signal.aborted) return;
    this.#isStalled = storageStalled;
    context.setStatus({ storageStalled });
    if (storageStalled) context.warn(unansweredWrite(STORAGE_STALL_MS));
    else context.log(`the write has returned after ${Math.round((monotonicMs() - this.#beganAtMs) / 1_000)} s`);
  }
}
