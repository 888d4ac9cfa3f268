import { StepContext } from "../context/context.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";

/** A read-only step that is never committed, so that queries can call the decision code. */
export function contextOf(state: ClusterState): StepContext {
  const position = state.tables.position.get(ONLY);
  return new StepContext(state, {
    epoch: position?.epoch ?? 0,
    index: position?.index ?? 0,
    clusterTimeMs: nowOf(state),
    wallTimeMs: position?.wallTimeMs ?? 0,
  });
}

export function nowOf(state: ClusterState): number {
  return Math.max(state.lookedAtMs, state.tables.position.get(ONLY)?.clusterTimeMs ?? 0);
}

/** How long until a moment of cluster time; 0 = it has passed. */
export function untilMs(state: ClusterState, atMs: number): number {
  return Math.max(0, atMs - nowOf(state));
}
