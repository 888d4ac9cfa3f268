import type { NodeId } from "../../../model/identifiers.ts";

/** Between two heartbeats while all nodes are calm. */
const CALM_MS = 1_000;
/** Half of the time after which a node counts as not heard: heartbeats are back before it has passed. */
const DATAGRAM_MS = 500;
/** A late heartbeat does not break the calm state; a lost one does. */
const REPORT_VALID_MS = 1_500;

/**
 * When a heartbeat can be left out; pure. The members of a view send each other ticks as datagrams, which prove as well
 * as a heartbeat that one hears the other. A node that gets them from all others is *calm*, and announces that. While
 * all are, one heartbeat a second is enough. A node of an earlier release never announces it, and gets all of them.
 */
export class HeartbeatPace {
  readonly #datagramAtMs = new Map<NodeId, number>();
  readonly #reported = new Map<NodeId, { readonly isCalm: boolean; readonly atMs: number }>();
  #sentAtMs = Number.NEGATIVE_INFINITY;

  /** An authentic datagram came straight from the node. */
  onDatagram(node: NodeId, nowMs: number): void {
    this.#datagramAtMs.set(node, nowMs);
  }

  onHeartbeat(node: NodeId, isCalm: boolean, nowMs: number): void {
    this.#reported.set(node, { isCalm, atMs: nowMs });
  }

  /** When the last heartbeat of the node came. */
  heartbeatAtMs(node: NodeId): number {
    return this.#reported.get(node)?.atMs ?? Number.NEGATIVE_INFINITY;
  }

  /** When it was heard last, in either way. */
  heardAtMs(node: NodeId): number {
    return Math.max(this.heartbeatAtMs(node), this.#lastDatagramMs(node));
  }

  /** To be asked once in each period. @returns null = none is sent in this one */
  next(others: readonly NodeId[], nowMs: number): { readonly isCalm: boolean } | null {
    const isCalm = others.every(
      (node) => nowMs - this.#lastDatagramMs(node) < DATAGRAM_MS && nowMs - this.heartbeatAtMs(node) < REPORT_VALID_MS,
    );
    const areAllCalm = isCalm && others.every((node) => this.#reported.get(node)!.isCalm);
    if (areAllCalm && nowMs - this.#sentAtMs < CALM_MS) return null;
    this.#sentAtMs = nowMs;
    return { isCalm };
  }

  #lastDatagramMs(node: NodeId): number {
    return this.#datagramAtMs.get(node) ?? Number.NEGATIVE_INFINITY;
  }
}
