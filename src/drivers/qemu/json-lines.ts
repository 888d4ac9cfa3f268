import { createConnection } from "node:net";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { Readable, Writable } from "node:stream";
import { fieldsOf, parseFields, printable } from "../../model/text/untrusted.ts";
import { HangTimer, PollLimit, sleepMs } from "../../platform/clock.ts";
import { readLines } from "../../platform/fair-reading.ts";

/** The framing of QMP: one JSON object on each line, and answers matched by `id`. */

export type Message = Readonly<Record<string, unknown>>;

/** The peer has answered with an error. Any other failure leaves it open whether the command was executed. */
export class CommandRefused extends Error {}

/** The longest answers, such as QEMU's schema, have some hundred KiB. */
const LINE_MAX = 4 * 1024 ** 2;
const RETRY_MS = 10;
/** QEMU's reasons can name several paths. */
const REASON_MAX = 2_000;

/**
 * Connects to a Unix socket that may not exist yet.
 *
 * @throws the error of the last attempt, after `limitMs` or when `signal` is aborted
 */
export async function connectWithin(path: string, limitMs: number, signal?: AbortSignal): Promise<Socket> {
  const limit = new PollLimit(limitMs);
  for (;;) {
    try {
      return await new Promise<Socket>((resolve, reject) => {
        const socket = createConnection(path, () => resolve(socket)).once("error", reject);
      });
    } catch (error) {
      if (limit.isOver || signal?.aborted === true) throw error;
      await sleepMs(RETRY_MS, signal);
    }
  }
}

/** Makes the ids of one connection. A guest agent may answer a request of an earlier one, even from another node. */
export function requestIds(): () => string {
  const prefix = Math.random().toString(36).slice(2, 10);
  let count = 0;
  return () => `${prefix}-${++count}`;
}

/** One connection. A line that is too long or not a JSON object closes it: a healthy QEMU sends none. */
export class JsonLines {
  readonly #stream: Duplex;
  readonly #peer: string;
  readonly #waiting = new Map<string, (answer: Message | Error) => void>();
  readonly #nextId = requestIds();

  /**
   * @param peer the subject of error messages: "QEMU"
   * @param onOther gets the messages that answer no waiting request
   */
  constructor(stream: Duplex, peer: string, onOther: (message: Message) => void = () => {}) {
    this.#stream = stream;
    this.#peer = peer;
    readLines(stream, LINE_MAX, (line) => {
      const message = parseFields(line);
      if (message === null) this.close();
      else (this.#waiting.get(message["id"] as string) ?? onOther)(message);
    });
    stream.on("error", () => stream.destroy());
    stream.on("close", () => {
      for (const settle of this.#waiting.values()) settle(this.#closed());
    });
  }

  get isClosed(): boolean {
    return this.#stream.destroyed;
  }

  /**
   * @param verb `execute` or `exec-oob`
   * @throws CommandRefused, or Error after `limitMs` or when the connection closes
   */
  request<Answer>(verb: string, command: string, args: object | undefined, limitMs: number): Promise<Answer> {
    if (this.isClosed) return Promise.reject(this.#closed());
    const id = this.#nextId();
    return new Promise((resolve, reject) => {
      const settle = (answer: Message | Error): void => {
        timer.stop();
        this.#waiting.delete(id);
        if (answer instanceof Error) reject(answer);
        else if ("return" in answer) resolve(answer["return"] as Answer);
        else reject(new CommandRefused(`${this.#peer} refused ${command}: ${reasonIn(answer)}`));
      };
      const late = (): void => settle(new Error(`${this.#peer} did not answer ${command} within ${limitMs / 1_000} s`));
      const timer = new HangTimer(late, limitMs);
      this.#waiting.set(id, settle);
      this.#stream.write(`${JSON.stringify({ [verb]: command, arguments: args, id })}\n`);
    });
  }

  /** Requests that wait are rejected. */
  close(): void {
    this.#stream.destroy();
  }

  #closed(): Error {
    return new Error(`the connection to ${this.#peer} is closed`);
  }
}

function reasonIn(answer: Message): string {
  const { desc } = fieldsOf(answer["error"]);
  return typeof desc === "string" ? printable(desc, REASON_MAX) : "it gave no reason";
}

export function joined(readable: Readable, writable: Writable): Duplex {
  // Node documents this form, but its type declarations have it only for web streams.
  return Duplex.from({ readable, writable } as never);
}
