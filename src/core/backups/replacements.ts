import type { BackupManifest } from "../../model/backup-manifest.ts";
import { imageNameOf, savedDisksOf } from "../../model/backups/contents.ts";
import { placeOf } from "../../model/backups/former-data.ts";
import type { Replacement } from "../../model/backups/replacements.ts";
import type { ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { invalid } from "../../model/errors.ts";
import type { GroupId } from "../../model/identifiers.ts";
import { replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { volumeNameOf, volumePath } from "../../model/storage/volumes.ts";
import { savedStatePath, stateFilesOf, vmSpecOf } from "../../model/vms/spec.ts";
import type { ClusterState } from "../state/state.ts";
import { newerCopies } from "./containers.ts";
import { guestInPlace } from "./guest-hardware.ts";
import type { InPlaceOptions } from "./guest-hardware.ts";
import { databaseOf, databaseServerOf, filesOf, hasFiles, holdsData, resourcesOf } from "./sources.ts";

/** Determines the data that the restore of a role replaces. */

/** A resource of a document in the form of a record. */
export function described({ type, properties = {} }: ResourceDocument) {
  return { type, privateProperties: properties };
}

/** Whether the resource must be online while a restore writes to the role's storage. */
export function isStorage(resource: ResourceDocument): boolean {
  const traits = traitsOf(resource.type);
  return traits.volume === "serves" ? hasFiles(described(resource)) : traits.isStorage === true;
}

/** The role that is restored to. */
export interface Destination {
  /** As it is, or will be. */
  readonly document: RoleDocument;
  /** For each resource of the backup that has data, its name there. */
  readonly names: Readonly<Record<string, string>>;
  readonly isCopy: boolean;
}

/**
 * A role that exists, with the hardware that its guest had in the backup. A disk is recognized by its `DiskId`.
 * Otherwise a resource is matched by its id, by its name, or as the only one of its type.
 *
 * @param found the present names of the saved resources whose ids exist
 * @throws MusterError if the role lacks one that the backup has data for
 */
export function destinationInPlace(
  present: RoleDocument,
  manifest: BackupManifest,
  guest: InPlaceOptions,
  found: ReadonlyMap<string, string> = new Map(),
): Destination {
  const saved = manifest.role!.document.resources ?? {};
  const resources = { ...present.resources };
  const names: Record<string, string> = {};
  const withData = Object.entries(saved).filter(([, one]) => holdsData(described(one)));
  for (const [name, resource] of withData) {
    const alike = Object.keys(resources).filter(
      (one) => resources[one]!.type === resource.type && holdsData(described(resources[one]!)),
    );
    const isOnly = alike.length === 1 && withData.filter(([, one]) => one.type === resource.type).length === 1;
    const diskId = resource.properties?.["DiskId"];
    const sameDisk = alike.find((one) => diskId !== undefined && resources[one]!.properties?.["DiskId"] === diskId);
    const named = [found.get(name), name].find((one) => one !== undefined && alike.includes(one));
    const now = sameDisk ?? named ?? (isOnly ? alike[0]! : null);
    if (now === null || Object.values(names).includes(now))
      throw invalid("--in-place", `the role no longer has '${name}'. Restore a copy instead, with --as NAME`);
    names[name] = now;
    const was = resource.properties ?? {};
    const is = resources[now]!.properties ?? {};
    if (replicationPartOf(resource.type) === "member" && was["Version"] !== is["Version"])
      throw invalid("--in-place", `the backup is of PostgreSQL ${was["Version"]}. Restore a copy, with --as NAME`);
    const [then, current] = [was, is].map((one) => /^\S*?(\d+)[\d.]*\/bin\//.exec(String(one["CommandLine"]))?.[1]);
    if (was["DatabaseServer"] === "postgresql" && then !== current)
      throw invalid("--in-place", `the backup is of PostgreSQL ${then}. Restore a copy, with --as NAME`);
    if (databaseServerOf(described(resource)) !== databaseServerOf(described(resources[now]!)))
      throw invalid("--in-place", "the backup is of another kind of database. Restore a copy, with --as NAME");
    if (traitsOf(resource.type).hasImages)
      resources[now] = { ...resources[now]!, properties: guestInPlace(is, was, guest) };
  }
  return { document: { ...present, resources }, names, isCopy: false };
}

/**
 * The files come first, because the others can be below them.
 *
 * @param role its id if it exists
 * @throws MusterError if a guest's disk is a device of the nodes
 */
export function replacementsOf(
  state: ClusterState,
  role: GroupId | undefined,
  { parts, role: then }: BackupManifest,
  { document: { resources = {} }, names, isCopy }: Destination,
): Replacement[] {
  const objects = Object.entries(names).flatMap(([saved, name]): Replacement[] => {
    const resource = described(resources[name]!);
    const find = (kind: string, file?: string): number | null => {
      const at = parts.findIndex(
        (one) => one.resource === saved && one.kind === kind && one.name === (file ?? one.name),
      );
      return at < 0 ? null : at;
    };
    if (traitsOf(resource.type).hasImages) return ofGuest(resource.privateProperties, find);
    if (databaseServerOf(resource) === null || find("database") === null) return [];
    const { kind: server, isReplicated, ...place } = databaseOf(resource);
    const member = isReplicated && { dataId: String(resource.privateProperties["DataId"]) };
    return [{ kind: "database", server, ...place, ...member, part: find("database")!, log: find("log"), isCopy }];
  });
  const paths = [...objects.map(placeOf), ...newerCopies(resources, then?.document.resources)];
  // The last backup before a switchover has a stopped database among its files.
  const cold = Object.values(names)
    .map((name) => described(resources[name]!))
    .flatMap((one) => (databaseServerOf(one) === null ? [] : databaseOf(one).directory))
    .filter((path) => !paths.includes(path));
  const server = Object.values(resources).find(({ type }) => traitsOf(type).volume === "serves");
  const files = parts.flatMap(({ kind, resource: saved, excluded = [], omitted }, part): Replacement[] => {
    if (kind !== "files") return [];
    const name = names[saved]!;
    const directory = mountPointOf(described(resources[name]!)) || volumePath(volumeNameOf(described(server!)));
    const present = role === undefined ? undefined : resourcesOf(state, role).find((one) => one.name === name);
    const inside = paths.flatMap((path) => (path.startsWith(`${directory}/`) ? path.slice(directory.length + 1) : []));
    // The backup has nothing for what was a mount then, whatever is there now.
    const kept = [
      ...excluded,
      ...(omitted?.mounts ?? []),
      ...inside,
      ...(present === undefined ? [] : filesOf(state, present, "").excluded).filter(
        (path) => !cold.includes(`${directory}/${path}`),
      ),
    ];
    return [{ kind: "files", part, directory, kept: [...new Set(kept)] }];
  });
  return [...files, ...objects];
}

function ofGuest(values: Parameters<typeof vmSpecOf>[0], find: (kind: string, file?: string) => number | null) {
  const spec = vmSpecOf(values);
  const disks = savedDisksOf(spec).flatMap((disk): Replacement[] => {
    const part = find("disk", imageNameOf(disk));
    if (disk.source.startsWith("/dev/"))
      throw invalid(
        "role",
        `${disk.source} is a device, which Muster does not overwrite. Restore a copy, with --as NAME`,
      );
    if (part === null && disk.media === "disk") throw invalid("--backup", `it lacks the disk '${disk.name}'`);
    return part === null ? [] : [{ kind: "disk", part, disk }];
  });
  const { stateDirectory: directory } = spec;
  if (directory === null) return disks;
  // Memory that was saved would damage the restored disks.
  const files: Replacement[] = [
    { kind: "file", part: null, path: savedStatePath(directory) },
    ...stateFilesOf(spec).map(
      (name) => ({ kind: "file", part: find("variables", name), path: `${directory}/${name}` }) as const,
    ),
  ];
  return [...files, ...disks];
}
