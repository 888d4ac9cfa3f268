import { writeEntry } from "./entry-lists.ts";
import { invalid } from "./errors.ts";
import type { InputOf } from "./procedures/index.ts";
import type { PropertyBag } from "./property-definition.ts";
import { RBD_PREFIX } from "./rbd.ts";
import type { VmSupport, NewImage } from "./vm-requests.ts";
import { DEVICE_SLOTS, DISK_FORMATS, kindOfSource, vmSpecOf, vmValue, rbdDiskOf } from "./vms.ts";
import type { VmDisk, VmSpec } from "./vms.ts";

/** Turns requests into the hardware of a VM and the images to create for it. */

export interface VmPlan {
  readonly spec: VmSpec;
  readonly images: readonly NewImage[];
}

/** Values that the caller has chosen, from the nodes' reports or at random. */
export interface Choices extends Pick<VmSpec, "uuid" | "machineType" | "cpuModel" | "stateDirectory" | "isSleepless"> {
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
const ISO = "iso";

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
    Disks: spec.disks.map(({ name, source, format, media, slot, settings }) =>
      writeEntry(name, { source, format, media: media === "disk" ? "" : media, slot, ...settings }),
    ),
    Networks: spec.networks.map(({ name, ...network }) => writeEntry(name, network)),
    ...(spec.isSleepless === true && { SleepStates: 0 }),
  };
  vmSpecOf(values);
  return values;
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

type DiskRequest = Pick<VmDisk, "source"> & Partial<Pick<VmDisk, "name" | "format" | "media" | "settings">>;

/** The same hardware with one more disk, last in the boot order and in the lowest free slot. */
export function withDisk(spec: VmSpec, input: DiskRequest): VmSpec {
  const { source, format = "raw", media = "disk", settings = {} } = input;
  const kind = kindOfSource(source);
  const prefix = kind === "iscsi" ? "shared" : media;
  const name = input.name ?? freeName(prefix, spec.disks);
  if (spec.disks.some((one) => one.source === source)) throw invalid("disk", `the machine has ${source} already`);
  if (kind === "file" && source.split("/").some((part, at) => at > 0 && /^\.{0,2}$/.test(part)))
    throw invalid("disk", `write ${source} without '.', '..' and double slashes`);
  const own = kind === "rbd" ? settings : {};
  return {
    ...spec,
    disks: [...spec.disks, { name, source, kind, format, media, slot: freeSlot(spec), settings: own }],
  };
}

/** The same hardware with one more network adapter, in the lowest free slot. */
export function withNetwork(spec: VmSpec, bridge: string, mac: string): VmSpec {
  const network = { name: freeName("net", spec.networks), bridge, mac, slot: freeSlot(spec) };
  return { ...spec, networks: [...spec.networks, network] };
}

/** The format follows from the name, never from the content: a guest decides what its raw disk contains. */
function existingDisk(text: string, settings: VmDisk["settings"]): DiskRequest {
  const [, source = "", given] = /^(.*?)(?:,format=(.*))?$/.exec(text) ?? [];
  const format = DISK_FORMATS.find((one) => one === (given ?? (source.endsWith(".qcow2") ? "qcow2" : "raw")));
  if (format === undefined) throw invalid("disk", `the format of ${source} must be qcow2 or raw`);
  return { source, format, settings };
}

/** Where a VM's new disks are created. */
interface Home {
  readonly vm: string;
  readonly pool: string | undefined;
  readonly settings: VmDisk["settings"];
}

function withImage(plan: VmPlan, { vm, pool, settings }: Home, content: NewImage["content"]): VmPlan {
  const { stateDirectory, disks } = plan.spec;
  if (pool === undefined && stateDirectory === null)
    throw invalid("volume", "specify where new disks are kept: --volume, --rbd, --cluster-disk or --path");
  const isSeed = content.kind === "seed";
  const name = isSeed ? "seed" : freeName("disk", disks);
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
  if (sshKeys.some((key) => key.includes("PRIVATE KEY"))) throw invalid("sshKeys", "give the public key (.pub)");
  const metaData = { "instance-id": uuid, "local-hostname": name, "public-keys": sshKeys };
  return {
    "meta-data": `${JSON.stringify(metaData, null, 2)}\n`,
    "user-data": userData ?? "#cloud-config\n{}\n",
    ...(networkConfig !== undefined && { "network-config": networkConfig }),
  };
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function planVm(input: InputOf<"vm create">, { newMac, ...chosen }: Choices): VmPlan {
  const { sizeBytes, image, kernel, initrd = "", kernelArguments = "", cephUser: user, cephConf: conf } = input;
  if (kernel === undefined && initrd + kernelArguments !== "") throw invalid("kernel", "give the kernel as well");
  if (input.uefi === true && chosen.stateDirectory === null)
    throw invalid("uefi", "its variables need a directory: add --volume, --cluster-disk or --path");
  const settings = { ...(user !== undefined && { user }), ...(conf !== undefined && { conf }) };
  const home = { vm: input.name, pool: input.rbdPool, settings };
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
  if (input.iso !== undefined) spec = withDisk(spec, { name: ISO, source: input.iso, media: "cdrom", settings });
  if (spec.disks.length === 0 && kernel === undefined)
    throw invalid("size", "the machine has nothing to boot: give --image, --iso with --size, --disk or --kernel");
  for (const bridge of input.bridges ?? []) spec = withNetwork(spec, bridge, newMac());
  plan = { ...plan, spec };
  const hasSeed = (image ?? input.userData ?? input.networkConfig ?? input.sshKeys?.[0]) !== undefined;
  return hasSeed ? withImage(plan, home, { kind: "seed", files: seedFiles(input, spec.uuid) }) : plan;
}

function without<Device extends { readonly name: string }>(all: readonly Device[], field: string, name?: string) {
  if (name !== undefined && !all.some((one) => one.name === name))
    throw invalid(field, `the machine has no '${name}'. It has: ${all.map((one) => one.name).join(", ") || "none"}`);
  return all.filter((one) => one.name !== name);
}

/**
 * Devices that stay keep their names and slots.
 *
 * @param change its `addSharedDisk` is an iscsi:// URL. An `iso` of "" empties the drive
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function planChange(
  vm: string,
  now: VmSpec,
  change: Omit<InputOf<"vm set">, "group" | "eject">,
  newMac: () => string,
): VmPlan {
  const { addDiskBytes, attachDisk, addSharedDisk, addNetwork, iso } = change;
  const ceph = now.disks.find(({ kind }) => kind === "rbd");
  const settings = ceph?.settings ?? {};
  let spec: VmSpec = {
    ...now,
    memoryMib: change.memoryMib ?? now.memoryMib,
    processors: change.processors ?? now.processors,
    cpuModel: change.cpuModel ?? now.cpuModel,
    disks: without(now.disks, "removeDisk", change.removeDisk),
    networks: without(now.networks, "removeNetwork", change.removeNetwork),
  };
  const drive = spec.disks.find(({ name }) => name === ISO);
  if (iso === "") {
    if (drive === undefined) throw invalid("iso", "the machine has no drive for an installation medium");
    const empty: VmDisk = { ...drive, source: "", kind: "empty", format: "raw", settings: {} };
    spec = { ...spec, disks: spec.disks.map((one) => (one === drive ? empty : one)) };
  } else if (iso !== undefined) {
    const others = spec.disks.filter((one) => one !== drive);
    const added = withDisk({ ...spec, disks: others }, { name: ISO, source: iso, media: "cdrom", settings }).disks.at(
      -1,
    )!;
    const disks = spec.disks.map((one) => (one === drive ? { ...added, slot: drive.slot } : one));
    spec = { ...spec, disks: drive === undefined ? [...disks, added] : disks };
  }
  if (attachDisk !== undefined) spec = withDisk(spec, existingDisk(attachDisk, settings));
  if (addSharedDisk !== undefined) spec = withDisk(spec, { source: addSharedDisk });
  if (addNetwork !== undefined) spec = withNetwork(spec, addNetwork, newMac());
  const plan = { spec, images: [] };
  if (addDiskBytes === undefined) return plan;
  const pool = ceph && rbdDiskOf(ceph).pool;
  return withImage(plan, { vm, pool, settings }, { kind: "empty", sizeBytes: addDiskBytes });
}
