import { monotonicMs, sleepMs } from "../platform/clock.ts";
import { connectWithin, JsonLines } from "./json-lines.ts";

const LIMIT_MS = 3_000;
const RUN_LIMIT_MS = 10_000;
const LOOK_MS = 100;

/**
 * A client of qemu-ga. It keeps one connection: the agent executes the requests of a client that has left, and gives
 * their answers to the next. The guest controls all answers.
 */
export class GuestAgent {
  readonly #lines: JsonLines;

  private constructor(lines: JsonLines) {
    this.#lines = lines;
  }

  /** Connects to QEMU's socket. The agent need not run yet. */
  static async connect(socketPath: string): Promise<GuestAgent> {
    return new GuestAgent(new JsonLines(await connectWithin(socketPath, LIMIT_MS), "the guest agent"));
  }

  /** Whether the agent answers within 3 s. That proves only that the guest's kernel runs. */
  ping(): Promise<boolean> {
    return this.#execute("guest-ping").then(
      () => true,
      () => false,
    );
  }

  /** Sets the guest's clock to this node's. @throws Error */
  async setTime(): Promise<void> {
    await this.#execute("guest-set-time", { time: Date.now() * 1e6 });
  }

  /** Runs a program in the guest. @returns its output, whatever its exit code @throws Error after 10 s */
  async run(path: string, words: readonly string[]): Promise<string> {
    const { pid } = await this.#execute<{ pid: number }>("guest-exec", { path, arg: words, "capture-output": true });
    for (const deadline = monotonicMs() + RUN_LIMIT_MS; monotonicMs() < deadline;) {
      await sleepMs(LOOK_MS);
      const status = await this.#execute<{ exited: boolean; "out-data"?: unknown }>("guest-exec-status", { pid });
      if (status.exited) return Buffer.from(String(status["out-data"] ?? ""), "base64").toString();
    }
    throw new Error(`${path} did not exit within ${RUN_LIMIT_MS / 1_000} s`);
  }

  close(): void {
    this.#lines.close();
  }

  #execute<Answer>(command: string, args?: object): Promise<Answer> {
    return this.#lines.request("execute", command, args, LIMIT_MS);
  }
}
