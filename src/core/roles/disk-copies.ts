import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { bestNode } from "../placement/placement.ts";
import { describeCopies } from "../state/copy-states.ts";
import { allProviders } from "../state/dependency.ts";
import { incompleteDiskOn, replicatedDisks } from "../state/disk-copies.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { logStartWait } from "../storage/start-waits.ts";
import { isLasting, startsOnUnreadyCopy, unreadyCopyOf, waitForCopy } from "../storage/unready-copies.ts";
import { move } from "./moving.ts";

/** A role can be on a node whose copy of its disk is not complete: the role was offline, or the copy has failed. */

/** The disk that the owner is to start and cannot; null = there is none. */
function staleDisk(context: StepContext, group: GroupRecord): (ReplicatedDisk & { readonly why: string }) | null {
  const { owner } = context.group(group.id);
  const disk = owner === null ? null : incompleteDiskOn(context.state, group, owner);
  if (disk === null || context.resource(disk.resource.id).state !== "Offline") return null;
  return { ...disk, why: `${context.nodeName(owner!)} has no complete copy of disk '${disk.resource.name}'` };
}

/** @returns whether the role leaves for a node with a complete copy */
export function leaveStaleCopy(context: StepContext, group: GroupRecord): boolean {
  const { owner, movingTo } = context.group(group.id);
  const stale = movingTo === null ? staleDisk(context, group) : null;
  const to = stale === null ? null : bestNode(context, group, owner);
  if (to !== null) move(context, group, { to, kind: "move", why: stale!.why });
  return to !== null;
}

/** To be called when a resource is about to start. @returns whether it may */
export function hasCompleteCopy(context: StepContext, group: GroupRecord, resource: ResourceRecord): boolean {
  const stale = staleDisk(context, group);
  if (stale === null) return true;
  const text = `It waits: ${stale.why}. ${describeCopies(context.state, stale)}`;
  if (context.resource(resource.id).reason.text !== text) {
    const reason = context.reason("waits", text, muster`disk show ${stale.resource.name}`);
    context.setResource(resource.id, { reason, waitsFor: "copy" });
  }
  return false;
}

/**
 * A role does not wait for its owner's copy if DRBD can use the other one alone. It cannot loop, because the role does
 * not wait there. A start that is under way is taken back first, because it would time out and count as a failure.
 *
 * @returns whether it leaves
 */
export function leaveUnreadyCopy(context: StepContext, group: GroupRecord): boolean {
  const { owner, movingTo } = context.group(group.id);
  for (const { resource } of replicatedDisks(context.state, group))
    if (startsOnUnreadyCopy(context.state, resource)) context.setResource(resource.id, { isRestarting: true });
  const unready = movingTo === null ? unreadyCopyOf(context.state, group) : null;
  if (unready === null || !isLasting(unready)) return false;
  const to = bestNode(context, group, owner);
  if (to === null || unreadyCopyOf(context.state, group, to) !== null) return false;
  const why = `the copy of disk '${unready.disk.resource.name}' on ${context.nodeName(owner!)} is not ready`;
  move(context, group, { to, kind: "move", why });
  return true;
}

/** To be called when a resource is about to start. @returns whether it may */
export function hasReadyCopy(context: StepContext, group: GroupRecord, resource: ResourceRecord): boolean {
  const unready = unreadyCopyOf(context.state, group);
  // The disk may depend on this resource.
  if (unready === null || allProviders(context.state, unready.disk.resource).some(({ id }) => id === resource.id))
    return true;
  const wait = waitForCopy(context.state, unready);
  const row = context.resource(resource.id);
  if (row.waitsFor !== "copy") context.setResource(resource.id, { waitsFor: "copy" });
  if (resource.id === unready.disk.resource.id) logStartWait(context, group, resource, wait, "GroupAwaitsDisk");
  else if (row.reason.text !== wait.text)
    context.setResource(resource.id, { reason: context.reason("waits", wait.text, wait.command) });
  return false;
}
