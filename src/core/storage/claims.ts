import { diskOf, unfencedDiskId } from "../../model/disks.ts";
import type { DiskHolder } from "../../model/disks.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { diskRecord, openClaim } from "../state/disks.ts";
import { titleOf } from "../state/instances.ts";
import { unfencedPathOf } from "../state/machines.ts";
import type { ClusterState } from "../state/state.ts";
import { isToBeStarted, runsOn } from "../state/unmanaged-copies.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import { awaitedNodes, noteReturn, recordForcedStart } from "./lost-claims.ts";
import { forgetPromise, resetTimeOf } from "./watchdogs.ts";

/**
 * Disks without a fence (docs/safety.md, "Cluster disks"). The expiry of a lease kills processes, but the kernel keeps
 * writing what they left in its cache. So a node's claim on such a disk is made durable before it mounts the disk, and
 * no other node gets a claim before that one is known to be over. A claim expires only through a watchdog.
 */

/** A request can get lost with the orderer's queue. */
const ASK_AGAIN_MS = 1_000;

/** Why a role waits for a disk. */
export interface DiskWait {
  /** Whole sentences. */
  readonly text: string;
  readonly command: string;
}

/** The id of the claim that the resource needs: a disk without a fence, or a machine with files on such storage. */
export function claimIdOf(state: ClusterState, resource: ResourceRecord): string | null {
  return unfencedDiskId(resource) ?? (unfencedPathOf(state, resource) === null ? null : machineClaimId(resource.id));
}

function machineClaimId(resource: string): string {
  return `machine:${resource}`;
}

function subjectOf(state: ClusterState, resource: ResourceRecord): string {
  const path = unfencedPathOf(state, resource);
  return path === null ? `Disk '${resource.name}'` : `The storage of ${path}`;
}

/**
 * To be called when the resource is about to start. Asks for the claim if it can be had.
 *
 * @returns whether it may start now
 */
export function hasClaim(context: StepContext, group: GroupRecord, resource: ResourceRecord): boolean {
  const id = claimIdOf(context.state, resource);
  if (id === null) return true;
  const holder = openClaim(context.state, id);
  const wanted = claimFor(context, resource);
  if (holder !== null && isSame(holder, wanted)) {
    forgetPromise(context, id);
    return true;
  }
  // Its role is pending from now on, not offline.
  if (context.resource(resource.id).waitsFor !== "copy") context.setResource(resource.id, { waitsFor: "copy" });
  // On the holder's own node, the exclusive open of the device proves that it is free.
  const resetAtMs = resetTimeOf(context.state, id) ?? Number.POSITIVE_INFINITY;
  const isHeld = holder !== null && holder.node !== wanted.node && !hasStopped(context, holder);
  if ((isHeld && context.now < resetAtMs) || awaitedNodes(context.state).length > 0) {
    recordForcedStart(context);
    const { lookAtMs } = context.group(group.id);
    if (context.now < resetAtMs && resetAtMs < (lookAtMs ?? Number.POSITIVE_INFINITY))
      context.setGroup(group.id, { lookAtMs: resetAtMs });
    sayWaiting(context, group, resource);
    return false;
  }
  const { claims } = diskRecord(context.state, id);
  context.state.tables.endedClaims.put(id, { claims });
  context.requests.push({ verb: "disk.record", id, claims, holder: wanted });
  context.setGroup(group.id, { lookAtMs: context.now + ASK_AGAIN_MS });
  return false;
}

function claimFor(context: StepContext, { id, group }: ResourceRecord): DiskHolder {
  const { owner, generation } = context.group(group);
  return { resource: id, node: owner ?? 0, incarnation: context.node(owner ?? 0).incarnation ?? 0, generation };
}

function isSame(left: DiskHolder, right: DiskHolder): boolean {
  return (["resource", "node", "incarnation", "generation"] as const).every((key) => left[key] === right[key]);
}

/** Its node is up and does not run the resource. A disk counts as stopped only when nothing has it open. */
function hasStopped(context: StepContext, { node, resource }: DiskHolder): boolean {
  const { state, inventoryKnown } = context.node(node);
  return state === "Up" && inventoryKnown && !runsOn(context.state, resource, node);
}

/** Releases the claims of the role that are over, so that no later loss of their node holds the role up. */
export function settleClaims(context: StepContext, group: GroupRecord): void {
  if (context.state.tables.disks.size === 0) return;
  for (const resource of context.resourcesOf(group.id)) {
    const id = claimIdOf(context.state, resource);
    const holder = id === null ? null : openClaim(context.state, id);
    if (id === null || holder === null || !hasStopped(context, holder)) continue;
    const { state, waitsFor } = context.resource(resource.id);
    const startsAgain =
      isSame(holder, claimFor(context, resource)) &&
      resourceWantedOnline(group, resource) &&
      context.group(group.id).movingTo === null &&
      (state === "Offline" || waitsFor === "restart");
    if (!startsAgain) release(context, id);
  }
}

/** A node has reported what it runs: the claims that it held before it restarted may be over. */
export function reviewClaims(context: StepContext, node: NodeId): void {
  noteReturn(context, node);
  for (const [id, holder] of claimsOf(context.state, node))
    if (holder.incarnation !== context.node(node).incarnation && hasStopped(context, holder)) release(context, id);
}

/**
 * The machine is off or was reset, or its monitor has unmounted everything.
 *
 * @param incarnation the newest for which that holds; default: all
 * @returns whether it held a claim
 */
export function endClaims(context: StepContext, node: NodeId, incarnation = Number.POSITIVE_INFINITY): boolean {
  const ended = claimsOf(context.state, node).filter(([, holder]) => holder.incarnation <= incarnation);
  for (const [id] of ended) release(context, id);
  return ended.length > 0;
}

function claimsOf(state: ClusterState, node: NodeId): (readonly [string, DiskHolder])[] {
  return state.tables.disks.keys().flatMap((id) => {
    const holder = openClaim(state, id);
    return holder?.node === node ? [[id, holder] as const] : [];
  });
}

function release(context: StepContext, id: string): void {
  const { claims } = diskRecord(context.state, id);
  context.state.tables.endedClaims.put(id, { claims });
  context.requests.push({ verb: "disk.record", id, claims, holder: null });
  forgetPromise(context, id);
  touchRolesOf(context, id);
}

/** Rechecks the role with this disk. */
export function touchRolesOf(context: StepContext, id: string): void {
  const { resources } = context.state.tables;
  for (const key of resources.keys())
    if (diskOf(resources.get(key)!)?.id === id || id === machineClaimId(key))
      context.touched.add(resources.get(key)!.group);
}

/** Rechecks the roles that have a disk without a fence. */
export function touchUnfencedRoles(context: StepContext): void {
  const { resources } = context.state.tables;
  for (const key of resources.keys())
    if (claimIdOf(context.state, resources.get(key)!) !== null) context.touched.add(resources.get(key)!.group);
}

/** A disk has come online. The consent was for this start only. */
export function noteDiskOnline(context: StepContext, resource: ResourceRecord): void {
  const id = diskOf(resource)?.id;
  if (id === undefined) return;
  const { claims, consent } = diskRecord(context.state, id);
  if (Object.keys(consent).length > 0) context.requests.push({ verb: "disk.record", id, claims, isOnline: true });
}

/** Why the role cannot start its disk: another node may still be writing. null = that is not so. */
export function diskWaitOf(state: ClusterState, group: GroupRecord): DiskWait | null {
  const { disks, groupRuntime, nodeRuntime, nodes, resources } = state.tables;
  const awaited = awaitedNodes(state);
  if (disks.size + awaited.length === 0) return null;
  for (const resource of state.resourceIdsOf(group.id).map((key) => resources.get(key)!)) {
    const id = claimIdOf(state, resource);
    if (id === null || !isToBeStarted(state, group, resource)) continue;
    if (awaited.length > 0) return waitForNodes(subjectOf(state, resource), awaited);
    const holder = openClaim(state, id);
    if (holder === null || holder.node === groupRuntime.get(group.id)?.owner) continue;
    if (nodeRuntime.get(String(holder.node))?.state === "Up") continue;
    const name = nodes.get(String(holder.node))?.name ?? `node ${holder.node}`;
    if (resetTimeOf(state, id) !== null)
      return {
        text: `${subjectOf(state, resource)} has no fence. The role starts when the watchdog of ${name} has reset it.`,
        command: `muster why ${name}`,
      };
    return {
      text:
        `${subjectOf(state, resource)} has no fence, and ${name} may still be writing to it. ` +
        `The role starts when ${name} is back, or when a fence agent reports that it is off. Declare ${name} off ` +
        "only after you have checked that the machine is powered off, or the file system may be destroyed.",
      command: `muster node declare-off ${name}`,
    };
  }
  return null;
}

function waitForNodes(subject: string, nodes: readonly string[]): DiskWait {
  return {
    text:
      `${subject} has no fence, and after a forced start or a restore it is not known which node had it. ` +
      `The role starts when these nodes are up or declared off: ${nodes.join(", ")}. Declare a node off only after ` +
      "you have checked that the machine is powered off, or the file system may be destroyed.",
    command: `muster node declare-off ${nodes.join(" ")}`,
  };
}

function sayWaiting(context: StepContext, group: GroupRecord, resource: ResourceRecord): void {
  const wait = diskWaitOf(context.state, group);
  if (wait === null || context.resource(resource.id).reason.text === wait.text) return;
  context.setResource(resource.id, { reason: context.reason("waits", wait.text, wait.command) });
  const { owner, cause } = context.group(group.id);
  const text = `${titleOf(context.state, group)} waits. ${wait.text}`;
  context.event("GroupWaiting", { node: owner, group: group.name, text, next: wait.command, cause });
}
