import type { ClaimRequest } from "../quorum/claims.ts";
import { claim } from "../quorum/witness.ts";
import type { ClaimOutcome, Witness } from "../quorum/witness.ts";

/**
 * Asks the witness for its vote, for as long as QuorumArbitrationTimeMax allows (Windows: witnesses); an answer that
 * comes later counts for nothing.
 */
export class WitnessClaim {
  #asked: {
    readonly untilMs: number;
    readonly limitMs: number;
    readonly done: (outcome: ClaimOutcome) => void;
  } | null = null;

  /** The end of the other side's head start; null = there has been no claim since the last view. */
  #turnAtMs: number | null = null;
  #waiting: (() => void) | null = null;

  /** When {@link tick} has a waiting claim to begin; infinite = it has none. */
  get dueAtMs(): number {
    return this.#waiting === null ? Number.POSITIVE_INFINITY : this.#turnAtMs!;
  }

  /** Begins a claim after the other side's head start. That counts once between two views, not for each attempt. */
  inTurn(nowMs: number, headStartMs: () => number, begin: () => void): void {
    this.#turnAtMs ??= nowMs + headStartMs();
    this.#waiting = nowMs < this.#turnAtMs ? begin : null;
    if (this.#waiting === null) begin();
  }

  /** Another question takes the place of one that has no answer yet. */
  ask(
    witness: Witness,
    request: ClaimRequest,
    nowMs: number,
    limitMs: number,
    done: (outcome: ClaimOutcome) => void,
  ): void {
    const asked = { untilMs: nowMs + limitMs, limitMs, done };
    this.#asked = asked;
    claim(witness, request, (outcome) => {
      if (this.#asked !== asked) return;
      this.#asked = null;
      done(outcome);
    });
  }

  tick(nowMs: number, hasView: boolean): void {
    if (hasView) this.#turnAtMs = this.#waiting = null;
    if (this.#waiting !== null) this.inTurn(nowMs, () => 0, this.#waiting);
    const asked = this.#asked;
    if (asked === null || nowMs < asked.untilMs) return;
    this.#asked = null;
    asked.done({ kind: "failed", reason: `it did not answer within ${asked.limitMs / 1000} s` });
  }
}
