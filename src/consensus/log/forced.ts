import { tokensIn } from "../../model/heartbeat.ts";
import { epochAtTime, NODES_MAX } from "../../model/identifiers.ts";
import type { Weights } from "../../model/votes.ts";
import { accept } from "./accepting.ts";
import { isForcing } from "./proposing.ts";
import type { Installing, LogState } from "./state.ts";
import { createInstalling, endEpoch, setStatus } from "./state.ts";
import { timesOf } from "./times.ts";
import type { Install } from "./types.ts";

/**
 * Forced start (docs/proofs/log.md, "Forced start", Windows: forced start): the operator states that the others are
 * down. The node waits until they can serve no more, begins a lineage of its own above all counters, alone and with the
 * only vote, and then lets the nodes that are there join.
 */

/** Starts once the takeover wait has passed; called on every tick. */
export function forcedTick(state: LogState): void {
  if (!isForcing(state) || state.installing !== null) return;
  const { nowMs, wallTimeMs } = state.clock;
  state.startedAtMs ??= nowMs;
  const leftMs = state.startedAtMs + timesOf(state).takeoverWaitMs - nowMs;
  if (leftMs > 0) {
    setStatus(state, {
      phase: "forming",
      reason: `it was started by force and waits ${Math.ceil(leftMs)} ms, until other nodes can no longer serve`,
    });
    return;
  }
  const { self, store } = state.options;
  const epoch = forcedEpoch(Math.max(state.promised, state.highestSeen), wallTimeMs, self.node);
  const newest = state.entries.weightsInForce(state.committed)[0];
  const weights: Weights = {
    version: (newest?.version ?? 0) + 1,
    votes: [{ node: self.node, store, votes: 1 }],
    witness: null,
    ...(newest === undefined ? {} : tokensIn(newest)),
  };
  const base = state.entries.tag(state.accepted);
  const install: Install = {
    epoch,
    base,
    committed: base.sequence,
    clusterTimeMs: state.clusterTimeMs,
    source: self,
    members: [self],
    stores: [store],
    leftOut: [],
    learners: [],
    orderer: self,
    runtime: null,
    claim: null,
    // The later forced start goes before the earlier one; of two at one moment, the one of the higher node.
    lineage:
      Math.max(Math.floor(wallTimeMs), Math.floor(state.lineage.number / NODES_MAX) + 1) * NODES_MAX + self.node - 1,
    forcedFrom: { accepted: base.accepted, sequence: base.sequence },
    forced: true,
    discarded: [],
  };
  endEpoch(state, "it is started by force");
  state.promised = epoch;
  state.highestSeen = epoch;
  const installing: Installing = {
    ...createInstalling(state, install),
    position: { epoch, index: -1 },
    state: "empty",
    accepts: new Set([self.node]),
  };
  state.installing = installing;
  accept(state, installing, { promised: epoch, forcedWeights: state.entries.forceWeights(weights) });
}

/**
 * The first number above all that this node knows of, and above all counters, that no other node takes for a forced
 * start.
 */
function forcedEpoch(known: number, wallTimeMs: number, node: number): number {
  return Math.max(epochAtTime(wallTimeMs), (Math.floor(known / NODES_MAX) + 1) * NODES_MAX) + node - 1;
}
