import type { Renewal } from "../rules/late-renewals.ts";

/** Renewal statistics, for display. Times in ms. */
export interface LeaseFigures {
  /** Renewals of the lease that this node has begun, and those that a majority has confirmed. */
  readonly armed: number;
  readonly confirmed: number;
  /** Renewals that were confirmed after the lease had expired, so the addresses of roles were blocked meanwhile. */
  readonly reopened: number;
  /** How much was left of the lease whenever it was renewed, over the last renewals; null = none yet. */
  readonly margin: { readonly minimumMs: number; readonly medianMs: number; readonly renewals: number } | null;
  /** The time since the newest confirmed renewal was begun; null = none yet. */
  readonly evidenceAgeMs: number | null;
  readonly ticksReceived: number;
  /** Messages that were not ticks of this cluster, and malformed ones that claimed to be. */
  readonly foreign: number;
  readonly malformed: number;
  /** How often another program had changed the nftables rules that enforce the lease. */
  readonly repairs: number;
}

/** Renewals over which the margin is reported: about three quarters of a minute. */
const RENEWALS_KEPT = 256;

export class LeaseStatistics {
  armed = 0;
  confirmed = 0;
  reopened = 0;
  ticksReceived = 0;
  foreign = 0;
  malformed = 0;
  repairs = 0;
  readonly #slots = new Map<number, { readonly armedAtMs: number; readonly leaseMs: number }>();
  readonly #marginsMs: number[] = [];
  #renewals = 0;
  #confirmed: { readonly armedAtMs: number; readonly leaseMs: number } | null = null;

  slotArmed(slot: number, leaseMs: number, nowMs: number): void {
    this.armed += 1;
    this.#slots.set(slot, { armedAtMs: nowMs, leaseMs });
  }

  /** @returns what was left of the lease before; null = there was none */
  slotPointed(slot: number, nowMs: number): Renewal | null {
    this.confirmed += 1;
    const before = this.#confirmed;
    this.#confirmed = this.#slots.get(slot) ?? null;
    if (before === null) return null;
    const leftMs = before.armedAtMs + before.leaseMs - nowMs;
    if (leftMs <= 0) this.reopened += 1;
    this.#marginsMs[this.#renewals++ % RENEWALS_KEPT] = leftMs;
    return { atMs: nowMs, leftMs, leaseMs: before.leaseMs };
  }

  figures(nowMs: number): LeaseFigures {
    const { armed, confirmed, reopened, ticksReceived, foreign, malformed, repairs } = this;
    const sorted = [...this.#marginsMs].sort((a, b) => a - b);
    const [minimumMs] = sorted;
    const margin =
      minimumMs === undefined
        ? null
        : { minimumMs, medianMs: sorted[Math.trunc(sorted.length / 2)] ?? minimumMs, renewals: sorted.length };
    const evidenceAgeMs = this.#confirmed === null ? null : nowMs - this.#confirmed.armedAtMs;
    return { armed, confirmed, reopened, margin, evidenceAgeMs, ticksReceived, foreign, malformed, repairs };
  }
}
