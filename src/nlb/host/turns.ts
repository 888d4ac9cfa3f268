import { MusterError } from "../../model/errors.ts";

/** Serializes the changes of a host. */
export class Turns {
  #last: Promise<unknown> = Promise.resolve();
  #isNotifying = false;

  take<Result>(action: () => Promise<Result>): Promise<Result> {
    const turn = this.#last.then(action);
    this.#last = turn.catch(() => undefined);
    return turn;
  }

  /** Within a turn: other hosts are notified of a change, and wait for no other one meanwhile. */
  async announce<Result>(action: () => Promise<Result>): Promise<Result> {
    this.#isNotifying = true;
    try {
      return await action();
    } finally {
      this.#isNotifying = false;
    }
  }

  /**
   * Handles a change from another host. Two hosts that send each other changes would both time out and then apply the
   * other's change, so both are refused instead.
   *
   * @throws MusterError MUSTER_BUSY
   */
  async takeFromOther<Result>(action: () => Promise<Result>): Promise<Result> {
    if (this.#isNotifying)
      throw new MusterError("MUSTER_BUSY", {
        what: "The list of changes that are being sent to other hosts",
        limit: 1,
      });
    return this.take(action);
  }
}
