import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { whyNotReady } from "../state/readiness.ts";
import type { Obstacle } from "./obstacles.ts";
import { isServing } from "./readiness.ts";

/**
 * A quarantined node is the last choice. It may drop out again, but a role that has no other node is better off there
 * than down. Windows keeps every role away from it (Windows: quarantine).
 */

export function isQuarantined(context: StepContext, node: NodeId): boolean {
  return context.state.tables.quarantines.has(String(node));
}

/** @param isOpen whether nothing else keeps the role from a node */
export function quarantineObstacle(
  context: StepContext,
  group: GroupRecord,
  node: NodeId,
  isOpen: (other: NodeId) => boolean,
): Obstacle | null {
  if (!isQuarantined(context, node)) return null;
  const isBetter = (other: NodeId): boolean =>
    !isQuarantined(context, other) && mayWorkOn(context, group, other) && isOpen(other);
  return context.state.nodeIds().some(isBetter) ? { code: "quarantined", text: "is quarantined" } : null;
}

/** Whether the role serves on the node, or nothing suggests that it would fail there. */
function mayWorkOn(context: StepContext, group: GroupRecord, node: NodeId): boolean {
  const { owner, failedOn = [] } = context.group(group.id);
  if (whyNotReady(context.state, group, node) !== null) return false;
  if (isServing(context, group)) return true;
  const hasFailed =
    node === owner && context.state.someResourceOf(group.id, (id) => context.resource(id).state === "Failed");
  return !hasFailed && !failedOn.includes(node);
}
