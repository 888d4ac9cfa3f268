import type { ClientRequest, IncomingMessage } from "node:http";
import { MusterError } from "../model/errors.ts";
import type { ErrorBody } from "../model/errors.ts";
import type { Done } from "../model/explanations.ts";
import type { DatabaseOperation } from "../model/inputs.ts";
import { LINE_LENGTH_MAX, lineTooLong } from "../model/lines.ts";

/** A request whose body is still being written, and its answer. */
export interface Exchange {
  readonly request: ClientRequest;
  readonly response: IncomingMessage;
}

/** A node closes a request after five minutes. */
const RENEW_MS = 60_000;
const WAITING_MAX = 10_000;

interface Waiting {
  readonly line: string;
  readonly resolve: (done: Done) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Writes batches to the Cluster Database, one after the other, over a connection that stays open. After a connection is
 * lost, the next batch makes a new one. No batch is ever sent twice.
 */
export class DatabaseWriter {
  readonly #open: () => Promise<Exchange>;
  readonly #limitMs: number;
  /** The first is under way. */
  readonly #waiting: Waiting[] = [];
  #request: ClientRequest | null = null;
  #renewAtMs = 0;
  #sentAtMs = 0;

  /** Use `ClusterClient.writer`. @param limitMs longest wait for an answer */
  constructor(open: () => Promise<Exchange>, limitMs: number) {
    this.#open = open;
    this.#limitMs = limitMs;
  }

  /**
   * Resolves when a majority has the batch on disk.
   *
   * @throws MusterError MUSTER_TIMEOUT when its answer is late or lost, so that it may still take effect. After other
   *   errors, nothing was changed
   */
  write(operations: readonly DatabaseOperation[]): Promise<Done> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.length >= WAITING_MAX)
        throw new MusterError("MUSTER_BUSY", { what: "The queue of this writer", limit: WAITING_MAX });
      const line = JSON.stringify({ operations });
      // The node would close the connection while the line is still being sent, and its reason could be lost.
      if (line.length > LINE_LENGTH_MAX) throw lineTooLong();
      if (this.#waiting.push({ line, resolve, reject }) === 1) this.#sendNext();
    });
  }

  /** An idle writer must not keep the process alive. */
  #sendNext(): void {
    const next = this.#waiting[0];
    if (next === undefined) return void this.#request?.socket?.unref();
    if (this.#request !== null && performance.now() < this.#renewAtMs) {
      this.#request.socket?.ref();
      this.#sentAtMs = performance.now();
      return void this.#request.write(`${next.line}\n`);
    }
    this.#request?.destroy();
    this.#request = null;
    this.#open().then(
      (exchange) => this.#use(exchange),
      (error: unknown) => this.#fail(error),
    );
  }

  #use({ request, response }: Exchange): void {
    this.#request = request;
    this.#renewAtMs = performance.now() + RENEW_MS;
    let answer = "";
    response.setEncoding("utf8").on("data", (text: string) => {
      answer += text;
      if (!answer.endsWith("\n")) return;
      this.#onAnswer(answer);
      answer = "";
    });
    const lose = (): void => {
      request.destroy();
      if (this.#request !== request) return;
      this.#request = null;
      const timeoutMs = Math.round(performance.now() - this.#sentAtMs);
      const next = "The connection was closed. Read the keys before you repeat the batch.";
      this.#fail(new MusterError("MUSTER_TIMEOUT", { timeoutMs, next }));
    };
    response.on("close", lose).socket.setTimeout(this.#limitMs, lose);
    this.#sendNext();
  }

  #onAnswer(line: string): void {
    let answer: Done | { readonly error: ErrorBody };
    try {
      answer = JSON.parse(line) as typeof answer;
    } catch {
      return void this.#request?.destroy();
    }
    if ("error" in answer) {
      // The node may close the exchange with any other error.
      if (answer.error.code !== "MUSTER_CONDITION_FAILED") this.#renewAtMs = 0;
      return this.#fail(MusterError.fromBody(answer.error));
    }
    this.#waiting.shift()?.resolve(answer);
    this.#sendNext();
  }

  #fail(error: unknown): void {
    this.#waiting.shift()?.reject(error);
    this.#sendNext();
  }
}
