import { Worker } from "node:worker_threads";
import type { WatchdogView } from "../../../model/views.ts";
import { programUrl } from "../../../platform/programs.ts";
import type { Permit, WatchdogOrder } from "./watchdog.ts";

/** Each is a call of the same method of the `WatchdogKeeper`. */
export type ToWatchdog =
  | { readonly type: "order"; readonly order: WatchdogOrder; readonly permit: Permit }
  | { readonly type: "tick"; readonly permit: Permit }
  | { readonly type: "close"; readonly isEmpty: boolean; readonly done: Int32Array };

export interface FromWatchdog {
  /** How many orders it has begun. */
  readonly orders: number;
  readonly view: WatchdogView | null;
}

export interface WatchdogThreadOptions {
  /** That of the lease's thread; null = normal scheduling. */
  readonly realTimePriority: number | null;
  readonly onChange: (view: WatchdogView | null) => void;
  readonly onError: (error: unknown) => void;
}

/** Short against the pause between two feedings. */
const TICK_MS = 50;

/**
 * Has another thread call the device, because a driver such as IPMI's waits for its controller, which must delay no
 * renewal. That thread has no timer. So the device is still not fed when the lease's thread stalls.
 */
export class WatchdogThread {
  readonly #options: WatchdogThreadOptions;
  /** Only a node with a watchdog has one. */
  #worker: Worker | null = null;
  #orders = 0;
  #view: WatchdogView | null = null;
  #tickedMs = Number.NEGATIVE_INFINITY;

  constructor(options: WatchdogThreadOptions) {
    this.#options = options;
  }

  order(order: WatchdogOrder, permit: Permit): void {
    if (order.device !== null) this.#worker ??= this.#start();
    if (this.#worker === null) return;
    this.#orders += 1;
    // No promise for a disk may rest on a device that is being stopped.
    if (this.#view !== null && (!order.isNeeded || order.device !== this.#view.device))
      this.#show({ ...this.#view, isCounting: false });
    this.#post({ type: "order", order, permit });
  }

  tick(nowMs: number, permit: Permit): void {
    if (this.#worker === null || nowMs < this.#tickedMs + TICK_MS) return;
    this.#tickedMs = nowMs;
    this.#post({ type: "tick", permit });
  }

  /** Blocks until it is done, because the other thread is terminated with this one. */
  close(isEmpty: boolean): void {
    if (this.#worker === null) return;
    const done = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    this.#post({ type: "close", isEmpty, done });
    Atomics.wait(done, 0, 0);
  }

  #start(): Worker {
    const { realTimePriority, onError } = this.#options;
    const worker = new Worker(programUrl("watchdogWorker"), { workerData: realTimePriority });
    worker.on("message", ({ orders, view }: FromWatchdog) => orders === this.#orders && this.#show(view));
    worker.on("error", onError);
    worker.unref();
    return worker;
  }

  #show(view: WatchdogView | null): void {
    this.#view = view;
    this.#options.onChange(view);
  }

  #post(message: ToWatchdog): void {
    this.#worker?.postMessage(message);
  }
}
