import { savedDisksOf } from "../../model/backups/contents.ts";
import type { HardwareChange } from "../../model/backups/former-data.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { virtualMachineProperties } from "../../model/properties/virtual-machine.ts";
import { hardwareValues } from "../../model/roles/vm-plans.ts";
import { RBD_PREFIX } from "../../model/storage/rbd.ts";
import { isInCeph, rbdDiskOf, vmSpecOf, vmValue } from "../../model/vms/spec.ts";
import type { VmDisk, VmSpec } from "../../model/vms/spec.ts";

/** The settings of a restored guest. The paths in a backup show where its disks were, and not what it owns now. */

/** No work is in progress on restored disks. */
const IDLE = { DiskLocks: [], DiskMove: [] } as const;

/** A name that can be part of a path or of an image's name. */
export function fileNameOf(role: string): string {
  return role.replaceAll(/[^\w.-]/g, "_");
}

function createdFilesOf(values: PropertyBag): readonly string[] {
  return vmValue(values, "CreatedFiles") as readonly string[];
}

/** @param created of these, Muster may later delete those that the guest has */
function withSpec(values: PropertyBag, spec: VmSpec, created: readonly (string | null)[]): PropertyBag {
  const own = [...spec.disks.map(({ source }) => source), ...(spec.stateDirectory ? [spec.stateDirectory] : [])];
  return { ...values, ...hardwareValues(spec), ...IDLE, CreatedFiles: own.filter((one) => created.includes(one)) };
}

/** With every property, so that it does not depend on later changes. */
export function hardwareChangeOf({ id, privateProperties }: ResourceRecord, wanted: PropertyBag): HardwareChange {
  const whole = (bag: PropertyBag): PropertyBag =>
    Object.fromEntries(virtualMachineProperties.map(({ name, default: usual }) => [name, bag[name] ?? usual]));
  return { resource: id, before: whole(privateProperties), after: whole({ ...wanted, ...IDLE }) };
}

/** A guest that returns where it was. */
export function guestAsBefore(saved: PropertyBag): PropertyBag {
  return withSpec(saved, vmSpecOf(saved), createdFilesOf(saved));
}

export interface InPlaceOptions {
  /** Unique, for the names of new disks. */
  readonly prefix: string;
  /** Whether the guest may create this path. */
  readonly isFree: (place: string) => boolean;
}

/**
 * The hardware of the backup, on the storage that the guest has now. A disk is matched by its name. One that the guest
 * no longer has gets a new file, because the old one may be another guest's, or was detached in order to be kept. With
 * the backup of another guest, it keeps its own identity and adapters.
 */
export function guestInPlace(present: PropertyBag, saved: PropertyBag, { prefix, isFree }: InPlaceOptions) {
  const is = vmSpecOf(present);
  const was = vmSpecOf(saved);
  const isSame = is.uuid === was.uuid;
  const stateDirectory = is.stateDirectory ?? (isSame ? was.stateDirectory : null);
  const created = [...createdFilesOf(present)];
  const placeOf = (disk: VmDisk): VmDisk => {
    const isSaved = savedDisksOf(was).includes(disk);
    const now = is.disks.find(({ name, media }) => name === disk.name && media === disk.media);
    if (now !== undefined && savedDisksOf(is).includes(now) === isSaved) return now;
    if (!isSaved) return disk;
    const inDirectory: VmDisk[] =
      stateDirectory === null ? [] : [{ ...disk, kind: "file", source: `${stateDirectory}/`, settings: {} }];
    const neighbours = savedDisksOf(is).filter((one) => one.media === disk.media && !one.source.startsWith("/dev/"));
    const choices = [...neighbours, ...inDirectory, disk].map((one) => diskBeside(one, disk, `${prefix}-${disk.name}`));
    const chosen = choices.find(({ source }) => isFree(source)) ?? choices[0]!;
    created.push(chosen.source);
    return chosen;
  };
  const disks = was.disks
    .filter(({ kind }) => isSame || kind !== "iscsi")
    .map((disk) => {
      const { source, kind, format, settings } = placeOf(disk);
      return { ...disk, source, kind, format, settings };
    });
  if (isSame) return withSpec(saved, { ...was, stateDirectory, disks }, created);
  const slots = new Set(disks.map(({ slot }) => slot));
  const networks = is.networks.map((network) => {
    let { slot } = network;
    while (slots.has(slot)) slot++;
    slots.add(slot);
    return { ...network, slot };
  });
  const own = { ...saved, UnfilteredNetworks: vmValue(present, "UnfilteredNetworks"), BootOrder: [] };
  return withSpec(own, { ...was, uuid: is.uuid, stateDirectory, disks, networks }, created);
}

function diskBeside(neighbour: VmDisk, disk: VmDisk, name: string): VmDisk {
  if (isInCeph(neighbour)) return asImage(disk, rbdDiskOf(neighbour).pool, name, neighbour.settings);
  return asFile(disk, neighbour.source.replace(/[^/]*$/, name));
}

function asImage(disk: VmDisk, pool: string, name: string, settings: VmDisk["settings"]): VmDisk {
  return { ...disk, source: `${RBD_PREFIX}${pool}/${name}`, kind: "rbd", format: "raw", settings };
}

/** @param path without its extension */
function asFile(disk: VmDisk, path: string): VmDisk {
  const [format, extension] = disk.media === "disk" ? (["qcow2", "qcow2"] as const) : (["raw", "iso"] as const);
  return { ...disk, source: `${path}.${extension}`, kind: "file", format, settings: {} };
}

/** Where a new guest is put. At least one of both is given. */
export interface GuestPlace {
  /** The directory above its own. */
  readonly parent?: string | undefined;
  /** For its disks. */
  readonly ceph?: { readonly pool: string; readonly settings: VmDisk["settings"] } | undefined;
}

/** @param isGone whether a medium that the backup lacks cannot be reached. Its drive is then empty */
export function guestAt(saved: PropertyBag, role: string, place: GuestPlace, isGone: (disk: VmDisk) => boolean) {
  const { parent, ceph } = place;
  const spec = vmSpecOf(saved);
  const name = fileNameOf(role);
  const stateDirectory = parent === undefined ? spec.stateDirectory : `${parent}/${name}`;
  const disks = spec.disks.map((disk): VmDisk => {
    if (!savedDisksOf(spec).includes(disk))
      return isGone(disk) ? { ...disk, source: "", kind: "empty", format: "raw", settings: {} } : disk;
    if (ceph === undefined || disk.media !== "disk") return asFile(disk, `${stateDirectory}/${disk.name}`);
    return asImage(disk, ceph.pool, `${name}-${disk.name}`, ceph.settings);
  });
  const moved = { ...spec, stateDirectory, disks };
  return withSpec(saved, moved, [stateDirectory, ...savedDisksOf(moved).map(({ source }) => source)]);
}
