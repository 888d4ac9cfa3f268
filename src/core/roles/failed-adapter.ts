import type { EventId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, NetworkInterfaceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { RestartAction } from "../../model/states.ts";
import type { StepContext } from "../context/context.ts";
import { HOUR_MS, duration, times } from "../context/text.ts";
import { belongsOn } from "../networks/role-adapters.ts";
import { cutOffAddress } from "../placement/adapters.ts";
import type { CutOffAddress } from "../placement/adapters.ts";
import { whyCompanionStays, whyOnHold } from "../placement/locks.ts";
import { choose } from "../placement/placement.ts";
import { ADAPTER_SETTLE_MS, FAILOVERS_KEPT } from "../state/limits.ts";
import { countedFailovers } from "./failure.ts";
import { companionsOf, move } from "./moving.ts";
import { isPreempted } from "./preemption.ts";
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
      context.setGroup(group.id, { lookAtMs: context.now + ADAPTER_SETTLE_MS });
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
  const { resource, text } = address;
  const name = context.nodeName(owner);
  const cause = context.event("ResourceFailed", {
    node: owner,
    group: group.name,
    resource: resource.name,
    text: `Resource '${resource.name}' failed on ${name}, which ${text}.`,
    next: "muster interface list",
  });
  const { failoversMs } = countedFailovers(context.state, group, context.group(group.id).failoversMs, context.now);
  context.setGroup(group.id, { failoversMs: [...failoversMs, context.now].slice(-FAILOVERS_KEPT) });
  move(context, group, { to, kind: "failover", why: `${name} ${text}`, cause, resource });
  return true;
}

/**
 * An address that failed for good while its network was away is tried again when the adapter works: otherwise a switch
 * that restarts would leave roles failed on all nodes. Its failures still count, so that this cannot repeat forever.
 */
export function adapterWorksAgain(context: StepContext, one: NetworkInterfaceRecord, cause: EventId): void {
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
  const next = "stays" in found ? `It stays because ${found.stays}` : "It is about to move";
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
  const { owner, movingTo, failoversMs: earlier } = context.group(group.id);
  if (owner === null || movingTo !== null || isPreempted(context, group.id)) return null;
  const address = cutOffAddress(context, group, owner);
  if (address === null || !codes.includes(address.code)) return null;
  if (context.resource(address.resource.id).state !== "Online") return null;
  const stay = (stays: string): OnFailedAdapter => ({ owner, address, stays });
  const { name, properties } = address.resource;
  if (numberPropertyOf(resourceProperties, properties, "RestartAction") !== RestartAction.RestartNotify)
    return stay(`the RestartAction of '${name}' does not allow a failover`);
  const { failoversMs, threshold, hours } = countedFailovers(context.state, group, earlier, context.now);
  if (threshold === 0) return stay("it may not fail over (FailoverThreshold 0)");
  if (failoversMs.length >= threshold) {
    const count = `${times(failoversMs.length)} in ${duration(hours * HOUR_MS)}`;
    return stay(`it has failed over ${count} already (FailoverThreshold ${threshold})`);
  }
  const to = choose(context, group, { situation: "failure", from: owner, surelyReached: true });
  return to === null ? stay("no other node that can run it is known to be better") : { owner, address, to };
}
