import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { whyNotReady } from "../state/readiness.ts";
import type { Obstacle } from "./obstacles.ts";

/**
 * A node that is not ready for a role is its last resort. A role that serves is never moved there. A role that is down
 * and has no other node is tried there, because a check can be out of date or wrong.
 */

/**
 * @param groups the roles that go to the node together, `group` among them
 * @param isOpen whether nothing else keeps them from a node
 */
export function readinessObstacle(
  context: StepContext,
  group: GroupRecord,
  groups: readonly GroupRecord[],
  node: NodeId,
  isOpen: (other: NodeId) => boolean,
): Obstacle | null {
  const text = whyNoneReady(context, groups, node);
  if (text === null || hasStartedOn(context, group, node)) return null;
  const hasBetter =
    groups.some((one) => isServing(context, one)) ||
    context.state.nodeIds().some((other) => whyNoneReady(context, groups, other) === null && isOpen(other));
  return hasBetter ? { code: "notReady", text } : null;
}

function whyNoneReady(context: StepContext, groups: readonly GroupRecord[], node: NodeId): string | null {
  for (const group of groups) {
    const why = whyNotReady(context.state, group, node);
    if (why !== null) return why;
  }
  return null;
}

function hasStartedOn(context: StepContext, { id }: GroupRecord, node: NodeId): boolean {
  if (context.group(id).owner !== node || !context.node(node).inventoryKnown) return false;
  return context.state.someResourceOf(id, (resource) => context.resource(resource).state !== "Offline");
}

/** Online, as a whole or in the part that is set to online, on a node that has not just been lost. */
export function isServing(context: StepContext, { id }: Pick<GroupRecord, "id">): boolean {
  const { owner } = context.group(id);
  if (owner === null || !context.node(owner).inventoryKnown) return false;
  const has = (...states: readonly string[]): boolean =>
    context.state.someResourceOf(id, (resource) => states.includes(context.resource(resource).state));
  const { announced } = context.group(id);
  return (announced === "Online" || announced === "PartialOnline") && has("Online") && !has("Failed");
}
