import { readEntries } from "./entry-lists.ts";
import { invalid } from "./errors.ts";
import type { ResourceRecord } from "./objects.ts";
import { virtualMachineProperties } from "./properties/virtual-machine.ts";
import type { PropertyBag } from "./property-definition.ts";
import { quoteWord } from "./quote.ts";
import { RBD_PREFIX, rbdImageOf } from "./rbd.ts";
import type { RbdImage } from "./rbd.ts";

/** Virtual machines on QEMU (docs/how-to/virtual-machines.md; Windows: Virtual Machine resource). */

export const VIRTUAL_MACHINE = "Virtual Machine";
/**
 * Each QEMU runs with one of these ids as its user and group. They are above the default ranges of SSSD and of
 * systemd's containers, and below 2^31, which some programs read as negative.
 */
export const VM_USER_IDS = { first: 2_100_000_000, count: 1_000_000 } as const;
/** What running machines have on their node. */
export const VMS_DIRECTORY = "/run/muster-machines";
/** Below this functional level, no adapter is filtered. */
export const FILTER_LEVEL = 6;
/** Below this functional level, there are no empty drives, no SleepStates and no CreatedFiles. */
export const VM_RECORDS_LEVEL = 6;
export const ISCSI_PREFIX = "iscsi://";

/** Slots on the guest's PCI bus that disks and network adapters may take. The others hold the fixed devices. */
export const DEVICE_SLOTS = { first: 8, last: 29 } as const;

export const DISK_FORMATS = ["qcow2", "raw"] as const;
export const DISK_MEDIA = ["disk", "cdrom"] as const;

/** One entry of the property Disks: `disk0 source=/ClusterStorage/vms/web/disk0.qcow2 format=qcow2 slot=8`. */
export interface VmDisk {
  readonly name: string;
  /** An absolute path, `rbd:POOL/IMAGE`, or `iscsi://ADDRESS/TARGET/LUN`; "" = an empty CD drive. */
  readonly source: string;
  /** Follows from the source. An iSCSI disk is passed through to the guest, with persistent reservations. */
  readonly kind: "file" | "rbd" | "iscsi" | "empty";
  readonly format: (typeof DISK_FORMATS)[number];
  /** A cdrom is read-only, and the guest boots from it if it cannot boot from a disk. */
  readonly media: (typeof DISK_MEDIA)[number];
  readonly slot: number;
  /** For RBD: `user` and `conf`, as for a cluster disk. For iSCSI: `initiator`. Only those that are given. */
  readonly settings: Readonly<Record<string, string>>;
}

/** One entry of the property Networks: `net0 bridge=br0 mac=52:54:00:12:34:56 slot=9`. */
export interface VmNetwork {
  readonly name: string;
  readonly bridge: string;
  readonly mac: string;
  readonly slot: number;
}

/** The hardware of a machine: everything that must be equal on both sides of a migration. */
export interface VmSpec {
  readonly uuid: string;
  readonly memoryMib: number;
  readonly processors: number;
  readonly machineType: string;
  readonly cpuModel: string;
  readonly firmware: "bios" | "uefi";
  /** null = the firmware boots from a disk. */
  readonly kernel: { readonly path: string; readonly initrd: string; readonly arguments: string } | null;
  /** Holds the saved memory and the UEFI variables; null = the machine has neither. */
  readonly stateDirectory: string | null;
  /** The guest cannot suspend or hibernate. Absent otherwise, so that the digests of older machines stay valid. */
  readonly isSleepless?: true;
  /** In boot order. */
  readonly disks: readonly VmDisk[];
  readonly networks: readonly VmNetwork[];
}

const DISK_SETTINGS = ["user", "conf", "initiator"];
const DEVICE_NAME = /^[a-z][a-z0-9-]{0,19}$/;

/**
 * @param values private properties of a Virtual Machine; defaults may be absent
 * @throws MusterError MUSTER_INVALID_ARGUMENT naming the property
 */
export function vmSpecOf(values: PropertyBag): VmSpec {
  const text = (name: VmProperty): string => String(vmValue(values, name));
  const matching = (name: VmProperty, pattern: RegExp, wanted: string): string => {
    if (!pattern.test(text(name))) throw invalid(name, `'${text(name)}' is not ${wanted}`);
    return text(name);
  };
  const path = (name: VmProperty): string => matching(name, /^(\/[^\n]*)?$/, "an absolute path");
  const spec: VmSpec = {
    uuid: matching("Uuid", /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/, "a UUID in lower case"),
    memoryMib: Number(vmValue(values, "Memory")),
    processors: Number(vmValue(values, "Processors")),
    machineType: matching("MachineType", /^pc-(q35|i440fx)-\d+\.\d+$/, "a versioned machine type, such as pc-q35-7.2"),
    cpuModel: matching("CpuModel", /^(?!(host|max)(,|$))\w[\w.-]*(,[+-]\w[\w.-]*)*$/, "a named model, such as Nehalem"),
    firmware: text("Firmware") === "uefi" ? "uefi" : "bios",
    kernel:
      path("Kernel") === ""
        ? null
        : { path: path("Kernel"), initrd: path("Initrd"), arguments: text("KernelArguments") },
    stateDirectory: path("StateDirectory") || null,
    disks: readDisks(values),
    networks: readNetworks(values),
    ...(vmValue(values, "SleepStates") === 0 && { isSleepless: true }),
  };
  if (spec.firmware === "uefi" && spec.stateDirectory === null)
    throw invalid("StateDirectory", "UEFI needs one for its variables");
  for (const disk of spec.disks) {
    if (disk.kind === "rbd") rbdDiskOf(disk);
    if (disk.kind === "iscsi") iscsiDiskOf(spec, disk);
  }
  const slots = [...spec.disks, ...spec.networks].map(({ slot }) => slot);
  const twice = slots.find((slot, at) => slots.indexOf(slot) !== at);
  if (twice !== undefined) throw invalid("Disks", `two devices have the slot ${twice}`);
  return spec;
}

export type VmProperty = (typeof virtualMachineProperties)[number]["name"];

/** The value of a private property of a machine, or its default. */
export function vmValue(values: PropertyBag, name: VmProperty): PropertyBag[string] {
  return values[name] ?? virtualMachineProperties.find((one) => one.name === name)!.default;
}

/** Why the machine must not start now, as a clause with the next step; null = it may. */
export function whyLocked(resource: string, values: PropertyBag): string | null {
  if ((vmValue(values, "DiskLocks") as readonly string[]).length === 0) return null;
  return (
    "a snapshot or a resize is changing its disks. If that was interrupted, remove its lock and repeat it: " +
    `muster resource set ${quoteWord(resource)} DiskLocks=`
  );
}

/** The adapters that pass only the guest's own MAC address, and no claim to an address of the cluster. */
export function filteredNetworks({ networks }: VmSpec, values: PropertyBag): VmNetwork[] {
  const unfiltered = vmValue(values, "UnfilteredNetworks") as readonly string[];
  return networks.filter(({ name }) => !unfiltered.includes(name));
}

/** The values of a machine from before {@link FILTER_LEVEL}, whose guest may depend on having no filter. */
export function withUnfilteredNetworks(values: PropertyBag): PropertyBag {
  try {
    const names = readNetworks(values).map(({ name }) => name);
    return names.length === 0 ? values : { ...values, UnfilteredNetworks: names };
  } catch {
    // It cannot start with these adapters.
    return values;
  }
}

export function isVm({ type }: Pick<ResourceRecord, "type">): boolean {
  return type === VIRTUAL_MACHINE;
}

export function kindOfSource(source: string): VmDisk["kind"] {
  return source.startsWith(RBD_PREFIX) ? "rbd" : source.startsWith(ISCSI_PREFIX) ? "iscsi" : "file";
}

/**
 * The disks of a running machine, with the configured media in its CD drives. Only a raw file can be inserted while it
 * runs, because QEMU can then no longer read the keys of Ceph.
 */
export function withMedia(running: readonly VmDisk[], configured: readonly VmDisk[]): VmDisk[] {
  const isDrive = ({ media, kind }: VmDisk): boolean => media === "cdrom" && kind !== "iscsi";
  return running.map((disk) => {
    const now = configured.find(({ name, slot }) => name === disk.name && slot === disk.slot);
    return now !== undefined && isDrive(disk) && isDrive(now) && now.kind !== "rbd" && now.format === "raw"
      ? now
      : disk;
  });
}

/** {@link withMedia} for the properties of a machine. Invalid ones are returned as they are. */
export function withMediaValues(running: PropertyBag, configured: PropertyBag): PropertyBag {
  try {
    const now = readDisks(configured);
    const lines = (values: PropertyBag) => vmValue(values, "Disks") as readonly string[];
    const Disks = withMedia(readDisks(running), now).map(
      (disk, at) => lines(configured)[now.indexOf(disk)] ?? lines(running)[at]!,
    );
    return { ...running, Disks };
  } catch {
    return running;
  }
}

function readDisks(values: PropertyBag): VmDisk[] {
  const keys = ["source", "format", "media", "slot", ...DISK_SETTINGS];
  return readEntries(values, "Disks", keys).map(({ name, values: entry }) => {
    const source = entry["source"]!;
    const kind = source === "" && entry["media"] === "cdrom" ? "empty" : kindOfSource(source);
    if (kind === "file" && !source.startsWith("/"))
      throw invalid("Disks", `the source of '${name}' must be an absolute path, rbd:POOL/IMAGE or an iscsi:// URL`);
    // The format is never guessed: a guest could write a qcow2 header that names a file of the host.
    const format = DISK_FORMATS.find((one) => one === (entry["format"] || "raw"));
    if (format === undefined) throw invalid("Disks", `the format of '${name}' must be qcow2 or raw`);
    const media = DISK_MEDIA.find((one) => one === (entry["media"] || "disk"));
    if (media === undefined) throw invalid("Disks", `the media of '${name}' must be disk or cdrom`);
    const settings = Object.fromEntries(DISK_SETTINGS.flatMap((key) => (entry[key] ? [[key, entry[key]]] : [])));
    return { name, source, kind, format, media, slot: slotOf("Disks", name, entry["slot"]!), settings };
  });
}

/** The image of a disk of the kind "rbd". @throws MusterError MUSTER_INVALID_ARGUMENT */
export function rbdDiskOf({ source, settings }: VmDisk): RbdImage {
  try {
    return rbdImageOf({ id: source, settings });
  } catch (error) {
    throw invalid("Disks", (error as Error).message);
  }
}

/** The iSCSI name of a machine, unless its disk gives another. */
export function initiatorOf(uuid: string): string {
  return `iqn.2008-11.org.linux-kvm:${uuid}`;
}

/**
 * The parts of a disk of the kind "iscsi". The initiator's name is the same on every node.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function iscsiDiskOf({ uuid }: Pick<VmSpec, "uuid">, { name, source, settings }: VmDisk) {
  const [, portal, target, lun] = /^iscsi:\/\/([\w.:[\]-]+)\/([\w.:-]+)\/(\d{1,3})$/.exec(source) ?? [];
  if (portal === undefined || target === undefined)
    throw invalid("Disks", `the source of '${name}' must have the form iscsi://ADDRESS/TARGET/LUN`);
  const initiator = settings["initiator"] ?? initiatorOf(uuid);
  return { portal, target, lun: Number(lun), initiator };
}

function readNetworks(values: PropertyBag): VmNetwork[] {
  return readEntries(values, "Networks", ["bridge", "mac", "slot"]).map(({ name, values: entry }) => {
    const [bridge, mac] = [entry["bridge"]!, entry["mac"]!.toLowerCase()];
    if (!/^\w[\w.-]{0,14}$/.test(bridge)) throw invalid("Networks", `'${name}' needs bridge=NAME`);
    if (!/^[\da-f][02468ace](:[\da-f]{2}){5}$/.test(mac))
      throw invalid("Networks", `'${name}' needs a unicast address, such as mac=52:54:00:12:34:56`);
    return { name, bridge, mac, slot: slotOf("Networks", name, entry["slot"]!) };
  });
}

function slotOf(property: string, name: string, text: string): number {
  if (!DEVICE_NAME.test(name))
    throw invalid(property, `'${name}' must be a name of at most 20 lower-case letters, digits and '-'`);
  const { first, last } = DEVICE_SLOTS;
  if (!/^\d+$/.test(text) || Number(text) < first || Number(text) > last)
    throw invalid(property, `'${name}' needs a slot from ${first} to ${last}, such as slot=${first}`);
  return Number(text);
}

/** The Unix sockets of a running machine, on its node. Only root and QEMU can open them. */
export function vmSockets(uuid: string) {
  const directory = `${VMS_DIRECTORY}/${uuid}`;
  return {
    directory,
    /** QMP, for the resource monitor alone. */
    monitor: `${directory}/monitor.qmp`,
    /** QMP, for snapshots and resizing. It serves one client at a time. */
    control: `${directory}/control.qmp`,
    agent: `${directory}/agent`,
    /** Served by the resource monitor, see qemu/freeze.ts. */
    freeze: `${directory}/freeze`,
    serial: `${directory}/serial`,
    vnc: `${directory}/vnc`,
  } as const;
}

/** A JSON list of the cluster's addresses, which the service keeps for the filters of taps. */
export function clusterAddressesPath(clusterId: string, nodeName: string): string {
  return `${VMS_DIRECTORY}/${clusterId}.${nodeName}.addresses`;
}

/** A directory that exists while the machine is saved. Its disks must not be changed then. */
export function savedStatePath(stateDirectory: string): string {
  return `${stateDirectory}/saved-state`;
}

/** A file that the first start of a UEFI machine creates. */
export function uefiVariablesPath(stateDirectory: string): string {
  return `${stateDirectory}/uefi-variables.fd`;
}
