import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { EMPTY_LEDGER, recordOfCopy, UNKNOWN_COPIES } from "../../model/storage/disk-ledger.ts";
import type { CopiesLedger, DiskLedger, OutsideCopies } from "../../model/storage/disk-ledger.ts";
import { AVAILABLE_STORAGE, copiesOf, diskSpecOf } from "../../model/storage/disks.ts";
import type { DiskSpec } from "../../model/storage/disks.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { allDisks } from "./disks.ts";
import type { ClusterState } from "./state.ts";
import { resourceWantedOnline } from "./wanted.ts";

/** Queries about replicated disks. */

export interface ReplicatedDisk {
  readonly resource: ResourceRecord;
  readonly disk: DiskSpec;
  /** Both, as `NODE:DEVICE-ID`. */
  readonly copies: readonly string[];
  readonly ledger: CopiesLedger;
  readonly outside?: OutsideCopies;
}

export function ledgerOf(state: ClusterState, id: string): DiskLedger {
  return state.tables.disks.get(id)?.ledger ?? EMPTY_LEDGER;
}

/** @returns null for every other resource */
export function replicatedDisk(state: ClusterState, resource: ResourceRecord | undefined): ReplicatedDisk | null {
  if (resource === undefined || copiesOf(resource).length === 0) return null;
  const disk = diskSpecOf(resource.privateProperties);
  const { copies: ledger = UNKNOWN_COPIES, outside } = ledgerOf(state, disk.id);
  return { resource, disk, copies: copiesOf(resource), ledger, ...(outside && { outside }) };
}

/** @param group only those of this role */
export function replicatedDisks(state: ClusterState, group?: GroupRecord): ReplicatedDisk[] {
  const { disks, resources } = state.tables;
  // Every replicated disk has a row there.
  if (disks.size === 0) return [];
  const some = group === undefined ? allDisks(state) : state.resourceIdsOf(group.id).map((id) => resources.get(id));
  return some.flatMap((one) => replicatedDisk(state, one) ?? []);
}

/** Whether the node with this name is in the view. */
export function isNodeUp(state: ClusterState, name: string): boolean {
  const { nodes, nodeRuntime } = state.tables;
  return nodes.keys().some((key) => nodes.get(key)!.name === name && nodeRuntime.get(key)?.state === "Up");
}

function nameOf(state: ClusterState, node: NodeId): string {
  return state.tables.nodes.get(String(node))?.name ?? "";
}

/** As the end of a sentence "node X …"; null = it has a copy of each replicated disk of the role. */
export function whyNoCopy(state: ClusterState, group: GroupRecord, node: NodeId): string | null {
  // The disks of Available Storage may be on different nodes, and are started one at a time.
  if (group.name === AVAILABLE_STORAGE) return null;
  const missing = replicatedDisks(state, group).find(({ copies }) => !copyOn(copies, nameOf(state, node)));
  return missing === undefined ? null : `has no copy of disk '${missing.resource.name}'`;
}

/** A replicated disk that the role is to start, and of which the node has no complete copy; null = there is none. */
export function incompleteDiskOn(state: ClusterState, group: GroupRecord, node: NodeId): ReplicatedDisk | null {
  const isIncomplete = (disk: ReplicatedDisk): boolean =>
    resourceWantedOnline(group, disk.resource) && copyOn(usableCopies(disk), nameOf(state, node)) === undefined;
  return replicatedDisks(state, group).find(isIncomplete) ?? null;
}

/** The copies on whose nodes its role may be placed. A start also needs the copy to be ready. */
export function usableCopies(disk: ReplicatedDisk): readonly string[] {
  const following = followingCopy(disk);
  return following === undefined ? disk.ledger.complete : [following];
}

/** The copy that is to take the disk over from a plain DRBD resource; undefined = that has happened, or never will. */
export function followingCopy({ outside }: ReplicatedDisk): string | undefined {
  return outside?.copies.length === 2 && outside.isLeaving !== true ? outside.copies[0]!.copy : undefined;
}

/** The disks of which a complete copy has reported that it is not ready. */
export function disksWithUnreadyCopy(state: ClusterState): ReplicatedDisk[] {
  const isUnready = (ledger: CopiesLedger = UNKNOWN_COPIES): boolean =>
    ledger.complete.some((copy) => recordOfCopy(ledger, copy).start?.awaits != null);
  // This usually spares the scan of all resources.
  if (!state.tables.disks.keys().some((id) => isUnready(ledgerOf(state, id).copies))) return [];
  return replicatedDisks(state).filter(({ ledger }) => isUnready(ledger));
}
