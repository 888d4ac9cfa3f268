import { createHash } from "node:crypto";
import { constants } from "node:os";
import { isPluggable } from "../../model/vms/live-changes.ts";
import { iscsiDiskOf, rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk, VmNetwork, VmSpec } from "../../model/vms/spec.ts";
import type { Pinned } from "./pins.ts";

/**
 * QEMU's objects for disks and adapters. A device that is added to a running guest must equal the one that the target
 * of a migration gets on its command line, so both are built here.
 */

export interface OpenedFile extends Pick<Pinned, "path" | "isDevice" | "isDirect" | "checksCaller"> {
  /** Whether it belongs to the user that QEMU becomes (disk-access.ts). Default: false. */
  readonly isOwned?: boolean;
}

export type Device = { readonly driver: string; readonly id: string } & Readonly<Record<string, unknown>>;

/**
 * The root bus of q35 takes no device while the guest runs. Firmware sizes a bridge's windows at the boot, so they are
 * reserved for a full bus.
 */
export const HOT_PLUG_BRIDGE = {
  driver: "pci-bridge",
  id: "slots",
  addr: "7",
  chassis_nr: 1,
  // ACPI does the hot plug.
  shpc: false,
  "io-reserve": 4 * 1024,
  "mem-reserve": 16 * 1024 ** 2,
  "pref64-reserve": 16 * 1024 ** 2,
} as const;

/** The id of the device that the guest's driver sees as the disk. */
export function diskDeviceId({ name }: Pick<VmDisk, "name">): string {
  return `disk.${name}`;
}

/**
 * @param node the name of its block node
 * @returns its controller, if it has one, and itself. The first is on the PCI bus
 */
export function diskDevices(spec: VmSpec, disk: VmDisk, node = disk.name): Device[] {
  const { name, kind, media, slot } = disk;
  const place = { ...(isPluggable(spec, disk) && { bus: HOT_PLUG_BRIDGE.id }), addr: slot.toString(16) };
  const device = { id: diskDeviceId(disk), ...(kind !== "empty" && { drive: node }) };
  // A guest that sees an I/O error may damage its file system. Paused, it can continue or be restarted.
  const own = { ...device, serial: name, werror: "stop", rerror: "stop" };
  if (disk.bus === "sata") {
    const drive = media === "cdrom" ? { driver: "ide-cd", ...device } : { driver: "ide-hd", ...own };
    return [
      { driver: "ich9-ahci", id: `sata.${name}`, ...place },
      { ...drive, bus: `sata.${name}.0` },
    ];
  }
  if (kind !== "iscsi" && media === "disk") return [{ driver: "virtio-blk-pci", ...own, ...place }];
  // The guest must see every error of a shared disk, above all a reservation conflict.
  const scsi = kind === "iscsi" ? { driver: "scsi-block", werror: "report", rerror: "report" } : { driver: "scsi-cd" };
  return [
    { driver: "virtio-scsi-pci", id: `scsi.${name}`, ...place },
    { ...scsi, ...device, bus: `scsi.${name}.0` },
  ];
}

/**
 * The block node of a disk that is not empty.
 *
 * @param storage {@link diskFileNode} or {@link rbdNode}
 */
export function formatNode({ name, format, media }: VmDisk, storage: object, node = name): object {
  const access = media === "cdrom" ? { "read-only": true } : { discard: "unmap" };
  // Without `backing: null`, QEMU would open the file that a qcow2 header names.
  return { "node-name": node, driver: format, file: storage, ...(format === "qcow2" && { backing: null }), ...access };
}

export function fileNode({ path, isDevice, isDirect }: OpenedFile): object {
  return { driver: isDevice ? "host_device" : "file", filename: path, cache: { direct: isDirect } };
}

/**
 * The file of a disk, for a QEMU that gives up root. Where `fallocate` would be refused, a filter answers "not
 * supported" in its place. QEMU then writes zeros itself and ignores discards, as on NFS 4.1. The driver "file" has no
 * option for that.
 */
export function diskFileNode({ media }: VmDisk, file: OpenedFile): object {
  if (media === "cdrom" || !file.checksCaller || file.isOwned === true) return fileNode(file);
  // A rule for the event "none" is always active.
  const rules = ["write-zeroes", "discard"].map((iotype) => ({
    event: "none",
    iotype,
    errno: constants.errno.ENOTSUP,
  }));
  return { driver: "blkdebug", image: fileNode(file), "inject-error": rules };
}

/** `direct` turns librbd's cache off: the target of a migration must not keep what it read before the switch. */
export function rbdNode(disk: VmDisk): object {
  const { pool, name, user, configuration } = rbdDiskOf(disk);
  return { driver: "rbd", pool, image: name, user, conf: configuration ?? undefined, cache: { direct: true } };
}

/** @param chap its user, and the id of the object that has its secret */
export function iscsiNode(spec: VmSpec, disk: VmDisk, chap?: { user: string; "password-secret": string }): object {
  const { portal, target, lun, initiator } = iscsiDiskOf(spec, disk);
  const node = { driver: "iscsi", transport: "tcp", portal, target, lun, "initiator-name": initiator };
  return { "node-name": disk.name, ...node, ...chap, cache: { direct: true } };
}

/** The host's side of a network adapter. It exists as long as QEMU has it. */
export function tapName({ uuid }: VmSpec, { slot }: VmNetwork): string {
  return `vm${createHash("sha256").update(uuid).digest("hex").slice(0, 10)}-${slot}`;
}

export function netdevId({ name }: VmNetwork): string {
  return `tap.${name}`;
}

export function networkDevice({ hasHotPlug }: VmSpec, network: VmNetwork): Device {
  const { name, mac, slot, model: driver = "virtio-net-pci" } = network;
  const place = { ...(hasHotPlug === true && { bus: HOT_PLUG_BRIDGE.id }), addr: slot.toString(16) };
  // A boot ROM whose size differs between two nodes would make a migration fail.
  return { driver, id: `net.${name}`, netdev: netdevId(network), mac, ...place, romfile: "" };
}
