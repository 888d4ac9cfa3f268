import { HEAD_START_MS } from "../../model/fault-times.ts";
import type { GroupId } from "../../model/identifiers.ts";
import { startWorkMs } from "../../model/resource-types.ts";
import { priorityOf } from "../state/start-priority.ts";
import type { ClusterState } from "../state/state.ts";
import { groupRow } from "./describe.ts";

/** For "what if?": how much roles that fail over together delay each other. */

export interface StartQueue {
  readonly delayMs: number;
  /** The other roles that start before it on any node, or with it on its own. */
  readonly others: number;
}

/**
 * Roles with the same priority share their node, so each may be the last. Those with a higher priority go first, and
 * have their head start on the other nodes too.
 *
 * @param after the state in which the groups have their new owners
 */
export function startQueues(after: ClusterState, groups: readonly GroupId[]): Map<GroupId, StartQueue> {
  const starts = groups.map((id) => ({
    id,
    node: groupRow(after, id).owner,
    priority: priorityOf(after.tables.groups.get(id)!),
    workMs: after.resourceIdsOf(id).reduce((sum, one) => sum + startWorkMs(after.tables.resources.get(one)!.type), 0),
  }));
  const queues = new Map<GroupId, StartQueue>();
  const earlierMs = new Map<number | null, number>();
  for (const [, equals] of [...Map.groupBy(starts, ({ priority }) => priority)].sort(([a], [b]) => b - a)) {
    const headStartMs = Math.min(HEAD_START_MS, Math.max(0, ...earlierMs.values()));
    const earlier = queues.size;
    for (const [node, together] of Map.groupBy(equals, (one) => one.node)) {
      const beganMs = Math.max(headStartMs, earlierMs.get(node) ?? 0);
      const doneMs = together.reduce((sum, { workMs }) => sum + workMs, beganMs);
      for (const { id, workMs } of together)
        queues.set(id, { delayMs: doneMs - workMs, others: earlier + together.length - 1 });
      earlierMs.set(node, doneMs);
    }
  }
  return queues;
}
