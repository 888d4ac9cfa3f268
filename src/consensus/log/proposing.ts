import type { Member } from "../../model/identifiers.ts";
import { endEpoch, rank, candidates, includes, send, reachableExclusions } from "./state.ts";
import type { LogState } from "./state.ts";
import { timesOf } from "./times.ts";
import type { PresentState } from "./types.ts";

/** A fetch that failed more often will not succeed in this formation. */
export const FAILED_FETCHES_MAX = 3;

/** As long as the others give a new incarnation to copy everything. */
export const NEWCOMER_PATIENCE_MS = 60_000;

/** Closes the epoch; the lowest candidate proposes at once, the others when no other node did. */
export function startForming(state: LogState, reason: string): void {
  const tookPart = state.view !== null || state.installing !== null;
  noteOverdue(state);
  endEpoch(state, reason);
  state.ballot = null;
  state.refused = false;
  if (isForcing(state)) return;
  if (rank(state) === 0) propose(state, candidates(state));
  else state.proposeAtMs = state.clock.nowMs + rank(state) * state.options.silenceMs;
  // The others may continue without noticing: before they take this node for silent, they have to form a view with it.
  if (tookPart && rank(state) > 0) announceStatus(state, "over");
}

/** Before a view closes: the silence of a member so far counts towards its detection. */
export function noteOverdue(state: LogState): void {
  const { view, clock } = state;
  const { tickMs } = timesOf(state);
  // A node that was itself paused cannot judge the silence of others.
  if (view === null || clock.nowMs - (state.lastTickMs ?? clock.nowMs) > 2 * tickMs) return;
  for (const [node, heardAtMs] of view.heardAtMs)
    state.overdueMs.set(node, Math.max(0, clock.nowMs - heardAtMs - tickMs));
}

export function propose(state: LogState, members: readonly Member[]): void {
  const { self } = state.options;
  if (!includes(members, self)) return;
  const epoch = Math.max(state.promised, state.highestSeen) + 1;
  state.highestSeen = epoch;
  const leftOut = state.engineMembers.filter((member) => !includes(members, member));
  state.ballot = {
    epoch,
    members,
    leftOut,
    states: new Map(),
    sufficientSinceMs: null,
    claiming: null,
  };
  state.proposeAtMs = null;
  send(state, { kind: "propose", epoch, members });
}

/** The view gets more time: its orderer shows that it runs, or a member still fetches what it needs. */
export function postponeProposal(state: LogState): void {
  state.proposeAtMs = state.clock.nowMs + (rank(state) + 10) * state.options.silenceMs;
}

export function announceStatus(state: LogState, how: PresentState): void {
  send(state, { kind: "present", epoch: state.promised, state: how, leftOut: reachableExclusions(state) });
}

/**
 * Whether this node fetches what it lacks and asks the others for patience. A node that has not been in a view yet runs
 * nothing, and may take its time. One that has been in a view must be back while its roles may still run.
 */
export function fetchesWhatItLacks(state: LogState): boolean {
  const { installing, lastMembers, clock } = state;
  if (installing === null || installing.failedFetches > FAILED_FETCHES_MAX) return false;
  const isComplete = installing.accepted && installing.position !== null;
  return (
    !isComplete &&
    clock.nowMs - installing.sinceMs < (lastMembers.length === 0 ? NEWCOMER_PATIENCE_MS : timesOf(state).permitMs)
  );
}

/** Between the start and the forced view: it proposes nothing and promises nothing. */
export function isForcing(state: LogState): boolean {
  return state.start === "force" && state.view === null;
}

/** Once it is active alone, the nodes that are here join. */
export function takeInOthers(state: LogState): void {
  const { view } = state;
  if (view === null || !view.install.forced || state.engineMembers.length <= 1) return;
  startForming(state, "the cluster was started by force, and other nodes can join now");
}
