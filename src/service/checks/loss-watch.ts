import { checkLoss, isFailingOver, lossesOf, risksByKind, risksOf } from "../../core/index.ts";
import type { ClusterState, LossOutcome, RisksByKind } from "../../core/index.ts";
import type { Risks } from "../../model/health.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";

/** After the last change it waits this long: what follows from a change mostly comes at once. */
const QUIET_MS = 500;
/** Losses that take no time are checked together; whatever takes longer is followed by a pause nine times as long. */
const SLICE_MS = 2;
const PAUSES = 9;
/** A start can take any time, and the risks must be known meanwhile. */
const FAILOVER_MS_MAX = 20_000;

interface Round {
  readonly state: ClusterState;
  readonly revision: number;
  readonly losses: ReturnType<typeof lossesOf>;
  /** The outcomes of the losses that have been checked so far. */
  readonly outcomes: LossOutcome[];
  risks: Risks | null;
}

/**
 * Caches the effect of each single loss on the cluster. It is recomputed when an input of decisions has changed, in
 * slices between the service's other work, and never for a request.
 */
export class LossWatch implements Controller {
  readonly name = "forecast of failures";
  readonly runsOn = "member";
  readonly everyMs = 0;
  readonly #state: () => ClusterState | null;
  readonly #clock: () => number;
  #round: Round | null = null;
  #quietAtMs = 0;
  #failoverSinceMs: number | null = null;

  /** @param state null = this node is in no active view @param clock monotonic, ms */
  constructor(state: () => ClusterState | null, clock: () => number) {
    this.#state = state;
    this.#clock = clock;
  }

  /** The risks; null = not known for the cluster as it is now. */
  get risks(): Risks | null {
    const state = this.#state();
    return state !== null && this.#isOf(state) ? this.#round!.risks : null;
  }

  /** The same by kind. */
  get byKind(): RisksByKind | null {
    return this.risks === null ? null : risksByKind(this.#round!.state, this.#round!.outcomes);
  }

  reconcile({ state, nowMs, isFirst }: Pass): PassResult {
    if (isFirst || !this.#isOf(state)) {
      this.#round = { state, revision: state.revision, losses: lossesOf(state), outcomes: [], risks: null };
      this.#quietAtMs = nowMs + QUIET_MS;
    }
    const round = this.#round!;
    // A forecast would be in the way of the roles that start, and out of date at once.
    this.#failoverSinceMs = isFailingOver(state) ? (this.#failoverSinceMs ?? nowMs) : null;
    if (this.#failoverSinceMs !== null && nowMs < this.#failoverSinceMs + FAILOVER_MS_MAX) return {};
    if (round.risks !== null || nowMs < this.#quietAtMs) return {};
    for (const loss of round.losses.slice(round.outcomes.length)) {
      round.outcomes.push(checkLoss(state, loss));
      if (this.#clock() - nowMs >= SLICE_MS) break;
    }
    if (round.outcomes.length === round.losses.length) round.risks = risksOf(state, round.outcomes);
    return { againInMs: (1 + PAUSES) * (this.#clock() - nowMs) };
  }

  #isOf(state: ClusterState): boolean {
    return this.#round !== null && this.#round.state === state && this.#round.revision === state.revision;
  }
}
