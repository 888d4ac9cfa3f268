import { createConnection } from "node:net";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { monotonicMs, sleepMs } from "../platform/clock.ts";

/** The framing of QMP and the guest agent's protocol: one JSON object on each line, and answers matched by `id`. */

export type Message = Readonly<Record<string, unknown>>;

/** The peer has answered with an error. Any other failure leaves it open whether the command was executed. */
export class CommandRefused extends Error {}

/** The longest answers, such as QEMU's schema, have some hundred KiB. A guest controls what its agent sends. */
const LINE_MAX = 4 * 1024 ** 2;
const RETRY_MS = 10;

/**
 * Connects to a Unix socket that may not exist yet.
 *
 * @throws the error of the last attempt, after `limitMs` or when `signal` is aborted
 */
export async function connectWithin(path: string, limitMs: number, signal?: AbortSignal): Promise<Socket> {
  const deadline = monotonicMs() + limitMs;
  for (;;) {
    try {
      return await new Promise<Socket>((resolve, reject) => {
        const socket = createConnection(path, () => resolve(socket)).once("error", reject);
      });
    } catch (error) {
      if (monotonicMs() >= deadline || signal?.aborted === true) throw error;
      await sleepMs(RETRY_MS, signal);
    }
  }
}

/** One connection. */
export class JsonLines {
  readonly #stream: Duplex;
  readonly #peer: string;
  readonly #waiting = new Map<string, (answer: Message | Error) => void>();
  /** A guest agent may answer a request of an earlier connection, even one from another node. */
  readonly #prefix = Math.random().toString(36).slice(2, 10);
  #count = 0;

  /**
   * @param peer the subject of error messages: "QEMU"
   * @param onOther gets the messages that answer no waiting request
   */
  constructor(stream: Duplex, peer: string, onOther: (message: Message) => void = () => {}) {
    this.#stream = stream;
    this.#peer = peer;
    let rest = "";
    stream.setEncoding("utf8").on("data", (text: string) => {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      if (rest.length > LINE_MAX) rest = "";
      for (const message of lines.flatMap(parse)) (this.#waiting.get(message["id"] as string) ?? onOther)(message);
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
    const id = `${this.#prefix}-${++this.#count}`;
    return new Promise((resolve, reject) => {
      const settle = (answer: Message | Error): void => {
        clearTimeout(timer);
        this.#waiting.delete(id);
        if (answer instanceof Error) reject(answer);
        else if ("return" in answer) resolve(answer["return"] as Answer);
        else reject(new CommandRefused(`${this.#peer} refused ${command}: ${(answer["error"] as Message)?.["desc"]}`));
      };
      const late = (): void => settle(new Error(`${this.#peer} did not answer ${command} within ${limitMs / 1_000} s`));
      const timer = setTimeout(late, limitMs);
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

function parse(line: string): Message[] {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === "object" && value !== null ? [value as Message] : [];
  } catch {
    return [];
  }
}
