import type { ClaimRequest } from "../../core/quorum/claims.ts";
import { claim } from "../../core/quorum/witness.ts";
import type { ClaimOutcome, Witness } from "../../core/quorum/witness.ts";

/** The limit of a claim grows to at most this multiple of its setting. */
const PATIENCE_MAX = 8;

/**
 * Asks the witness for its vote, for as long as QuorumArbitrationTimeMax allows (Windows: witnesses); an answer that
 * comes later counts for nothing. But it shows that the witness works, so further claims get twice the time that it
 * took, until there is a view. Otherwise a slow witness or an overloaded node would never decide.
 */
export class WitnessClaim {
  #asked: {
    readonly sinceMs: number;
    readonly limitMs: number;
    readonly done: (outcome: ClaimOutcome) => void;
  } | null = null;

  /** The time of the last tick. */
  #nowMs = 0;
  /** How long the slowest of the late answers since the last view has taken. */
  #slowestMs = 0;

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
    const asked = { sinceMs: nowMs, limitMs, done };
    this.#asked = asked;
    claim(witness, request, (outcome) => {
      if (this.#asked !== asked) {
        if (outcome.kind !== "failed") this.#slowestMs = Math.max(this.#slowestMs, this.#nowMs - nowMs);
        return;
      }
      this.#asked = null;
      done(outcome);
    });
  }

  tick(nowMs: number, hasView: boolean): void {
    this.#nowMs = nowMs;
    if (hasView) {
      this.#turnAtMs = null;
      this.#waiting = null;
      this.#slowestMs = 0;
    }
    if (this.#waiting !== null) this.inTurn(nowMs, () => 0, this.#waiting);
    const asked = this.#asked;
    if (asked === null) return;
    const limitMs = Math.min(PATIENCE_MAX * asked.limitMs, Math.max(asked.limitMs, Math.ceil(2 * this.#slowestMs)));
    if (nowMs < asked.sinceMs + limitMs) return;
    this.#asked = null;
    asked.done({ kind: "failed", reason: `it did not answer within ${limitMs / 1000} s` });
  }
}
