/**
 * When a node sends its ticks. The safety of the lease does not depend on this: a slot is armed before its tick, opens
 * only with evidence and expires L later, however rare ticks are. It is about being open all the time, and about what
 * that costs.
 *
 * In a healthy cluster there is a tick every two P. A node answers a tick at once, so its evidence is as old at the
 * next tick as it was when echoes waited for a timer of P. Most answers are ticks that were due anyway, so all nodes
 * send at the same moment, and each wakes up once. A node that owns addresses and has no answer after P ticks again. So
 * does every node for one L after the terms have changed, or when evidence gets old.
 */
export class TickPace {
  #armedAtMs = Number.NEGATIVE_INFINITY;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  #evidencedAtMs = Number.NEGATIVE_INFINITY;
  #pressedUntilMs = Number.NEGATIVE_INFINITY;
  #promptAnswers = 0;
  #isEvidenced = false;
  #owns = false;

  /**
   * How long after its last tick a node checks again. A node without addresses lets the nodes with addresses go first.
   */
  beatMs(tickMs: number): number {
    return this.#owns ? tickMs : tickMs + Math.trunc(tickMs / 8);
  }

  /** Whether addresses are owned: then the gate's being closed would cost clients something. */
  own(owns: boolean): void {
    this.#owns = owns;
  }

  /** The terms have changed: peers learn of it one after the other. */
  press(nowMs: number, leaseMs: number): void {
    this.#pressedUntilMs = nowMs + leaseMs;
    this.#promptAnswers = PROMPT_ANSWERS;
  }

  armed(nowMs: number): void {
    this.#armedAtMs = nowMs;
    this.#isEvidenced = false;
  }

  sent(nowMs: number): void {
    this.#sentAtMs = nowMs;
  }

  /**
   * @param armedAtMs when the newest tick with evidence was armed; null = so long ago that its slot has another one
   * @param isNewest it was the last one armed
   */
  evidenced(armedAtMs: number | null, isNewest: boolean): void {
    if (armedAtMs !== null) this.#evidencedAtMs = armedAtMs;
    this.#isEvidenced = isNewest;
  }

  /** Whether it is time for a tick: asked every {@link beatMs}, which may be a little early. */
  isDue(nowMs: number, tickMs: number): boolean {
    // A node that owns nothing and has answered out of turn waits for that peer's next tick. Otherwise the two would
    // take turns for ever, with twice the messages.
    const lastMs = this.#owns ? this.#armedAtMs : Math.max(this.#armedAtMs, this.#sentAtMs);
    if (nowMs - lastMs >= 2 * tickMs - tickMs / 4) return true;
    const isPressing =
      this.#owns || nowMs < this.#pressedUntilMs || nowMs - this.#evidencedAtMs > EVIDENCE_OLD * tickMs;
    return isPressing && !this.#isEvidenced;
  }

  /**
   * What a peer's new tick is answered with at once. `nothing`: the next message is soon enough, and holds the echo
   * too.
   *
   * @param isFirst it is that peer's first tick under the present terms, so the peer has no echo that counts
   */
  answer(nowMs: number, tickMs: number, isFirst = false): "tick" | "echoes" | "nothing" {
    if (nowMs - this.#sentAtMs < tickMs - tickMs / 8)
      return isFirst && this.#promptAnswers-- > 0 ? "echoes" : "nothing";
    return nowMs - this.#armedAtMs >= (3 * tickMs) / 2 ? "tick" : "echoes";
  }
}

/** In ticks: the next tick is due 1.75 after the last message at the latest, and is sent within one more beat. */
export const SILENCE_MAX = 1.75 + 1.125;
/** In ticks: a node that is never first has its evidence with the tick after its own, about four and a half. */
export const EVIDENCE_OLD = 5;
/** For each change of the terms. Every answer goes to all members, so large clusters need a limit. */
const PROMPT_ANSWERS = 8;
