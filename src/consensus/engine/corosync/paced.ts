/**
 * Runs actions of which each makes those before it needless: after a quiet time at once, and otherwise only the newest,
 * when no other has come for a pause.
 */
export class Paced {
  readonly #pauseMs: number;
  #waiting: (() => void) | null = null;
  #timer: NodeJS.Timeout | null = null;

  constructor(pauseMs: number) {
    this.#pauseMs = pauseMs;
  }

  /** Takes the place of the one that waits. */
  give(action: () => void): void {
    if (this.#timer === null) {
      this.#timer = setTimeout(() => this.#endPause(), this.#pauseMs).unref();
      return action();
    }
    this.#waiting = action;
    this.#timer.refresh();
  }

  #endPause(): void {
    const action = this.#waiting;
    this.#waiting = this.#timer = null;
    action?.();
  }
}
