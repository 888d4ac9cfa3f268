import type { Member } from "../model/identifiers.ts";

/** The state from which a node chooses its next request to another node's fence agent. Times are monotonic ms. */
export interface FenceSight {
  readonly isMember: boolean;
  /**
   * With its present parameters the agent has reported "on" while the node was a member. Before that, "off" may refer
   * to another machine.
   */
  readonly isTrusted: boolean;
  /** The incarnation that stopped responding, and since when; null = it left gracefully, or has returned. */
  readonly lost: { readonly member: Member; readonly sinceMs: number } | null;
  /** The node sends messages, although it is not in the view. */
  readonly isHeard: boolean;
  /** Other nodes wait for the hold of the lost incarnation. */
  readonly isHeld: boolean;
  /** Virtual machines wait because they may still be running there. */
  readonly isIsolated?: boolean;
  /** One node decides for all: the orderer of the view. */
  readonly isOrderer: boolean;
  /** When the agent answered last, or failed to. */
  readonly askedMs: number;
  /** FenceDelay; null = the node is never reset. */
  readonly delayMs: number | null;
}

/**
 * `check`: see that the agent speaks of the right machine. `ask`: whether the lost node is off. `reset`: switch it off
 * and on.
 */
export type FenceStep = "check" | "ask" | "reset" | "nothing";

const CHECK_FIRST_MS = 60_000;
const CHECK_AGAIN_MS = 3_600_000;
const ASK_AGAIN_MS = 500;
const ASK_ISOLATED_MS = 2_000;
const RESET_AGAIN_MS = 30_000;

/**
 * A fence agent is a second proof beside the elapsed takeover wait, never a condition: without its answer everything is
 * as it is without an agent. A node that is heard, or left gracefully, is left alone.
 */
export function fenceStep(sight: FenceSight, nowMs: number): FenceStep {
  const { isMember, isTrusted, lost, isHeard, isHeld, isOrderer, askedMs, delayMs } = sight;
  const sinceMs = nowMs - askedMs;
  if (isMember) return sinceMs >= (isTrusted ? CHECK_AGAIN_MS : CHECK_FIRST_MS) ? "check" : "nothing";
  if (lost === null || !isTrusted || !isOrderer) return "nothing";
  if (isHeld) return sinceMs >= ASK_AGAIN_MS ? "ask" : "nothing";
  const isResetDue = !isHeard && delayMs !== null && nowMs - lost.sinceMs >= delayMs;
  if (isResetDue) return sinceMs >= RESET_AGAIN_MS ? "reset" : "nothing";
  // A question must not put off the reset, for which other roles may be waiting.
  const isResetNear = delayMs !== null && delayMs - (nowMs - lost.sinceMs) <= RESET_AGAIN_MS + ASK_ISOLATED_MS;
  return sight.isIsolated === true && !isResetNear && sinceMs >= ASK_ISOLATED_MS ? "ask" : "nothing";
}
