import { monotonicMs } from "../../platform/clock.ts";

const RETRY_MS = 5_000;

/** Runs one step at a time, and pauses after a step that has failed. */
export class Lane {
  readonly #log: (line: string) => void;
  readonly #onDone: () => void;
  #work: Promise<void> | null = null;
  #notBeforeMs = 0;
  #problem: string | null = null;
  #logged = "";

  constructor(log: (line: string) => void, onDone: () => void) {
    this.#log = log;
    this.#onDone = onDone;
  }

  get isBusy(): boolean {
    return this.#work !== null;
  }

  get isClosed(): boolean {
    return this.#notBeforeMs === Number.POSITIVE_INFINITY;
  }

  /** The error of the last step; null = it has succeeded. */
  get problem(): string | null {
    return this.#problem;
  }

  /** Does nothing while it is busy or pauses. */
  run(nowMs: number, step: () => Promise<void>): void {
    if (this.#work !== null || nowMs < this.#notBeforeMs) return;
    const onFailure = ({ message }: Error): void => {
      if (message !== this.#logged) this.#log(message);
      this.#problem = message;
      this.#logged = message;
      this.#notBeforeMs = Math.max(this.#notBeforeMs, monotonicMs() + RETRY_MS);
    };
    this.#work = step()
      .then(() => void (this.#problem = null), onFailure)
      .finally(() => {
        this.#work = null;
        this.#onDone();
      });
  }

  /** Prevents further steps from starting. */
  close(): void {
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
  }

  async settled(): Promise<void> {
    await this.#work;
  }
}
