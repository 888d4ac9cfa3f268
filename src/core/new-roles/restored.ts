import { savedDisksOf } from "../../model/backups/contents.ts";
import type { BackupPart } from "../../model/backups/contents.ts";
import type { ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { invalid } from "../../model/errors.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { outlivesRole, replicationPartOf, traitsOf, usedVolumeOf } from "../../model/resource-types.ts";
import { volumeResource } from "../../model/roles/new-role.ts";
import { hardwareValues } from "../../model/roles/vm-plans.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { isOnVolume, volumeNameOf, volumesNamedIn } from "../../model/storage/volumes.ts";
import { isInCeph, rbdDiskOf, vmSpecOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { settingsOfCopy, withIsolatedCommand } from "../backups/copy-isolation.ts";
import { fileNameOf, guestAsBefore, guestAt } from "../backups/guest-hardware.ts";
import type { GuestPlace } from "../backups/guest-hardware.ts";
import { described, isStorage } from "../backups/replacements.ts";
import type { Destination } from "../backups/replacements.ts";
import { holdsData } from "../backups/sources.ts";
import { parseDependency } from "../state/dependency.ts";
import { isNodeUp } from "../state/disk-copies.ts";
import { foldName } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { volumeNamed } from "../state/volumes.ts";
import { candidatesFor, freeDirectory, freeMountPoint, freePort, portOfServer } from "./places.ts";

/** A role that a restore creates: the saved one, at a place that is free (places.ts). These throw MusterError. */

type Resources = NonNullable<RoleDocument["resources"]>;

/** The properties that distinguish a disk of this cluster from the one that was backed up. */
export const OF_THE_DEVICE = ["DiskId", "DiskDriver", "DiskSettings", "DiskCopies", "FileSystem", "FileSystemUuid"];

function mapResources(resources: Resources, change: (resource: ResourceDocument, name: string) => ResourceDocument) {
  return Object.fromEntries(Object.entries(resources).map(([name, resource]) => [name, change(resource, name)]));
}

/** Only these resources, under their new names, and without their dependencies on others. */
function onlyResources(resources: Resources, names: Readonly<Record<string, string>>): Resources {
  const entries = Object.entries(names).map(([name, renamed]) => {
    const { needs = "", ...resource } = resources[name]!;
    const clauses = (needs === "" ? [] : parseDependency(needs))
      .map((clause) => clause.flatMap((one) => (one in names ? `[${names[one]}]` : [])))
      .flatMap((clause) => (clause.length === 0 ? [] : `(${clause.join(" or ")})`));
    return [renamed, { ...resource, ...(clauses.length > 0 && { needs: clauses.join(" and ") }) }] as const;
  });
  return Object.fromEntries(entries);
}

function sameNames(resources: Resources, isWanted: (resource: ResourceDocument) => boolean): Record<string, string> {
  return Object.fromEntries(
    Object.keys(resources).flatMap((name) => (isWanted(resources[name]!) ? [[name, name]] : [])),
  );
}

/** The others lose their dependencies on these. */
export function withoutResources(resources: Resources, isLeftOut: (resource: ResourceDocument) => boolean): Resources {
  if (!Object.values(resources).some(isLeftOut)) return resources;
  return onlyResources(
    resources,
    sameNames(resources, (one) => !isLeftOut(one)),
  );
}

/** The role as it was, but stopped, and without the roles and nodes that this cluster lacks. */
export function destinationAsBefore(state: ClusterState, saved: RoleDocument): Destination {
  const nodes = state.nodeIds().map((id) => state.tables.nodes.get(String(id))!.name);
  const known = (names: readonly string[] = []): string[] => names.filter((name) => nodes.includes(name));
  const resources = mapResources(saved.resources ?? {}, ({ online: _as, possibleOwners, ...resource }) => {
    if (replicationPartOf(resource.type) === "member") return withMembers(state, resource, possibleOwners ?? [], nodes);
    const owners = outlivesRole(resource.type) ? [] : known(possibleOwners);
    const properties = traitsOf(resource.type).hasImages ? guestAsBefore(resource.properties!) : resource.properties;
    return { ...resource, ...(properties && { properties }), ...(owners.length > 0 && { possibleOwners: owners }) };
  });
  const startsAfter = (saved.startsAfter ?? []).filter((name) => state.groupIdNamed(name) !== undefined);
  return {
    document: { ...saved, online: false, preferredOwners: known(saved.preferredOwners), startsAfter, resources },
    names: sameNames(resources, (one) => holdsData(described(one))),
    isCopy: false,
  };
}

/** As many members as before. The first is up and synchronous, and gets the data. */
function withMembers(
  state: ClusterState,
  server: ResourceDocument,
  saved: readonly string[],
  nodes: readonly string[],
) {
  const slow = (server.properties?.["AsynchronousReplicas"] ?? []) as readonly string[];
  const rank = (node: string): number => 2 * Number(!isNodeUp(state, node)) + Number(slow.includes(node));
  const members = candidatesFor(saved, nodes).slice(0, saved.length);
  members.sort((one, other) => rank(one) - rank(other));
  const AsynchronousReplicas = slow.filter((node) => members.indexOf(node) > 0);
  return { ...server, possibleOwners: members, properties: { ...server.properties, AsynchronousReplicas } };
}

/** Random values for a copy. */
export interface FreshIdentity {
  readonly uuid: string;
  readonly dataId: string;
  /** For a replicated role. With the original's key, the copy could log in there as a superuser. */
  readonly credential: string;
}

/**
 * A copy that can run beside its original: it has the disks, the database or the guest, and nothing that clients or
 * other machines could reach or that would act for the original.
 */
export function destinationAsCopy(
  state: ClusterState,
  saved: RoleDocument,
  { from, to }: { readonly from: string; readonly to: string },
  fresh: FreshIdentity,
): Destination {
  const { document } = destinationAsBefore(state, saved);
  const all = document.resources!;
  if (Object.values(all).some((one) => traitsOf(one.type).volume === "serves" && holdsData(described(one))))
    throw invalid("--as", "a volume on CephFS has no disk to copy. Restore its files with --path");
  const isKept = (one: ResourceDocument): boolean =>
    holdsData(described(one)) || traitsOf(one.type).volume === "uses" || replicationPartOf(one.type) !== undefined;
  const rename = (name: string): string =>
    foldName(name).startsWith(foldName(from)) ? to + name.slice(from.length) : `${to}-${name}`;
  const names = Object.fromEntries(Object.keys(sameNames(all, isKept)).map((name) => [name, rename(name)]));
  const word = fileNameOf(to);
  const mounts = Object.values(all).flatMap((one) => mountPointOf(described(one)) || []);
  const newMounts = mounts.map((mount, at) => {
    const parent = isOnVolume(mount) ? "/srv/" : mount.replace(/[^/]*$/, "");
    return freeMountPoint(state, `${parent}${word}${mounts.length > 1 ? `-${at + 1}` : ""}`);
  });
  const movePath = (text: string): string => {
    const at = mounts.findIndex((mount) => `${text}/`.startsWith(`${mount}/`));
    return at < 0 ? text : newMounts[at]! + text.slice(mounts[at]!.length);
  };
  const resources = mapResources(onlyResources(all, names), ({ checkpoints: _own, ...resource }) => {
    const moved = Object.entries(resource.properties ?? {}).map(([name, value]) => [
      name,
      typeof value === "string" ? value.replaceAll(/(?<![\w/.-])\/[^\s"']*/g, movePath) : value,
    ]);
    const values = Object.fromEntries(moved) as PropertyBag;
    if (traitsOf(resource.type).hasImages)
      return { ...resource, properties: copyOfGuest(resource.properties!, word, fresh, movePath) };
    return {
      ...resource,
      properties:
        replicationPartOf(resource.type) === "member"
          ? copyOfServer(state, values, word, fresh)
          : withIsolatedCommand(values),
    };
  });
  const isGuest = Object.values(all).some(({ type }) => traitsOf(type).hasImages);
  const { GroupType = 0 } = document.properties ?? {};
  return {
    document: {
      online: false,
      instances: document.instances ?? 1,
      ...(isGuest && { properties: { GroupType } }),
      resources,
    },
    names: Object.fromEntries(Object.entries(names).filter(([name]) => holdsData(described(all[name]!)))),
    isCopy: true,
  };
}

function copyOfGuest(values: PropertyBag, word: string, { uuid }: FreshIdentity, movePath: (path: string) => string) {
  const spec = vmSpecOf(values);
  const beside = (path: string, name: string): string => movePath(path).replace(/[^/]*$/, name);
  const stateDirectory = spec.stateDirectory && beside(spec.stateDirectory, word);
  const sourceOf = (disk: VmDisk): string => {
    const file = disk.source.replace(/^.*\//, "");
    if (isInCeph(disk)) return `rbd:${rbdDiskOf(disk).pool}/${word}-${disk.name}`;
    return stateDirectory === null
      ? beside(disk.source, `${word}-${file}`)
      : `${stateDirectory}/${disk.name}.${disk.format}`;
  };
  const saved = savedDisksOf(spec);
  const disks = spec.disks
    .filter(({ kind }) => kind !== "iscsi")
    .map((disk) => ({ ...disk, source: saved.includes(disk) ? sourceOf(disk) : movePath(disk.source) }));
  const files = disks.filter(({ name }) => saved.some((one) => one.name === name)).map(({ source }) => source);
  return {
    ...values,
    ...hardwareValues({ ...spec, uuid, stateDirectory, disks, networks: [] }),
    UnfilteredNetworks: [],
    CreatedFiles: stateDirectory === null ? files : [...files, stateDirectory],
  };
}

function copyOfServer(state: ClusterState, values: PropertyBag, word: string, fresh: FreshIdentity): PropertyBag {
  // The certificate is left out: it names the original server, whose key the copy must not have.
  const { Certificate: _certificate, ...others } = values;
  return {
    ...others,
    // The original has its port, or will have it when it is restored too.
    Port: freePort(state, portOfServer(values) + 1),
    DataId: fresh.dataId,
    Credential: fresh.credential,
    Directory: freeDirectory(state, String(values["Directory"]).replace(/[^/]*$/, word)),
    Settings: settingsOfCopy((values["Settings"] ?? []) as readonly string[]),
  };
}

/** The present name of a disk of the backup; undefined = this cluster does not have it. */
function nameOfDisk({ tables: { resources } }: ClusterState, saved: ResourceDocument["properties"] = {}) {
  const isSame = (id: string): boolean =>
    ["DiskId", "FileSystemUuid"].every((key) => saved[key] && resources.get(id)!.privateProperties[key] === saved[key]);
  return resources.get(resources.keys().find(isSame) ?? "")?.name;
}

/** The role with the names that it can have now: after a rename, another role may have those of the backup. */
export function withFreeNames(state: ClusterState, destination: Destination, role: string): Destination {
  const { resources = {} } = destination.document;
  const isTaken = (name: string): boolean => state.resourceIdNamed(name) !== undefined;
  const entries = Object.entries(resources).map(([name, { type, properties }]) => {
    let free = name;
    // A disk is looked up by its name.
    if (outlivesRole(type)) return [name, destination.isCopy ? name : (nameOfDisk(state, properties) ?? name)] as const;
    if (!isTaken(name)) return [name, free] as const;
    for (let number = 1; isTaken(free) || free in resources; number++) free = `${role} ${name} ${number}`;
    return [name, free] as const;
  });
  if (entries.every(([name, free]) => name === free)) return destination;
  const renamed = Object.fromEntries(entries);
  return {
    ...destination,
    document: { ...destination.document, resources: onlyResources(resources, renamed) },
    names: Object.fromEntries(Object.entries(destination.names).map(([saved, name]) => [saved, renamed[name]!])),
  };
}

/** The role with its guest on other storage, and without the volumes and cluster disks that only held the guest. */
export function withGuestAt(
  state: ClusterState,
  { document, names, isCopy }: Destination,
  parts: readonly BackupPart[],
  { role, place }: { readonly role: string; readonly place: GuestPlace },
): Destination {
  const [guest, { properties: before }] = Object.entries(document.resources!).find(
    ([, one]) => traitsOf(one.type).hasImages,
  )!;
  const isGone = (disk: VmDisk): boolean =>
    isInCeph(disk)
      ? !place.ceph
      : volumesNamedIn({ source: disk.source }).some((volume) => !volumeNamed(state, volume));
  const properties = guestAt(before!, role, place, isGone);
  const all = { ...document.resources, [guest]: { ...document.resources![guest]!, properties } };
  const settings = Object.values(all).flatMap((one) => (isStorage(one) ? [] : Object.values(one.properties ?? {})));
  const volumes = volumesNamedIn({ settings: settings.join(" ") });
  const withFiles = parts.flatMap(({ kind, resource }) => (kind === "files" ? all[names[resource]!]! : []));
  const isNeeded = (one: ResourceDocument): boolean =>
    traitsOf(one.type).volume === "uses"
      ? volumes.includes(volumeNameOf(described(one)))
      : !isStorage(one) || withFiles.includes(one) || settings.join().includes(`${mountPointOf(described(one))}/`);
  const resources = { ...onlyResources(all, sameNames(all, isNeeded)) };
  const present = Object.values(resources).map((one) => usedVolumeOf(described(one)));
  for (const Volume of volumes.filter((one) => !present.includes(one))) {
    const { name: access, type, privateProperties } = volumeResource(role, Volume);
    const { needs } = resources[guest]!;
    resources[access] = { type, properties: privateProperties };
    resources[guest] = { ...resources[guest]!, needs: `${needs ? `${needs} and ` : ""}[${access}]` };
  }
  const kept = Object.entries(names).filter(([, name]) => name in resources);
  return { document: { ...document, resources }, names: Object.fromEntries(kept), isCopy };
}

/** The role with its replicated database in another directory of the nodes. */
export function withDatabaseAt(
  state: ClusterState,
  destination: Destination,
  role: string,
  parent: string,
): Destination {
  const Directory = freeDirectory(state, `${parent}/${fileNameOf(role)}`);
  const resources = mapResources(destination.document.resources!, (one) =>
    replicationPartOf(one.type) === "member" ? { ...one, properties: { ...one.properties, Directory } } : one,
  );
  return { ...destination, document: { ...destination.document, resources } };
}

/** The role with disks of this cluster. @param disks their documents, by their names */
export function withDisks(role: RoleDocument, disks: Resources): RoleDocument {
  const resources = mapResources(role.resources ?? {}, (resource, name) => {
    if (!outlivesRole(resource.type)) return resource;
    const own = Object.entries(resource.properties ?? {}).filter(([key]) => !OF_THE_DEVICE.includes(key));
    const device = Object.entries(disks[name]!.properties ?? {}).filter(([key]) => OF_THE_DEVICE.includes(key));
    return { ...resource, properties: Object.fromEntries([...own, ...device]) };
  });
  return { ...role, resources };
}

/** The role with only the resources that its data need. The others cannot be checked before those are there. */
export function storageOf(role: RoleDocument): RoleDocument {
  const { resources = {} } = role;
  return { ...role, resources: onlyResources(resources, sameNames(resources, isStorage)) };
}
