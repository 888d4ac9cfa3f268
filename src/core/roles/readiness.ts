import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { RestartAction } from "../../model/states.ts";
import type { StepContext } from "../context/context.ts";
import { whyCompanionStays, whyLocked, whyPinned } from "../placement/locks.ts";
import { bestNode, nextNode } from "../placement/placement.ts";
import { isServing } from "../placement/readiness.ts";
import { standInsFor } from "../state/group-state.ts";
import { nodeFaultSinceMs } from "../state/node-faults.ts";
import { needsReboot, readinessProblem, whyNotReady } from "../state/readiness.ts";
import { whyCopyKeeps } from "../state/unmanaged-copies.ts";
import { sparesTheRest } from "./additions.ts";
import { companionsOf, move } from "./moving.ts";
import { countFaultMove, isHeldDown } from "./node-faults.ts";

/** Handles a role on a node which is not ready for it. */

/**
 * The role leaves for a node that is ready. The fault is the node's, so this uses up neither restarts nor the
 * FailoverThreshold. It cannot loop: a role does not fail over from a ready node to one that is not, and a fault that
 * comes and goes is held down.
 *
 * @returns whether it leaves
 */
export function leaveUnreadyNode(context: StepContext, group: GroupRecord): boolean {
  const { state } = context;
  const { owner, movingTo, cause } = context.group(group.id);
  if (owner === null || movingTo !== null || whyNotReady(state, group, owner) === null) return false;
  const resource = context
    .resourcesOf(group.id)
    .find((one) => context.resource(one.id).state === "Failed" && nodeFaultSinceMs(state, one, owner) !== null);
  if (resource === undefined || !mayFailOver(group, resource) || whyStays(context, group) !== null) return false;
  const all = context.resourcesOf(group.id).map((record) => ({ record, row: context.resource(record.id) }));
  if (standInsFor(resource, all) !== null || sparesTheRest(context, group, resource)) return false;
  const to = nextNode(context, group, owner);
  if (to === null || whyNotReady(state, group, to) !== null) return false;
  if (isHeldDown(context, group, nodeFaultSinceMs(state, resource, owner)!)) return false;
  const why = `${context.nodeName(owner)} ${whyNotReady(state, group, owner)}`;
  countFaultMove(context, group);
  move(context, group, { to, kind: "failover", why, cause, resource });
  return true;
}

/**
 * A role that is online leaves a node on which it should not keep running, by a planned move: a guest migrates. It
 * cannot loop, because the target is ready.
 *
 * @returns whether it leaves
 */
export function leaveUnfitNode(context: StepContext, group: GroupRecord): boolean {
  const { owner, movingTo } = context.group(group.id);
  if (owner === null || movingTo !== null || whyNotReady(context.state, group, owner) === null) return false;
  const why = whyUnfit(context, group, owner);
  if (why === null || !isServing(context, group)) return false;
  if ((whyLocked(context, group) ?? whyCompanionStays(context, companionsOf(context, group))) !== null) return false;
  const to = bestNode(context, group, owner);
  if (to === null || whyNotReady(context.state, group, to) !== null) return false;
  move(context, group, { to, kind: "move", why });
  return true;
}

function whyUnfit(context: StepContext, group: GroupRecord, node: NodeId): string | null {
  if (needsReboot(context.state, node)) return `${context.nodeName(node)} needs a reboot`;
  for (const resource of context.resourcesOf(group.id)) {
    const problem = readinessProblem(context.state, resource, node);
    if (problem?.isCutOff === true && mayFailOver(group, resource))
      return `on ${context.nodeName(node)}, ${problem.text}`;
  }
  return null;
}

/** Whether the settings of the role and the resource allow a failover at all. */
export function mayFailOver(group: GroupRecord, { properties }: ResourceRecord): boolean {
  return (
    numberPropertyOf(resourceProperties, properties, "RestartAction") === RestartAction.RestartNotify &&
    numberPropertyOf(groupProperties, group.properties, "FailoverThreshold") !== 0
  );
}

/** Why a failed role stays on its node, as a clause; null = it may move. */
export function whyStays(context: StepContext, group: GroupRecord): string | null {
  return whyCopyKeeps(context.state, group) ?? whyCompanionStays(context, companionsOf(context, group), whyPinned);
}
