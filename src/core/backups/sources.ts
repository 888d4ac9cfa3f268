import type { BackupSource, DatabaseSource, FilesSource, SnapshotMethod } from "../../model/backups/contents.ts";
import type { BackupJob } from "../../model/backups/records.ts";
import { RESTORE_MARK } from "../../model/backups/replacements.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { USE_PERCENT } from "../../model/pools/records.ts";
import { DATABASE_SERVERS } from "../../model/properties/database.ts";
import type { DatabaseServer } from "../../model/properties/database.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import { socketOf } from "../../model/replicas/postgresql-sessions.ts";
import { readersOf } from "../../model/resource-readers.ts";
import { replicationPartOf, servedVolumeOf, traitsOf, usedVolumeOf } from "../../model/resource-types.ts";
import { outlivesRole } from "../../model/resource-types.ts";
import { deviceOfCopy } from "../../model/storage/disk-ledger.ts";
import { AVAILABLE_STORAGE, diskOf, isCephImage, mountPointOf } from "../../model/storage/disks.ts";
import type { FileSystem } from "../../model/storage/disks.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { passesCoordinator } from "../../model/storage/volumes.ts";
import { volumePath, volumeSpecOf } from "../../model/storage/volumes.ts";
import { diskSourcesOf, vmValue } from "../../model/vms/spec.ts";
import { backupTargets } from "../state/backups.ts";
import { replicatedDisk } from "../state/disk-copies.ts";
import { allFormerData, placesOfFormer } from "../state/former-data.ts";
import { memberOfCopy, pooledDisk } from "../state/pools.ts";
import { findResource } from "../state/resolve.ts";
import { asRunning } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";
import { runningSpecOf } from "../state/vms.ts";
import { sharedVolumes, volumeNamed, volumeStateOn } from "../state/volumes.ts";

/** Which roles have data, and how those are read. */

type Described = Pick<ResourceRecord, "type" | "privateProperties">;

/** The database server that the resource runs; null = it is no database that Muster knows. */
export function databaseServerOf({ type, privateProperties }: Described): DatabaseServer | null {
  const own = readersOf(type).database?.(privateProperties).kind;
  return own ?? DATABASE_SERVERS.find((server) => server === privateProperties["DatabaseServer"]) ?? null;
}

/** At a site that does not serve, the directory of a database on a disk counts as files of that disk. */
export function isColdDatabase(resource: ResourceRecord): boolean {
  return resource.atRest === "offline" && databaseServerOf(resource) !== null && !databaseOf(resource).isReplicated;
}

/** Whether the resource is a mounted disk, or a volume that has no disk. */
export function hasFiles(resource: Described): boolean {
  if (servedVolumeOf(resource) === null) return mountPointOf(resource) !== "";
  return !passesCoordinator(volumeSpecOf(resource.privateProperties));
}

/** Whether its files are read through the node's mount of a volume, which follows the start of the resource. */
export function isVolumeMount(resource: Described): boolean {
  return usedVolumeOf(resource) !== null || (servedVolumeOf(resource) !== null && hasFiles(resource));
}

export function holdsData(resource: Described): boolean {
  return traitsOf(resource.type).hasImages === true || databaseServerOf(resource) !== null || hasFiles(resource);
}

/** The disks of a role that no backup has. The backup of a guest has all that the guest uses. */
export function unreadDisks<One extends Described>(resources: readonly One[]): One[] {
  if (resources.some(({ type }) => traitsOf(type).hasImages)) return [];
  return resources.filter((one) => outlivesRole(one.type) && !hasFiles(one));
}

export function resourcesOf(state: ClusterState, role: GroupId): ResourceRecord[] {
  return state.resourceIdsOf(role).map((id) => state.tables.resources.get(id)!);
}

export function hasData(state: ClusterState, role: GroupRecord): boolean {
  if (role.instance !== undefined || role.name === AVAILABLE_STORAGE) return false;
  return state.someResourceOf(role.id, (id) => holdsData(state.tables.resources.get(id)!));
}

export function rolesWithData(state: ClusterState): GroupRecord[] {
  const { groups } = state.tables;
  return groups.keys().flatMap((id) => (hasData(state, groups.get(id)!) ? groups.get(id)! : []));
}

/** The roles whose backups have the data of this one: itself, and the volumes that it uses unless it is a guest. */
export function holdersOfData(state: ClusterState, role: GroupRecord): GroupId[] {
  const resources = resourcesOf(state, role.id);
  const used = resources.some(({ type }) => traitsOf(type).hasImages)
    ? []
    : resources.flatMap((one) => usedVolumeOf(one) ?? []);
  const volumes = used.flatMap((name) => volumeNamed(state, name)?.group.id ?? []);
  return [...(hasData(state, role) ? [role.id] : []), ...volumes];
}

/** The roles that a job backs up now. null stands for the cluster's configuration. */
export function rolesOfJob(state: ClusterState, { roles }: Pick<BackupJob, "roles">): (GroupId | null)[] {
  if (roles === null) return [null, ...rolesWithData(state).map(({ id }) => id)];
  return [...new Set(roles.flatMap((id) => holdersOfData(state, state.tables.groups.get(id)!)))];
}

/** @param resource a database, for which {@link databaseServerOf} is not null */
export function databaseOf(resource: Described): Omit<DatabaseSource, "resource"> {
  const { type, privateProperties: values } = resource;
  const kind = databaseServerOf(resource)!;
  const user = String(values["User"] ?? "postgres");
  const own = readersOf(type).database?.(values);
  if (own !== undefined)
    return {
      kind,
      user,
      directory: own.directory,
      programs: own.programs,
      isReplicated: replicationPartOf(type) === "member",
    };
  const programs = /^(\/\S+)\/\S+/.exec(String(values["CommandLine"]))?.[1] ?? "";
  return { kind, user, directory: String(values[DATA_DIRECTORY]), programs, isReplicated: false };
}

/** The sources that a backup of the role reads on this node. A guest with invalid settings is left out. */
export function sourcesOf(state: ClusterState, role: GroupId, node: string): BackupSource[] {
  return resourcesOf(state, role).flatMap((configured): BackupSource[] => {
    const resource = asRunning(state, configured);
    if (hasFiles(resource)) return [filesOf(state, resource, node)];
    if (isColdDatabase(configured)) return [];
    const server = databaseServerOf(resource);
    const address = server === "postgresql" && { socket: socketOf(resource.type, resource.privateProperties) };
    if (server !== null) return [{ resource: resource.name, ...databaseOf(resource), ...address }];
    const spec = runningSpecOf(state, resource);
    const isRunning = state.tables.resourceRuntime.get(resource.id)?.state === "Online";
    return spec === null ? [] : [{ kind: "guest", resource: resource.name, spec, isRunning }];
  });
}

/**
 * A snapshot of CephFS waits for every client, and meanwhile blocks the probes of all mounts. The node whose mount
 * hangs would take that for an outage of Ceph, and never replace its mount (storage/mount-steps.ts).
 *
 * @returns why no snapshot of the role may be taken or removed now, as a clause; null = it may
 */
export function whySnapshotMustWait(state: ClusterState, role: GroupId): string | null {
  const volume = sharedVolumes(state).find((one) => one.group.id === role && !passesCoordinator(one));
  if (volume === undefined) return null;
  const paused = state.nodeIds().filter((node) => volumeStateOn(state, volume, node)[0] === "Paused");
  const names = paused.map((node) => state.tables.nodes.get(String(node))!.name);
  return names.length === 0 ? null : `volume '${volume.name}' is paused on ${names.join(", ")}`;
}

/** The disks of a role, or its volume. */
export function filesOfRole(state: ClusterState, role: GroupId): FilesSource[] {
  return resourcesOf(state, role).flatMap((resource) => (hasFiles(resource) ? filesOf(state, resource, "") : []));
}

/** The node on which the disk or Volume Server with this name is online; null = none. */
export function siteOfFiles(state: ClusterState, name: string): string | null {
  const { groupRuntime, nodes, resourceRuntime } = state.tables;
  const { id, group } = findResource(state, name);
  if (resourceRuntime.get(id)?.state !== "Online") return null;
  return nodes.get(String(groupRuntime.get(group)?.owner))?.name ?? null;
}

/** Where users know its files. @param resource for which {@link hasFiles} is true */
export function shownPlaceOf(state: ClusterState, resource: ResourceRecord): string {
  const [volume] = resourcesOf(state, resource.group).flatMap((one) => servedVolumeOf(one) ?? []);
  return volume === undefined ? mountPointOf(resource) : volumePath(volume);
}

/** @param resource for which {@link hasFiles} is true */
export function filesOf(state: ClusterState, resource: ResourceRecord, node: string): FilesSource {
  const shownAt = shownPlaceOf(state, resource);
  const below = (path: string): string[] => (path.startsWith(`${shownAt}/`) ? [path.slice(shownAt.length + 1)] : []);
  // The guest or database of any role may have files there.
  const { resources } = state.tables;
  const others = resources.keys().flatMap((id) => pathsWithOwnBackup(state, resources.get(id)!));
  const setAside = allFormerData(state)
    .flatMap((former) => placesOfFormer(state, former))
    .filter((path) => !others.some((one) => isAtOrBelow(path, one)) && !path.includes(`/${RESTORE_MARK}/`));
  const repositories = backupTargets(state).map(({ repository }) => repository.replace(/\/+$/, ""));
  return {
    kind: "files",
    resource: resource.name,
    directory: mountPointOf(resource) || shownAt,
    shownAt,
    excluded: [...new Set(["lost+found", ...[...others, ...setAside, ...repositories].flatMap(below)])],
    snapshot: snapshotMethodOf(state, resource, node),
  };
}

function pathsWithOwnBackup(state: ClusterState, resource: ResourceRecord): string[] {
  if (databaseServerOf(resource) !== null) return isColdDatabase(resource) ? [] : [databaseOf(resource).directory];
  if (!traitsOf(resource.type).hasImages) return [];
  const spec = runningSpecOf(state, resource);
  const values = resource.privateProperties;
  // A disk may wait for a restart, or be the target of a move.
  const media = spec?.disks.filter((disk) => disk.media !== "disk").map(({ name }) => name) ?? [];
  const disks = [...(spec?.disks ?? []), ...diskSourcesOf(values)].filter(({ name }) => !media.includes(name));
  const created = vmValue(values, "CreatedFiles") as readonly string[];
  return [...(spec?.stateDirectory ? [spec.stateDirectory] : []), ...disks.map(({ source }) => source), ...created];
}

export function snapshotMethodOf(state: ClusterState, resource: ResourceRecord, node: string): SnapshotMethod {
  const disk = diskOf(resource);
  if (disk === null) return { kind: "cephfs" };
  const fileSystem = (resource.privateProperties["FileSystem"] ?? "ext4") as FileSystem;
  if (isCephImage(disk)) return { kind: "disk", disk, copy: null, fileSystem };
  const pooled = pooledDisk(state, replicatedDisk(state, resource));
  const none = (why: string): SnapshotMethod => ({ kind: "none", why, diskId: disk.id });
  if (pooled === null) return none("it is not in a pool");
  const copy = copyOn(pooled.ledger.complete, node);
  if (copy === undefined) return none(`its copy on ${node} is not complete`);
  const { usedBytes = 0, capacityBytes = 1, metadataPercent = 0 } = memberOfCopy(pooled.pool, copy)?.report ?? {};
  // A snapshot takes space as the disk changes, and the pool would soon drop it.
  if (Math.max((100 * usedBytes) / capacityBytes, metadataPercent) >= USE_PERCENT.warning)
    return none(`its pool is more than ${USE_PERCENT.warning} % full on ${node}`);
  return { kind: "disk", disk, copy: deviceOfCopy(copy), fileSystem };
}
