import { invalid } from "../errors.ts";
import type { InputOf } from "../procedures/index.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { RBD_PREFIX } from "../storage/rbd.ts";
import type { VmSupport, NewImage } from "../vms/requests.ts";
import {
  DEVICE_SLOTS,
  DISK_FORMATS,
  diskLine,
  kindOfSource,
  networkLine,
  VM_FEATURES,
  vmSpecOf,
  vmValue,
} from "../vms/spec.ts";
import type { VmDisk, VmFeature, VmNetwork, VmSpec } from "../vms/spec.ts";
import { readVlans } from "../vms/vlans.ts";
import type { Vlans } from "../vms/vlans.ts";
import { publicKeysIn } from "./vm-origin.ts";

/** Turns requests into the hardware of a VM and the images to create for it. */

export interface VmPlan {
  readonly spec: VmSpec;
  readonly images: readonly NewImage[];
}

/** Values that the caller has chosen, from the nodes' reports or at random. */
export interface Choices extends Pick<
  VmSpec,
  "uuid" | "machineType" | "cpuModel" | "stateDirectory" | "isSleepless" | "hasHotPlug"
> {
  /** The base name of the VM's images in Ceph; default: the name of the VM. */
  readonly fileName?: string;
  /** Returns an address that no VM has. */
  readonly newMac: () => string;
}

/** Newest first. Each runs on later processors too, so a node that is added later is likely to support it. */
const CPU_MODELS = [
  "EPYC-Rome",
  "EPYC-IBPB",
  "Cascadelake-Server-noTSX",
  "Skylake-Server-noTSX-IBRS",
  "Skylake-Client-noTSX-IBRS",
  "Haswell-noTSX-IBRS",
  "IvyBridge-IBRS",
  "Westmere",
  "Nehalem",
  "qemu64",
];
/** q35 has it from version 6.1 on. */
const WITHOUT_ACPI_HOT_PLUG = /^pc-q35-([2-5]\.|6\.0$)/;
/** The CD drives for installation media. */
export const DRIVES = ["iso", "iso2"] as const;
/** The hardware that Windows 11 and Server 2025 require, and have drivers for. */
export const WINDOWS = {
  memoryMib: 4_096,
  processors: 2,
  uefi: true,
  hasSecureBoot: true,
  hasTpm: true,
  hasLocalClock: true,
  hasHyperV: true,
  diskBus: "sata",
  adapterModel: "e1000e",
} as const;

/** @throws MusterError MUSTER_INVALID_ARGUMENT unless it can be a host name and part of a file name */
export function checkVmName(name: string): string {
  if (/^[A-Za-z\d][\w.-]{0,62}$/.test(name)) return name;
  throw invalid("name", "use up to 63 letters, digits, '_', '.' and '-', beginning with a letter or digit");
}

/**
 * The newest version of a machine type that all these nodes have. A versioned name is returned as it is.
 *
 * @param wanted q35, pc, or a versioned name
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function commonMachineType(nodes: readonly VmSupport[], wanted = "q35"): string {
  const family = new Map([
    ["q35", "pc-q35-"],
    ["pc", "pc-i440fx-"],
  ]).get(wanted);
  if (family === undefined) return wanted;
  const [newest] = (nodes[0]?.machineTypes ?? [])
    .filter((type) => type.startsWith(family) && nodes.every(({ machineTypes }) => machineTypes.includes(type)))
    .map((type) => ({ type, version: type.slice(family.length).split(".").map(Number) }))
    .filter(({ version }) => version.length === 2 && version.every(Number.isInteger))
    .sort(({ version: one }, { version: other }) => other[0]! - one[0]! || other[1]! - one[1]!);
  if (newest === undefined) throw invalid("machineType", `the nodes have no version of ${wanted} in common`);
  return newest.type;
}

/** The best processor model that all these nodes support. */
export function commonCpuModel(nodes: readonly VmSupport[]): string {
  return CPU_MODELS.find((model) => nodes.every(({ cpuModels }) => cpuModels.includes(model))) ?? CPU_MODELS.at(-1)!;
}

/** The private properties that describe this hardware. @throws MusterError if the hardware is invalid */
export function hardwareValues(spec: VmSpec): PropertyBag {
  const values = {
    Uuid: spec.uuid,
    Memory: spec.memoryMib,
    Processors: spec.processors,
    MachineType: spec.machineType,
    CpuModel: spec.cpuModel,
    Firmware: spec.firmware,
    StateDirectory: spec.stateDirectory ?? "",
    Kernel: spec.kernel?.path ?? "",
    Initrd: spec.kernel?.initrd ?? "",
    KernelArguments: spec.kernel?.arguments ?? "",
    Disks: spec.disks.map(diskLine),
    Networks: spec.networks.map(networkLine),
    ...(spec.isSleepless === true && { SleepStates: 0 }),
    ...Object.fromEntries(featuresOf(spec).map((feature) => [VM_FEATURES[feature], 1])),
  };
  vmSpecOf(values);
  return values;
}

/** The features that are turned on. */
export function featuresOf(spec: { readonly [Feature in VmFeature]?: boolean }): VmFeature[] {
  return (Object.keys(VM_FEATURES) as VmFeature[]).filter((feature) => spec[feature] === true);
}

/** The display names of the features that are turned on. */
export function featureTitles(spec: VmSpec): string[] {
  const titles = {
    hasSecureBoot: "Secure Boot",
    hasTpm: "TPM 2.0",
    hasLocalClock: "local clock",
    hasHyperV: "Hyper-V enlightenments",
    hasHotPlug: "hot plug",
  };
  return featuresOf(spec).map((feature) => titles[feature]);
}

/** The same hardware with the features that `change` names turned on or off. */
export function withFeatures(spec: VmSpec, change: { readonly [Feature in VmFeature]?: boolean }): VmSpec {
  const rest = Object.entries(spec).filter(([key]) => !(key in VM_FEATURES));
  const isOn = (feature: VmFeature): boolean => change[feature] ?? spec[feature] === true;
  const on = (Object.keys(VM_FEATURES) as VmFeature[]).filter(isOn).map((feature) => [feature, true]);
  return Object.fromEntries([...rest, ...on]) as VmSpec;
}

/** The lowest slot that no device has. @throws MusterError if there is none */
function freeSlot({ disks, networks }: VmSpec): number {
  const taken = new Set([...disks, ...networks].map(({ slot }) => slot));
  for (let slot: number = DEVICE_SLOTS.first; slot <= DEVICE_SLOTS.last; slot++) if (!taken.has(slot)) return slot;
  throw invalid("devices", `a machine can have ${taken.size} disks and network adapters in all`);
}

function freeName(prefix: string, devices: readonly { readonly name: string }[]): string {
  for (let number = 0; ; number++)
    if (!devices.some(({ name }) => name === `${prefix}${number}`)) return prefix + number;
}

type DiskRequest = Pick<VmDisk, "source"> & Partial<Pick<VmDisk, "name" | "format" | "media" | "settings" | "bus">>;

/** The same hardware with one more disk, last in the boot order and in the lowest free slot. */
export function withDisk(spec: VmSpec, input: DiskRequest): VmSpec {
  const { source, format = "raw", media = "disk", settings = {} } = input;
  const kind = source === "" && media === "cdrom" ? "empty" : kindOfSource(source);
  const prefix = kind === "iscsi" ? "shared" : media;
  const name = input.name ?? freeName(prefix, spec.disks);
  if (kind !== "empty" && spec.disks.some((one) => one.source === source))
    throw invalid("disk", `the machine has ${source} already`);
  if (kind === "file" && source.split("/").some((part, at) => at > 0 && /^\.{0,2}$/.test(part)))
    throw invalid("disk", `write ${source} without '.', '..' and double slashes`);
  const { initiator } = settings;
  const own = kind === "rbd" ? settings : kind === "iscsi" && initiator !== undefined ? { initiator } : {};
  const disk: VmDisk = { name, source, kind, format, media, slot: freeSlot(spec), settings: own };
  return { ...spec, disks: [...spec.disks, onBus(disk, input.bus)] };
}

/** A shared disk stays a SCSI disk. */
export function onBus({ bus: _old, ...disk }: VmDisk, bus: "virtio" | "sata" | undefined): VmDisk {
  return bus === "sata" && disk.kind !== "iscsi" ? { ...disk, bus } : disk;
}

/** The same hardware with one more network adapter, in the lowest free slot. */
export function withNetwork(spec: VmSpec, bridge: string, mac: string, change: AdapterChange = {}): VmSpec {
  const network = { name: freeName("net", spec.networks), bridge, mac, slot: freeSlot(spec) };
  return { ...spec, networks: [...spec.networks, changedAdapter(network, change)] };
}

export type AdapterChange = Pick<InputOf<"vm set">, "bridge" | "vlan" | "trunk" | "adapterModel">;

/** Applies a change to an adapter. Settings that `change` omits stay. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function changedAdapter(network: VmNetwork, change: AdapterChange): VmNetwork {
  const { name, mac, slot } = network;
  const vlan = change.vlan ?? network.vlan ?? 0;
  const trunk = change.trunk ?? network.trunk ?? "none";
  const vlans: Vlans = readVlans("trunk", vlan === 0 ? "" : String(vlan), trunk === "none" ? "" : trunk);
  const model = change.adapterModel ?? network.model;
  return { name, bridge: change.bridge ?? network.bridge, mac, slot, ...(model === "e1000e" && { model }), ...vlans };
}

/** The format follows from the name, never from the content: a guest decides what its raw disk contains. */
export function existingDisk(text: string, settings: VmDisk["settings"]): DiskRequest {
  const [, source = "", given] = /^(.*?)(?:,format=(.*))?$/.exec(text) ?? [];
  const format = DISK_FORMATS.find((one) => one === (given ?? (source.endsWith(".qcow2") ? "qcow2" : "raw")));
  if (format === undefined) throw invalid("disk", `the format of ${source} must be qcow2 or raw`);
  return { source, format, settings };
}

/** Where a VM's new disks are created. */
export interface Home {
  readonly vm: string;
  readonly pool: string | undefined;
  /** The names of former disks whose files are still there. */
  readonly kept?: readonly string[];
  readonly settings: VmDisk["settings"];
}

export function withImage(plan: VmPlan, { vm, pool, settings, kept = [] }: Home, content: NewImage["content"]): VmPlan {
  const { stateDirectory, disks } = plan.spec;
  if (pool === undefined && stateDirectory === null)
    throw invalid("volume", "specify where new disks are kept: --volume, --rbd, --cluster-disk or --path");
  const isSeed = content.kind === "seed";
  const name = isSeed ? "seed" : freeName("disk", [...disks, ...kept.map((one) => ({ name: one }))]);
  const spec = withDisk(plan.spec, {
    name,
    media: isSeed ? "cdrom" : "disk",
    ...(pool === undefined
      ? { source: `${stateDirectory}/${name}.${isSeed ? "iso" : "qcow2"}`, format: isSeed ? "raw" : "qcow2" }
      : { source: `${RBD_PREFIX}${pool}/${vm}-${name}`, settings }),
  });
  return { spec, images: [...plan.images, { disk: spec.disks.at(-1)!, content }] };
}

/** The files of cloud-init's NoCloud source. JSON is valid YAML, and needs no rules for quoting. */
function seedFiles(
  { name, userData, networkConfig, sshKeys = [] }: InputOf<"vm create">,
  uuid: string,
): Record<string, string> {
  const metaData = { "instance-id": uuid, "local-hostname": name, "public-keys": publicKeysIn(sshKeys) };
  return {
    "meta-data": `${JSON.stringify(metaData, null, 2)}\n`,
    "user-data": userData ?? "#cloud-config\n{}\n",
    ...(networkConfig !== undefined && { "network-config": networkConfig }),
  };
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function planVm(given: InputOf<"vm create">, chosen: Choices): VmPlan {
  const named = Object.entries(given).filter(([, value]) => value !== undefined);
  const input = { ...(given.os === "windows" && WINDOWS), ...Object.fromEntries(named) } as typeof given;
  const isUefi = input.uefi === true || input.hasSecureBoot === true;
  if ((isUefi || input.hasTpm === true) && chosen.stateDirectory === null)
    throw invalid(
      given.os === "windows" ? "os" : isUefi ? "uefi" : "tpm",
      `${isUefi ? "the UEFI variables need" : "its state needs"} a directory: add --volume, --cluster-disk or --path`,
    );
  if ((input.vlan ?? input.trunk) !== undefined && (input.bridges ?? []).length === 0)
    throw invalid("bridge", "a VLAN needs an adapter: add --bridge");
  const { spec, images } = planDevices({ ...input, uefi: isUefi }, chosen);
  const disks = spec.disks.map((disk) => onBus(disk, input.diskBus));
  const placed = images.map((image) => ({ ...image, disk: disks[spec.disks.indexOf(image.disk)]! }));
  const hasHotPlug = spec.hasHotPlug === true && !WITHOUT_ACPI_HOT_PLUG.test(spec.machineType);
  return { spec: withFeatures({ ...spec, disks }, { ...input, hasHotPlug }), images: placed };
}

function planDevices(input: InputOf<"vm create">, { newMac, fileName, ...chosen }: Choices): VmPlan {
  const { sizeBytes, image, kernel, initrd = "", kernelArguments = "", cephUser: user, cephConf: conf } = input;
  if (kernel === undefined && initrd + kernelArguments !== "") throw invalid("kernel", "give the kernel as well");
  const settings = { ...(user !== undefined && { user }), ...(conf !== undefined && { conf }) };
  const home = { vm: fileName ?? input.name, pool: input.rbdPool, settings };
  let plan: VmPlan = {
    images: [],
    spec: {
      ...chosen,
      memoryMib: input.memoryMib ?? Number(vmValue({}, "Memory")),
      processors: input.processors ?? Number(vmValue({}, "Processors")),
      firmware: input.uefi === true ? "uefi" : "bios",
      kernel: kernel === undefined ? null : { path: kernel, initrd, arguments: kernelArguments },
      disks: [],
      networks: [],
    },
  };
  if (image !== undefined) plan = withImage(plan, home, { kind: "copy", path: image, sizeBytes: sizeBytes ?? null });
  else if (sizeBytes !== undefined) plan = withImage(plan, home, { kind: "empty", sizeBytes });
  let { spec } = plan;
  for (const text of input.disks ?? []) spec = withDisk(spec, existingDisk(text, settings));
  for (const name of DRIVES) {
    // A SATA drive cannot be added while the guest runs.
    const source = input[name] ?? (input.diskBus === "sata" ? "" : undefined);
    if (source !== undefined) spec = withDisk(spec, { name, source, media: "cdrom", settings });
  }
  if (spec.disks.every(({ kind }) => kind === "empty") && kernel === undefined)
    throw invalid("size", "the machine has nothing to boot: give --image, --iso with --size, --disk or --kernel");
  for (const bridge of input.bridges ?? []) spec = withNetwork(spec, bridge, newMac(), input);
  plan = { ...plan, spec };
  const hasSeed = (image ?? input.userData ?? input.networkConfig ?? input.sshKeys?.[0]) !== undefined;
  return hasSeed ? withImage(plan, home, { kind: "seed", files: seedFiles(input, spec.uuid) }) : plan;
}
