import { withinMs } from "../../platform/clock.ts";
import { readInTurns } from "../../platform/fair-reading.ts";
import type { Child } from "../../platform/run.ts";
import { lastLineOf } from "./role-output.ts";

const TAIL_CHARACTERS = 8192;
/** A background child may keep the output open forever. */
const REST_LIMIT_MS = 100;

/** The end of what a short-lived program writes: it belongs into a reason, not into the log of its role. */
export class CapturedOutput {
  readonly #child: Child;
  readonly #closed: Promise<void>;
  #text = "";

  constructor(child: Child) {
    this.#child = child;
    this.#closed = new Promise((resolve) => child.once("close", () => resolve()));
    for (const stream of [child.stdout, child.stderr]) {
      if (!stream) continue;
      readInTurns(
        stream.setEncoding("utf8"),
        (text: string) => (this.#text = (this.#text + text).slice(-TAIL_CHARACTERS)),
      );
      stream.on("error", () => undefined);
    }
  }

  /** To be called when the program has exited. */
  async text(): Promise<string> {
    await withinMs(this.#closed, REST_LIMIT_MS, undefined);
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
    return this.#text;
  }

  /** The same for its last line. */
  async lastLine(): Promise<string | null> {
    return lastLineOf(await this.text());
  }
}
