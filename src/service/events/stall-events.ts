import { uptime } from "node:os";
import type { OwnEventName } from "../../model/events.ts";
import { GAP_MAX_MS } from "../../model/running-time.ts";
import { monotonicMs } from "../../platform/clock.ts";

/** The stalls within this time after an event are reported together, unless one is twice as long. */
const QUIET_MS = 60_000;
const NEXT = "muster cluster show";
const ADVICE = "If normal pauses here are longer than roles survive, raise DetectionTime.";

type Report = (name: OwnEventName, text: string, next: string) => void;

/** In milliseconds. Only the monotonic one stands still while the machine is suspended. */
export interface Clocks {
  monotonic(): number;
  wall(): number;
  boot(): number;
}

const CLOCKS: Clocks = { monotonic: monotonicMs, wall: Date.now, boot: () => 1_000 * uptime() };

/** Reports that this node did not run for a while, and what came of it. */
export class StallEvents {
  readonly #nameOf: () => string;
  readonly #report: Report;
  readonly #clocks: Clocks;
  #reportedAtMs = Number.NEGATIVE_INFINITY;
  #reportedLengthMs = 0;
  #unreported = { count: 0, longestMs: 0 };
  /** How far these clocks were ahead of the monotonic one. */
  #wallAheadMs: number;
  #bootAheadMs: number;

  constructor(nameOf: () => string, report: Report, clocks = CLOCKS) {
    this.#nameOf = nameOf;
    this.#report = report;
    this.#clocks = clocks;
    this.#wallAheadMs = clocks.wall() - clocks.monotonic();
    this.#bootAheadMs = clocks.boot() - clocks.monotonic();
  }

  stalled(lengthMs: number): void {
    const { count, longestMs } = this.#unreported;
    this.#unreported = { count: count + 1, longestMs: Math.max(longestMs, lengthMs) };
    this.#reportIfDue();
  }

  /** To be called often. */
  tick(): void {
    const wallAheadMs = this.#clocks.wall() - this.#clocks.monotonic();
    // The wall clock is cheap to read, but it also jumps when it is set.
    if (wallAheadMs - this.#wallAheadMs > GAP_MAX_MS) {
      const bootAheadMs = this.#clocks.boot() - this.#clocks.monotonic();
      if (bootAheadMs - this.#bootAheadMs > GAP_MAX_MS) this.stalled(bootAheadMs - this.#bootAheadMs);
      this.#bootAheadMs = bootAheadMs;
    }
    this.#wallAheadMs = wallAheadMs;
    this.#reportIfDue();
  }

  /** @param roles whose programs had a permit when this node learned that it was left out */
  leftOutWith(roles: readonly string[]): void {
    const text =
      `${this.#nameOf()} learned that it was left out while these roles still had a permit: ${roles.join(", ")}. ` +
      `It stops them. If its machine was paused, two copies may have run for a moment. ${ADVICE}`;
    this.#report("LeftOutWithPermit", text, NEXT);
  }

  #reportIfDue(): void {
    const { count, longestMs } = this.#unreported;
    const isQuiet = this.#clocks.monotonic() - this.#reportedAtMs < QUIET_MS;
    if (count === 0 || (isQuiet && longestMs < 2 * this.#reportedLengthMs)) return;
    this.#reportedLengthMs = longestMs;
    this.#reportedAtMs = this.#clocks.monotonic();
    this.#unreported = { count: 0, longestMs: 0 };
    const length = `${(longestMs / 1_000).toFixed(1)} s`;
    const how = count === 1 ? `for ${length}` : `${count} times, for up to ${length}`;
    this.#report("NodeStalled", `${this.#nameOf()} was stalled ${how}. ${ADVICE}`, NEXT);
  }
}
