import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { diskOf, isReplicated } from "../../model/storage/disks.ts";
import { STORAGE_ALONE_MS } from "../../model/storage/outage.ts";
import type { StorageVerdict, StorageVerdicts } from "../../model/storage/outage.ts";
import type { StepContext } from "../context/context.ts";
import { whyNot } from "../placement/placement.ts";
import { mayFailOver, whyStays } from "../roles/readiness.ts";
import { hasChecked, whyNotReady } from "../state/readiness.ts";
import { isClusterStopped, nodeStops } from "../state/shutdown.ts";
import { hasStalled, lacksStorage, stalledResources } from "../state/stalled-storage.ts";
import type { ClusterState } from "../state/state.ts";
import { sharedVolumes, usersOfVolume, volumeStateOn } from "../state/volumes.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import { contextOf } from "./query-context.ts";

/**
 * Decides whether a role waits for storage that does not answer, or leaves its node. A failover costs the role its
 * processes, and helps only if another node reaches the storage. The fences do not depend on this decision.
 */

export interface OutageDecision {
  readonly verdicts: StorageVerdicts;
  /** For stalled resources: since when another node could take them, without a break. */
  readonly aloneSinceMs: ReadonlyMap<ResourceId, number>;
}

/** @param earlier `aloneSinceMs` of the node's last decision */
export function decideOutages(
  state: ClusterState,
  node: NodeId,
  earlier: OutageDecision["aloneSinceMs"],
  nowMs: number,
): OutageDecision {
  const context = contextOf(state);
  const isHere = ({ group }: ResourceRecord): boolean => context.group(group).owner === node;
  const stalled = stalledResources(state)
    .map((id) => state.tables.resources.get(id)!)
    .filter(isHere);
  const verdicts: Record<ResourceId, StorageVerdict> = {};
  const aloneSinceMs = new Map<ResourceId, number>();
  for (const id of dependentsOf(state, [...stalled, ...pausedAccess(state, node).filter(isHere)]))
    verdicts[id] = "wait";
  for (const resource of stalled) {
    const { id } = resource;
    if (!mayWait(context, resource, node)) continue;
    if (hasOtherNode(context, resource, node)) aloneSinceMs.set(id, earlier.get(id) ?? nowMs);
    if (nowMs - (aloneSinceMs.get(id) ?? nowMs) < STORAGE_ALONE_MS) verdicts[id] = "wait";
    // If this node reaches the storage too, the cause is another one, such as a frozen file system.
    else if (lacksStorage(state, resource, node)) verdicts[id] = "leave";
  }
  return { verdicts, aloneSinceMs };
}

/** A program that waits for a disk cannot be stopped. And the other copy of a replicated disk is other storage. */
function mayWait(context: StepContext, resource: ResourceRecord, node: NodeId): boolean {
  const { state } = context;
  const group = state.tables.groups.get(resource.group)!;
  const isLeaving = context.group(group.id).movingTo !== null || nodeStops(state, node) || isClusterStopped(state);
  return !isLeaving && resourceWantedOnline(group, resource) && !isReplicated(diskOf(resource));
}

function hasOtherNode(context: StepContext, resource: ResourceRecord, owner: NodeId): boolean {
  const { state } = context;
  const group = state.tables.groups.get(resource.group)!;
  const isReady = (node: NodeId): boolean =>
    hasChecked(state, resource, node) && (whyNotReady(state, group, node) ?? whyNot(context, group, node)) === null;
  const mayLeave = mayFailOver(group, resource) && whyStays(context, group) === null;
  return mayLeave && state.nodeIds().some((node) => node !== owner && isReady(node));
}

/** The Volume Access resources of the volumes whose I/O waits on the node. */
function pausedAccess(state: ClusterState, node: NodeId): ResourceRecord[] {
  return sharedVolumes(state)
    .filter((volume) => volumeStateOn(state, volume, node)[0] === "Paused" || hasStalled(state, volume.group))
    .flatMap(({ name }) => usersOfVolume(state, name));
}

function dependentsOf(state: ClusterState, providers: readonly ResourceRecord[]): Set<ResourceId> {
  const found = new Set(providers.flatMap(({ id }) => state.dependentIdsOf(id)));
  // The loop also visits what it adds.
  for (const id of found) for (const dependent of state.dependentIdsOf(id)) found.add(dependent);
  return found;
}
