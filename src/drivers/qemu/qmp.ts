import type { ChildProcess } from "node:child_process";
import type { Duplex } from "node:stream";
import { fieldsOf } from "../../model/text/untrusted.ts";
import { connectWithin, joined, JsonLines } from "./json-lines.ts";

export type QmpListener = (name: string, data: Record<string, unknown>) => void;

const COMMAND_LIMIT_MS = 10_000;

/** A client of the QEMU VM Protocol. */
export class Qmp {
  /** Only for passing files. */
  readonly stream: Duplex;
  readonly #lines: JsonLines;
  readonly #listeners = new Set<QmpListener>();

  private constructor(stream: Duplex) {
    this.stream = stream;
    this.#lines = new JsonLines(stream, "QEMU", ({ event, data }) => {
      if (typeof event !== "string") return;
      for (const listener of this.#listeners) listener(event, fieldsOf(data));
    });
  }

  /**
   * Waits for the socket to appear, and for QEMU to serve it. A socket serves one client at a time.
   *
   * @param limitMs for each of the two
   * @throws Error after that time, or when `signal` is aborted before the socket exists
   */
  static async connect(socketPath: string, limitMs: number, signal?: AbortSignal): Promise<Qmp> {
    return Qmp.over(await connectWithin(socketPath, limitMs, signal), limitMs);
  }

  /** The same on the standard input and output of a process. */
  static overPipes({ stdin, stdout }: ChildProcess, limitMs: number): Promise<Qmp> {
    return Qmp.over(joined(stdout!, stdin!), limitMs);
  }

  /** The same on a stream that is open already. */
  static async over(stream: Duplex, limitMs: number): Promise<Qmp> {
    const qmp = new Qmp(stream);
    try {
      await qmp.execute("qmp_capabilities", { enable: ["oob"] }, { limitMs });
      return qmp;
    } catch (error) {
      qmp.close();
      throw error;
    }
  }

  /**
   * @param options `limitMs` is 10 s by default. `oob` overtakes commands that hang; few commands allow it
   * @throws CommandRefused with QEMU's reason. After any other Error the command may still be executed
   */
  execute<T>(command: string, args?: object, options: { limitMs?: number; oob?: boolean } = {}): Promise<T> {
    const { limitMs = COMMAND_LIMIT_MS, oob = false } = options;
    return this.#lines.request(oob ? "exec-oob" : "execute", command, args, limitMs);
  }

  /** @returns what removes the listener */
  onEvent(listener: QmpListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Commands that wait are rejected. QEMU keeps running. */
  close(): void {
    this.#lines.close();
  }
}
