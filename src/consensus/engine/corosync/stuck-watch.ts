import { RunningTime } from "../../../model/running-time.ts";

/** How often {@link StuckWatch.isStuck} is to be called. */
export const STUCK_CHECK_MS = 250;
/** Each restart that does not help doubles the wait, up to this many hang timeouts: corosync may only be slow. */
const HANG_TIMEOUTS_MAX = 10;

/**
 * Decides when a corosync that runs, but keeps this node from the others, is restarted. The node is out of every
 * membership by then, so the restart takes nothing from it. If the ring has stopped on all nodes, it is the only
 * remedy. The same holds if corosync still lists a closed connection of this process, as it can after a hang: it then
 * answers every join with CS_ERR_TRY_AGAIN.
 */
export class StuckWatch {
  #alone = new RunningTime(0);
  /** A node that was admitted is alone only after one hang timeout, so it waits for one less than a new one. */
  #hangTimeouts = 2;

  /**
   * @param seen "alone" = it does not answer; "apart" = it answers but admits no other node, although a majority
   *   reaches each other and has no view; "absent" = it is starting, has failed, or was stopped on purpose
   * @returns true once for each restart that is due
   */
  isStuck(nowMs: number, seen: "admitted" | "alone" | "apart" | "absent", hangMs: number): boolean {
    if (seen === "admitted" || seen === "absent") this.#alone = new RunningTime(nowMs);
    if (seen === "admitted") this.#hangTimeouts = 1;
    if (seen === "absent" || seen === "apart") this.#hangTimeouts = Math.max(2, this.#hangTimeouts);
    if (this.#alone.read(nowMs) < this.#hangTimeouts * hangMs) return false;
    this.#alone = new RunningTime(nowMs);
    this.#hangTimeouts = Math.min(HANG_TIMEOUTS_MAX, 2 * this.#hangTimeouts);
    return true;
  }
}
