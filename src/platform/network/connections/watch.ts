import { monotonicMs } from "../../clock.ts";
import { KnownConnections } from "./records.ts";
import { ConnectionsThread } from "./thread.ts";

export interface ConnectionWatchOptions {
  /** To all other nodes; may be lost. */
  readonly send: (datagram: Uint8Array) => void;
  readonly log: (line: string) => void;
}

/**
 * To start the thread takes more processor time than all the rest of a failover, so the role comes first. If a hanging
 * client were reset before the role's server runs, its next connection would only be refused.
 */
const THREAD_AFTER_MS = 300;

/**
 * Frees clients that wait for a node that is gone: nodes exchange the connections of their roles' addresses, and the
 * node that takes an address over makes the clients of its former owner notice. A node without an address has no thread
 * for it.
 */
export class ConnectionWatch {
  readonly #thread: ConnectionsThread;
  readonly #known = new KnownConnections();
  #own: readonly string[] = [];
  /** The list that was last sent to the thread. */
  #reported: readonly string[] = [];
  #starting: NodeJS.Timeout | undefined;

  constructor({ send, log }: ConnectionWatchOptions) {
    this.#thread = new ConnectionsThread({
      reports: "changed",
      send,
      log,
      onFreed: (address, connections) =>
        log(`clients of ${address} were notified that its last owner is gone (connections: ${connections})`),
    });
  }

  /** All addresses that roles of this node have or are about to have. */
  own(addresses: readonly string[]): void {
    this.#own = addresses;
    if (this.#thread.isRunning) this.#report();
    else this.#starting ??= setTimeout(() => this.#report(), THREAD_AFTER_MS).unref();
  }

  #report(): void {
    const addresses = this.#own;
    const added = addresses.filter((address) => !this.#reported.includes(address));
    this.#reported = addresses;
    this.#starting = undefined;
    if (!this.#thread.isRunning && addresses.length === 0) return;
    this.#thread.send({ kind: "own", addresses });
    for (const address of added) {
      const records = this.#known.take(address);
      if (records.length > 0) this.#thread.send({ kind: "free", address, records });
    }
  }

  /** Another node's report of its connections. */
  heard(datagram: Uint8Array): void {
    this.#known.learn(datagram, monotonicMs());
  }

  close(): Promise<void> {
    clearTimeout(this.#starting);
    return this.#thread.close();
  }
}
