import { Worker } from "node:worker_threads";
import { programUrl } from "../../platform/programs.ts";
import type { FromWorker, ToWorker, WorkerOptions } from "./messages.ts";

export interface HistoryThreadOptions {
  readonly worker: WorkerOptions;
  /** The thread exits after this much idle time. */
  readonly restMs: number;
  readonly closeMs?: number;
  readonly onMessage: (message: FromWorker) => void;
  /** The thread exited unexpectedly. */
  readonly onFailure: (problem: string) => void;
}

const CLOSE_MS = 2_000;

/**
 * The thread of the history, which is there only while it has work: in most hours of a cluster nothing happens, and a
 * thread takes 8 MB. The next one begins when the last one has closed the files.
 */
export class HistoryThread {
  readonly #options: HistoryThreadOptions;
  #worker: Worker | null = null;
  /** For the next thread; null = the present one has not been asked to close. */
  #waiting: ToWorker[] | null = null;
  #rest: NodeJS.Timeout | undefined;
  #exited: Promise<void> = Promise.resolve();

  constructor(options: HistoryThreadOptions) {
    this.#options = options;
  }

  /** Whether a message would be taken without a new thread. */
  get isAwake(): boolean {
    return this.#worker !== null && this.#waiting === null;
  }

  /** Resolves when the files are open, or cannot be opened. */
  async open(): Promise<void> {
    const worker = this.#wake();
    await Promise.race([this.#exited, new Promise((resolve) => worker.once("message", resolve))]);
  }

  post(message: ToWorker): void {
    if (this.#waiting === null) this.#wake().postMessage(message);
    else this.#waiting.push(message);
  }

  /** Posted messages are written first, unless that takes too long. */
  async close(): Promise<void> {
    const limit = setTimeout(() => void this.terminate(), this.#options.closeMs ?? CLOSE_MS);
    while (this.#worker !== null) {
      this.#end();
      await this.#exited;
    }
    clearTimeout(limit);
  }

  /** Posted messages are lost. */
  async terminate(): Promise<void> {
    if (this.#worker === null) return;
    this.#waiting = [];
    await this.#worker.terminate();
  }

  #wake(): Worker {
    clearTimeout(this.#rest);
    this.#rest = setTimeout(() => this.#end(), this.#options.restMs).unref();
    return (this.#worker ??= this.#start());
  }

  #end(): void {
    if (!this.isAwake) return;
    this.#waiting = [];
    this.#worker!.postMessage({ type: "close" } satisfies ToWorker);
  }

  #start(): Worker {
    const { worker: workerData, onMessage, onFailure } = this.#options;
    const worker = new Worker(programUrl("historyWorker"), {
      workerData,
      execArgv: ["--disable-warning=ExperimentalWarning"],
    });
    worker.on("message", onMessage);
    worker.on("error", (error: Error) => onFailure(error.message));
    worker.once("exit", () => {
      const waiting = this.#waiting;
      this.#worker = null;
      this.#waiting = null;
      if (waiting === null) onFailure("its thread exited");
      else for (const message of waiting) this.post(message);
    });
    this.#exited = new Promise((resolve) => worker.once("exit", () => resolve()));
    return worker;
  }
}
