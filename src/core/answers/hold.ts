import type { HoldView } from "../../model/views.ts";
import { awayOnHold, clusterHold, holdInForceUntilMs, unheardOf } from "../state/on-hold.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { untilMs } from "./query-context.ts";

/** The hold of the cluster; null = there is none, and every node knows that. */
export function describeHold(state: ClusterState): HoldView | null {
  const hold = state.tables.cluster.get(ONLY)?.hold;
  const isLasting = clusterHold(state) !== null;
  if (hold === undefined || (!isLasting && unheardOf(state).length === 0)) return null;
  return {
    sinceWallMs: hold.sinceWallMs,
    why: hold.why,
    phase: !isLasting ? "over" : holdInForceUntilMs(state) === null ? "beginning" : "lasting",
    leftMs: isLasting && hold.untilMs !== null ? untilMs(state, hold.untilMs) : null,
    unheard: awayOnHold(state)
      .filter((id) => state.groupIdsOwnedBy(id).length > 0)
      .map((id) => state.tables.nodes.get(String(id))?.name ?? String(id)),
  };
}
