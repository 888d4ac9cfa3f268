import type { ClusterNode } from "../../consensus/node/node.ts";
import type { Command } from "../../model/inputs.ts";
import type { SendOptions } from "./contract.ts";

const AFTER_REFUSAL_MS = 5_000;
/** The queue of commands also serves administrators. A later pass sends the rest. */
const WAITING_MAX = 32;

/** The commands of one controller. Passes ask for the same command until the state shows it, and it is sent once. */
export class Outbox {
  readonly #nowMs: () => number;
  readonly #node: Pick<ClusterNode, "command">;
  readonly #log: (line: string) => void;
  readonly #waiting = new Set<string>();
  readonly #notBeforeMs = new Map<string, number>();

  constructor(node: Pick<ClusterNode, "command">, nowMs: () => number, log: (line: string) => void) {
    this.#node = node;
    this.#nowMs = nowMs;
    this.#log = log;
  }

  /** See `Pass.send`. */
  send(command: Command, options: SendOptions = {}): Promise<boolean> {
    const { key = JSON.stringify(command), onceInMs = 0, afterRefusalMs = AFTER_REFUSAL_MS } = options;
    const nowMs = this.#nowMs();
    const wasPaused = this.#notBeforeMs.has(key);
    if (this.#waiting.has(key) || this.#waiting.size >= WAITING_MAX || nowMs < (this.#notBeforeMs.get(key) ?? nowMs))
      return Promise.resolve(false);
    // An expired pause is kept for a while, so that a refusal that repeats is logged only once.
    for (const [other, atMs] of this.#notBeforeMs)
      if (other === key || nowMs >= atMs + AFTER_REFUSAL_MS) this.#notBeforeMs.delete(other);
    this.#waiting.add(key);
    return new Promise((resolve) => {
      const done = (refusal: string | null): void => {
        this.#waiting.delete(key);
        const pauseMs = Math.max(onceInMs, refusal === null ? 0 : afterRefusalMs);
        if (pauseMs > 0) this.#notBeforeMs.set(key, nowMs + pauseMs);
        if (refusal !== null && (!wasPaused || onceInMs > 0)) this.#log(`${command.verb} was refused: ${refusal}`);
        resolve(refusal === null);
      };
      try {
        this.#node.command(command, ({ error }) => done(error?.message ?? null));
      } catch (error) {
        done(String(error));
      }
    });
  }
}
