/**
 * Runs actions of which each makes those before it needless: after a quiet time at once, and otherwise only the newest,
 * when the pause is over.
 */
export class Paced {
  readonly #pauseMs: number;
  #waiting: (() => void) | null = null;
  #isPausing = false;

  constructor(pauseMs: number) {
    this.#pauseMs = pauseMs;
  }

  /** Takes the place of the one that waits. */
  give(action: () => void): void {
    this.#waiting = action;
    if (!this.#isPausing) this.#run();
  }

  #run(): void {
    const action = this.#waiting;
    this.#waiting = null;
    this.#isPausing = action !== null;
    if (action === null) return;
    setTimeout(() => this.#run(), this.#pauseMs).unref();
    action();
  }
}
