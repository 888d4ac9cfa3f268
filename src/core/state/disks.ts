import { diskDrivers, diskOf } from "../../model/disks.ts";
import type { DiskConsent, DiskHolder, DiskRecord } from "../../model/disks.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { builtInResourceTypes } from "../../model/resource-types.ts";
import { passesCoordinator, VOLUME_SERVER, volumeSpecOf } from "../../model/volumes.ts";
import type { ClusterState } from "./state.ts";

/** Queries about cluster disks. */

const UNUSED: DiskRecord = { claims: 0, holder: null, consent: {} };

export function diskRecord(state: ClusterState, id: string): DiskRecord {
  return state.tables.disks.get(id) ?? UNUSED;
}

/** The consent for the next start of a disk resource; undefined = it is not a disk. */
export function diskConsentOf(state: ClusterState, resource: ResourceRecord): DiskConsent | undefined {
  const disk = diskOf(resource);
  return disk === null ? undefined : diskRecord(state, disk.id).consent;
}

/** The claim on a disk without a fence, unless it is known to be over. */
export function openClaim(state: ClusterState, id: string): DiskHolder | null {
  const { claims, holder } = diskRecord(state, id);
  return state.tables.endedClaims.get(id)?.claims === claims ? null : holder;
}

/** Whether the resource is a disk that keeps its former owner from writing when it starts. */
export function isFencedDisk(resource: ResourceRecord): boolean {
  const disk = diskOf(resource);
  return disk !== null && diskDrivers[disk.driver].fences;
}

/**
 * Whether an old copy of the resource can do no harm once a new one starts: it is a fenced disk, or it declares that it
 * writes only to its disks and cannot start before all of these are fenced. The coordinator of a volume on CephFS
 * writes nothing, and is what fences the lost node.
 */
export function isCoveredByFence(state: ClusterState, resource: ResourceRecord): boolean {
  const isDeclared = numberPropertyOf(resourceProperties, resource.properties, "WritesOnlyToDisks") === 1;
  if (resource.type === VOLUME_SERVER && !passesCoordinator(volumeSpecOf(resource.privateProperties))) return true;
  return isFencedDisk(resource) || (isDeclared && startsBehindFence(state, resource));
}

/** Whether a fence covers the resource, or would if it declared that it writes only to its disks. */
export function startsBehindFence(state: ClusterState, resource: ResourceRecord): boolean {
  if (isFencedDisk(resource)) return true;
  // No disk keeps the old copy of an address or a name from answering clients, or another disk from being written.
  const protection = builtInResourceTypes.find(({ name }) => name === resource.type)?.protection;
  if (protection === "gatedNetwork" || diskOf(resource) !== null) return false;
  const providers = resource.dependencies.map((clause) => clause.map((id) => state.tables.resources.get(id)!));
  const withDisks = providers.filter((clause) => clause.some((one) => diskOf(one) !== null));
  // With "this disk or that" it could start while one of them is not fenced.
  return withDisks.length > 0 && withDisks.every((clause) => clause.length === 1 && isFencedDisk(clause[0]!));
}
