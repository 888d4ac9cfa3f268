import type { Member } from "../../model/identifiers.ts";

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
  /** Roles wait for longer than that: its isolated virtual machines, and those for which it has a claim. */
  readonly isAwaited?: boolean;
  /** It was switched off for a reset, and has not been switched on yet. */
  readonly isSwitchedOff?: boolean;
  /** One node decides for all: the orderer of the view. */
  readonly isOrderer: boolean;
  /** When the agent answered last, or failed to. */
  readonly askedMs: number;
  /** When the last attempt to reset the node was over. */
  readonly resetMs: number;
  /** FenceDelay, or 0 for a virtual node that may be paused; null = the node is not reset. */
  readonly delayMs: number | null;
}

/**
 * `check`: see that the agent speaks of the right machine. `ask`: whether the lost node is off. `reset`: switch it off
 * and on. `restore`: only switch it on.
 */
export type FenceStep = "check" | "ask" | "reset" | "restore" | "nothing";

const CHECK_FIRST_MS = 60_000;
const CHECK_AGAIN_MS = 3_600_000;
const ASK_AGAIN_MS = 500;
const ASK_AWAITED_MS = 2_000;
const RESET_AGAIN_MS = 30_000;

/**
 * A fence agent is a second proof beside the elapsed takeover wait: without its answer everything is as it is without
 * an agent. A node that is heard, or left gracefully, is left alone.
 */
export function fenceStep(sight: FenceSight, nowMs: number): FenceStep {
  const { isMember, isTrusted, lost, isHeard, isHeld, isOrderer, askedMs, resetMs, delayMs } = sight;
  const sinceMs = nowMs - askedMs;
  if (isMember) return sinceMs >= (isTrusted ? CHECK_AGAIN_MS : CHECK_FIRST_MS) ? "check" : "nothing";
  if (sight.isSwitchedOff === true) return nowMs - resetMs >= RESET_AGAIN_MS ? "restore" : "nothing";
  if (lost === null || !isTrusted || !isOrderer) return "nothing";
  const isResetDue = !isHeard && delayMs !== null && nowMs - lost.sinceMs >= delayMs;
  if (isResetDue && nowMs - resetMs >= RESET_AGAIN_MS) return "reset";
  if (isHeld) return sinceMs >= ASK_AGAIN_MS ? "ask" : "nothing";
  return sight.isAwaited === true && sinceMs >= ASK_AWAITED_MS ? "ask" : "nothing";
}
