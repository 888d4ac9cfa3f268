import { Worker } from "node:worker_threads";
import type { WatchdogView } from "../../../model/views.ts";
import { programUrl } from "../../../platform/programs.ts";
import type { Permit, WatchdogOrder } from "./watchdog.ts";

/** Each is a call of the same method of the `WatchdogKeeper`. */
export type ToWatchdog =
  | { readonly type: "order"; readonly order: WatchdogOrder; readonly permit: Permit }
  | { readonly type: "tick"; readonly permit: Permit }
  | { readonly type: "close"; readonly isEmpty: boolean };

export interface WatchdogWorkerData {
  readonly realTimePriority: number | null;
  /** Becomes 1 when the thread has closed the device, or has exited. */
  readonly done: Int32Array;
}

export type FromWatchdog =
  /** `orders`: how many it has begun. */
  { readonly orders: number; readonly view: WatchdogView | null } | { readonly error: unknown };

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
  readonly #done = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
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
    this.#post({ type: "close", isEmpty });
    Atomics.wait(this.#done, 0, 0);
  }

  #start(): Worker {
    const { realTimePriority, onError } = this.#options;
    const workerData: WatchdogWorkerData = { realTimePriority, done: this.#done };
    const worker = new Worker(programUrl("watchdogWorker"), { workerData });
    worker.on("message", (message: FromWatchdog) => {
      if ("error" in message) onError(message.error);
      else if (message.orders === this.#orders) this.#show(message.view);
    });
    worker.on("error", (error) => {
      // It may have failed before it ran any of its own code.
      Atomics.store(this.#done, 0, 1);
      onError(error);
    });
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
