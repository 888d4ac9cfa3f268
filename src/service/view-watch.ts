import type { Sight } from "../core/index.ts";
import { monotonicMs, sleepMs } from "../platform/clock.ts";
import type { EngineSource } from "./engines/engines.ts";
import type { ServiceStatus } from "./facade.ts";
import type { Incarnation } from "./incarnation.ts";

/** Reading waits no longer, however long a silent node is waited for. */
const READING_WAITS_MAX_MS = 2_000;
const RECHECK_MS = 20;

/**
 * Since when this node has been in no view. A change of the view takes a moment, in which nothing is lost: a request
 * that arrives meanwhile waits for the next one, at most as long as it takes to notice that a node is silent.
 */
export class ViewWatch {
  readonly #detectionMs: () => number;
  readonly #nowMs: () => number;
  #phase: ServiceStatus["phase"] = "starting";
  /** When it was in a view last; null = not since the service started. */
  #lastActiveMs: number | null = null;
  #withoutSinceMs: number;

  /** @param detectionMs how long a silent node is waited for now */
  constructor(detectionMs: () => number, nowMs = monotonicMs) {
    this.#detectionMs = detectionMs;
    this.#nowMs = nowMs;
    this.#withoutSinceMs = nowMs();
  }

  onStatus({ phase }: ServiceStatus): void {
    if (this.#phase === "active" && phase !== "active") this.#lastActiveMs = this.#withoutSinceMs = this.#nowMs();
    this.#phase = phase;
  }

  /** For how long it has been in no view; null = since the service started. */
  get lostForMs(): number | null {
    return this.#lastActiveMs === null ? null : Math.round(this.#nowMs() - this.#lastActiveMs);
  }

  /**
   * Whether there are too few nodes, and have been for one detection time.
   *
   * @param askedAtMs the time counts from then on: other nodes may just be coming
   */
  isHopeless(askedAtMs = this.#withoutSinceMs): boolean {
    return this.#phase === "waiting" && this.#nowMs() - askedAtMs >= this.#detectionMs();
  }

  /** Resolves when there is a view, or when none is about to come. */
  async settled(): Promise<void> {
    const untilMs = this.#withoutSinceMs + Math.min(this.#detectionMs(), READING_WAITS_MAX_MS);
    while (this.#phase !== "active" && this.#nowMs() < untilMs) await sleepMs(RECHECK_MS);
  }
}

/** How long the cluster waits for a silent node now. */
export function detectionMs({ times }: EngineSource, incarnation: Incarnation | null): number {
  return (times.timesUnder?.(incarnation?.node.replica.weights ?? []) ?? times).detectionMs;
}

/** The local knowledge of a node without a view. */
export function sightOf({ member, node, monitor, heard }: Incarnation, lostForMs: number | null): Sight {
  return {
    self: member.node,
    lostForMs,
    heard: heard.map((one) => one.node),
    waitsFor: node.replica.status.phase === "waiting" ? node.replica.status.waitingFor : [],
    runs: new Map(monitor.inventory().map(({ resource, state }) => [resource, state])),
    isOnHold: node.heldUntilMs !== null,
  };
}
