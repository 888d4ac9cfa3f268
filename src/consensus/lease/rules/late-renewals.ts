import { GATE_SLOTS } from "./parameters.ts";

/** A renewal of the lease, when it came: how much was left of the one before. Below zero it had run out. */
export interface Renewal {
  readonly atMs: number;
  readonly leftMs: number;
  readonly leaseMs: number;
}

/** This many late renewals within the window indicate a real problem. */
const LATE_MIN = 3;
const LATE_KEPT = 16;
const WINDOW_MS = 300_000;
/** Every lease expires in a view change, which implies nothing about the machine. The change takes a few leases. */
const VIEW_CHANGE_LEASES = 8;

/** Whether less was left than the time from one tick to the next: one more that is lost, and it runs out. */
export function isLate({ leftMs, leaseMs }: Pick<Renewal, "leftMs" | "leaseMs">): boolean {
  return leftMs < leaseMs / GATE_SLOTS;
}

/**
 * Whether the lease is repeatedly renewed late, because the machine or its network is too slow. It begins with the
 * third time in five minutes, and is over when there was none for as long.
 */
export class LateRenewals {
  readonly #late: Renewal[] = [];
  #viewChangedMs = Number.NEGATIVE_INFINITY;
  #isTrouble = false;

  /** @param renewal a late one */
  add(renewal: Renewal): void {
    const { atMs, leaseMs } = renewal;
    if (atMs - this.#viewChangedMs < VIEW_CHANGE_LEASES * leaseMs) return;
    // One pause may delay several renewals.
    const last = this.#late.at(-1);
    if (last !== undefined && atMs - last.atMs < leaseMs) return;
    this.#late.push(renewal);
    if (this.#late.length > LATE_KEPT) this.#late.shift();
  }

  viewChanged(nowMs: number): void {
    this.#viewChangedMs = nowMs;
    while (this.#late.length > 0 && nowMs - this.#late.at(-1)!.atMs < VIEW_CHANGE_LEASES * this.#late.at(-1)!.leaseMs)
      this.#late.pop();
  }

  /** The latest of them while there is trouble; null = there is none. */
  worst(nowMs: number): Renewal | null {
    while (this.#late.length > 0 && nowMs - this.#late[0]!.atMs > WINDOW_MS) this.#late.shift();
    if (this.#late.length >= LATE_MIN) this.#isTrouble = true;
    if (this.#late.length === 0) this.#isTrouble = false;
    return this.#isTrouble ? this.#late.reduce((worst, one) => (one.leftMs < worst.leftMs ? one : worst)) : null;
  }
}
