import { freezeGroups, freezerGroups } from "../../../monitor/processes/freezer.ts";
import { monotonicMs } from "./clock.ts";

/** While the deadline has passed: a late monitor may still make a group, or thaw one. */
const REPEAT_MS = 100;

/**
 * Freezes the programs of this node when their deadline passes, in case their monitor is late (docs/safety.md, "Frozen
 * programs"). It never thaws: the monitor has seen the same deadline pass, and thaws with its next permit.
 */
export class FreezeTimer {
  readonly #clusterId: string;
  readonly #isOnHold: () => boolean;
  #freezeAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | null = null;

  constructor(clusterId: string, isOnHold: () => boolean) {
    this.#clusterId = clusterId;
    this.#isOnHold = isOnHold;
  }

  /** Programs may run until then (CLOCK_MONOTONIC, ms). */
  extend(freezeAtMs: number): void {
    this.#freezeAtMs = Math.max(this.#freezeAtMs, freezeAtMs);
    if (this.#timer === null) this.#check();
  }

  /** The deadline is now. */
  expire(): void {
    this.stop();
    this.#freezeAtMs = Number.NEGATIVE_INFINITY;
    this.#check();
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #check(): void {
    const leftMs = this.#freezeAtMs - monotonicMs();
    if (leftMs <= 0 && !this.#isOnHold()) freezeGroups(freezerGroups(this.#clusterId));
    this.#timer = setTimeout(() => this.#check(), leftMs > 0 ? leftMs : REPEAT_MS);
  }
}
