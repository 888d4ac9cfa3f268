import type { EventId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, NetworkInterfaceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { RestartAction } from "../../model/states.ts";
import type { StepContext } from "../context/context.ts";
import { duration } from "../context/text.ts";
import { belongsOn } from "../networks/role-adapters.ts";
import { cutOffAddress } from "../placement/adapters.ts";
import type { CutOffAddress } from "../placement/adapters.ts";
import { whyCompanionStays, whyOnHold } from "../placement/locks.ts";
import { choose } from "../placement/placement.ts";
import { ADAPTER_SETTLE_MS } from "../state/limits.ts";
import { holdDownMs } from "../state/node-faults.ts";
import { companionsOf, move } from "./moving.ts";
import { countFaultMove, isHeldDown } from "./node-faults.ts";
import { isPreempted } from "./preemption.ts";
import { mayFailOver } from "./readiness.ts";
import { startAgain } from "./repairs.ts";

/**
 * An address whose adapter has failed is a failed one (Windows: IP Address, "interface state not failed"). A restart in
 * place would not help, so the role fails over at once, and only to a node where its addresses are known to be reached.
 * Otherwise it stays online: clients that still reach it are served, and it serves when the adapter works again.
 */
export function leaveFailedAdapter(context: StepContext, group: GroupRecord): boolean {
  // The look-up that is enough nearly always.
  const { owner } = context.group(group.id);
  return owner !== null && context.state.placement.failedInterfaces.count(String(owner)) > 0
    ? leave(context, group, ["adapterFailed"])
    : false;
}

/**
 * The owner's adapters have changed. An address that is left alone in its subnet has no way back to its clients; its
 * role is checked again when that has lasted for a while ({@link leaveMissingAdapter}).
 */
export function adaptersChanged(context: StepContext, node: NodeId): void {
  for (const id of context.state.groupIdsOwnedBy(node))
    if (context.state.someResourceOf(id, (resource) => context.resource(resource).waitsFor === "subnet"))
      context.touched.add(id);
  for (const group of context.groupsByName(context.state.groupIdsOwnedBy(node)))
    if (context.group(group.id).lookAtMs === null && onFailedAdapter(context, group, ["noAdapter"]) !== null)
      context.setGroup(group.id, {
        lookAtMs: context.now + ADAPTER_SETTLE_MS + holdDownMs(context.group(group.id), context.now),
      });
}

export function leaveMissingAdapter(context: StepContext, group: GroupRecord): boolean {
  return leave(context, group, ["noAdapter"]);
}

function leave(context: StepContext, group: GroupRecord, codes: readonly CutOffAddress["code"][]): boolean {
  const found = onFailedAdapter(context, group, codes);
  if (found === null || "stays" in found) return false;
  if (
    whyOnHold(context, group) !== null ||
    whyCompanionStays(context, companionsOf(context, group), whyOnHold) !== null
  )
    return false;
  const { owner, to, address } = found;
  const { resource, text, sinceMs } = address;
  if (sinceMs !== undefined && isHeldDown(context, group, sinceMs)) return false;
  const name = context.nodeName(owner);
  const cause = context.event("ResourceFailed", {
    node: owner,
    group: group.name,
    resource: resource.name,
    text: `Resource '${resource.name}' failed on ${name}, which ${text}.`,
    next: "muster interface list",
  });
  countFaultMove(context, group);
  move(context, group, { to, kind: "failover", why: `${name} ${text}`, cause, resource });
  return true;
}

/**
 * An address that failed for good while its network was away is tried again when the adapter works: otherwise a switch
 * that restarts would leave roles failed on all nodes.
 */
export function adapterWorksAgain(context: StepContext, one: NetworkInterfaceRecord, cause?: EventId): void {
  for (const group of context.groupsByName(context.state.groupIdsOwnedBy(one.node))) {
    for (const resource of context.resourcesOf(group.id)) {
      const { state, waitsFor } = context.resource(resource.id);
      if (state !== "Failed" || waitsFor === "restart" || !belongsOn(context, resource, one)) continue;
      startAgain(context, resource, `its adapter ${one.adapter} works again`, cause);
    }
  }
}

/** For people: why a role stays on a node where clients may not reach it; null = nothing of the kind is known. */
export function whyOnFailedAdapter(context: StepContext, group: GroupRecord): string | null {
  const found = onFailedAdapter(context, group, ["adapterFailed", "noAdapter"]);
  if (found === null) return null;
  const waitMs = holdDownMs(context.group(group.id), context.now);
  const soon =
    waitMs === 0
      ? "It is about to move"
      : `It has already moved recently, so it moves again only if the fault lasts ${duration(waitMs)}`;
  const next = "stays" in found ? `It stays because ${found.stays}` : soon;
  return `Clients may not reach it: ${context.nodeName(found.owner)} ${found.address.text}. ${next}.`;
}

type OnFailedAdapter = { readonly owner: NodeId; readonly address: CutOffAddress } & (
  | { readonly to: NodeId }
  | { readonly stays: string }
);

function onFailedAdapter(
  context: StepContext,
  group: GroupRecord,
  codes: readonly CutOffAddress["code"][],
): OnFailedAdapter | null {
  const { owner, movingTo } = context.group(group.id);
  if (owner === null || movingTo !== null || isPreempted(context, group.id)) return null;
  const address = cutOffAddress(context, group, owner);
  if (address === null || !codes.includes(address.code)) return null;
  if (context.resource(address.resource.id).state !== "Online") return null;
  const stay = (stays: string): OnFailedAdapter => ({ owner, address, stays });
  const { name, properties } = address.resource;
  if (numberPropertyOf(resourceProperties, properties, "RestartAction") !== RestartAction.RestartNotify)
    return stay(`the RestartAction of '${name}' does not allow a failover`);
  if (!mayFailOver(group, address.resource)) return stay("it may not fail over (FailoverThreshold 0)");
  const to = choose(context, group, { situation: "failure", from: owner, surelyReached: true });
  return to === null
    ? stay("no other node that can run it is known to have a working adapter for its address")
    : { owner, address, to };
}
