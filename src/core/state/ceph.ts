import type { ResourceRecord } from "../../model/objects.ts";
import { servedVolumeOf } from "../../model/resource-types.ts";
import { CEPH_USER } from "../../model/storage/cephfs.ts";
import type { CephClient } from "../../model/storage/cephfs.ts";
import { diskOf, isCephImage } from "../../model/storage/disks.ts";
import { volumeSpecOf } from "../../model/storage/volumes.ts";
import { isInCeph } from "../../model/vms/spec.ts";
import type { ClusterState } from "./state.ts";
import { runningSpecOf } from "./vms.ts";
import { wantsAnything } from "./wanted.ts";

/** Queries about the use of Ceph. */

export const CEPH_CONFIGURATION = "/etc/ceph/ceph.conf";

/** The clients with which a resource opens its images or its file system. */
export function cephOf(state: ClusterState, resource: ResourceRecord): CephClient[] {
  const disk = diskOf(resource);
  if (disk !== null) return isCephImage(disk) ? [clientOf(disk)] : [];
  const volume = servedVolumeOf(resource) === null ? undefined : volumeSpecOf(resource.privateProperties).ceph;
  if (volume !== undefined) return [volume];
  const disks = runningSpecOf(state, resource)?.disks ?? [];
  return disks.filter(isInCeph).map(clientOf);
}

/** Unlike `rbdImageOf`, it does not throw: the core also holds disks that no node has accepted. */
function clientOf({ settings }: { readonly settings: Readonly<Record<string, string>> }): CephClient {
  return { user: settings["user"] ?? CEPH_USER, configuration: settings["conf"] ?? null };
}

/** The resources that open anything of Ceph, in groups that are set to online. */
export function resourcesOnCeph(state: ClusterState): ResourceRecord[] {
  const { resources } = state.tables;
  const all = resources.keys().map((id) => resources.get(id)!);
  return all.filter((one) => cephOf(state, one).length > 0 && wantsAnything(state, one.group));
}

/** One for each Ceph cluster that a role needs now. */
export function cephClientsOf(state: ClusterState): CephClient[] {
  const used = resourcesOnCeph(state).flatMap((resource) => cephOf(state, resource));
  return [...new Map(used.map((one) => [one.configuration ?? CEPH_CONFIGURATION, one])).values()];
}
