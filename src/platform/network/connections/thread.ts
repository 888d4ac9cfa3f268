import { Worker } from "node:worker_threads";
import { programUrl } from "../../programs.ts";
import type { ConnectionsOptions, FromWorker, ToWorker } from "./messages.ts";

export interface ConnectionsThreadOptions extends ConnectionsOptions {
  /** To those who would free these clients; may be lost. */
  readonly send: (datagram: Uint8Array) => void;
  readonly onFreed: (of: string, connections: number) => void;
  readonly log: (line: string) => void;
}

/**
 * The thread that lists connections and frees clients. It starts with the first order, and again when it has exited.
 */
export class ConnectionsThread {
  readonly #options: ConnectionsThreadOptions;
  #worker: Worker | null = null;
  #isClosed = false;

  constructor(options: ConnectionsThreadOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#worker !== null;
  }

  send(message: ToWorker): void {
    if (this.#isClosed) return;
    this.#worker ??= this.#start();
    this.#worker.postMessage(message);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#worker?.terminate();
  }

  #start(): Worker {
    const { reports, send, onFreed, log } = this.#options;
    const workerData: ConnectionsOptions = { reports };
    const worker = new Worker(programUrl("connectionsWorker"), {
      execArgv: ["--disable-warning=ExperimentalWarning"],
      workerData,
    });
    worker.unref();
    worker.on("message", (message: FromWorker) => {
      if (message.kind === "changes") for (const datagram of message.datagrams) send(datagram);
      else if (message.kind === "freed") onFreed(message.of, message.connections);
      else log(`clients that wait during a failover will not be freed: ${message.problem}`);
    });
    worker.on("error", (error: Error) => {
      log(`the connection tracking thread exited: ${error.message}`);
      this.#worker = null;
    });
    return worker;
  }
}
