import { isServedNear, missingInstance } from "../placement/following.ts";
import { bestNode } from "../placement/placement.ts";
import { findGroup } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { contextOf } from "./query-context.ts";

/**
 * A role waits for an instance that is starting on its node, such as a check that has not passed yet. In a takeover
 * the old service is gone by then, so that wait would be an outage.
 *
 * @returns the role whose instance it lacks, and a node where that is online; null = it lacks none
 */
export function missingCheck(state: ClusterState, role: string): { check: string; node: string | null } | null {
  const context = contextOf(state);
  const group = findGroup(state, role);
  const missing = missingInstance(context, group);
  if (missing === null) return null;
  const node = bestNode(context, group, context.group(group.id).owner!);
  const isReady = node !== null && isServedNear(context, missing, node);
  return { check: missing.role.name, node: isReady ? context.nodeName(node) : null };
}
