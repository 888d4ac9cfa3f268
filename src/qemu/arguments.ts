import { createHash } from "node:crypto";
import { iscsiDiskOf, vmSockets, rbdDiskOf, uefiVariablesPath } from "../model/vms.ts";
import type { VmDisk, VmNetwork, VmSpec } from "../model/vms.ts";
import type { Pinned } from "./pins.ts";

/**
 * QEMU's command line. The guest's hardware must follow from the spec and the accelerator, and must never change
 * between releases: a running or saved guest is loaded into a QEMU that another release may have started.
 */

export const UEFI_CODE = "/usr/share/OVMF/OVMF_CODE_4M.fd";
export const UEFI_VARIABLES_TEMPLATE = "/usr/share/OVMF/OVMF_VARS_4M.fd";
/** The id of the guest agent's character device. */
export const AGENT_DEVICE = "agent";
/**
 * With emulated processors, QEMU 7.2 can miss writes during a live migration, and the guest continues with stale pages.
 * It does not if the size of the memory is no multiple of 256 KiB, because it then tracks each page by itself.
 */
const EMULATION_EXTRA_KIB = 8;

/** Settings that may differ between two starts of a VM. The guest sees only `hasKvm`. */
export interface Launch {
  readonly name: string;
  /** QEMU's version: "7.2.22". */
  readonly version: string;
  readonly hasKvm: boolean;
  readonly user: { readonly userId: number; readonly groupId: number };
  /** How to open a file of the spec. */
  readonly fileOf: (path: string) => OpenedFile;
  /** Where the guest's state comes from: "defer" or a URI; null = the guest boots. */
  readonly incoming: string | null;
}

type OpenedFile = Pick<Pinned, "path" | "isDevice" | "isDirect">;
type Option = readonly [name: string, value?: string | object];

/**
 * The guest stays paused until `cont`. QEMU starts as root, opens its disks, keys, taps and sockets, and becomes
 * `launch.user` before it serves QMP. So the shared files need no owner that all nodes agree on.
 */
export function qemuArguments(spec: VmSpec, launch: Launch): string[] {
  const bootOrder = spec.disks.toSorted((a, b) => Number(a.media === "cdrom") - Number(b.media === "cdrom"));
  const options: Option[] = [
    ["-name", `guest=${escaped(launch.name)}`],
    ["-uuid", spec.uuid],
    ["-machine", spec.machineType + (spec.firmware === "uefi" ? ",pflash0=uefi.code,pflash1=uefi.variables" : "")],
    ["-accel", launch.hasKvm ? "kvm" : "tcg"],
    // Otherwise QEMU drops the features that this node lacks, and a migration does not compare processors.
    ["-cpu", `${spec.cpuModel},enforce`],
    ["-smp", `${spec.processors},sockets=1,cores=${spec.processors},threads=1`],
    ["-m", `${spec.memoryMib * 1024 + (launch.hasKvm ? 0 : EMULATION_EXTRA_KIB)}k`],
    ["-rtc", "base=utc"],
    ["-nodefaults"],
    ["-no-user-config"],
    ["-S"],
    // The reason for a stop then stays readable as a state.
    ["-action", "shutdown=pause,panic=pause,watchdog=pause"],
    ...(spec.isSleepless === true ? withoutSleep(spec) : []),
    ...confinement(launch),
    ...fixedDevices(spec),
    ...boot(spec, launch),
    // Index 0 belongs to a kernel that is booted directly.
    ...spec.disks.flatMap((disk) => diskOptions(spec, disk, bootOrder.indexOf(disk) + 1, launch)),
    ...spec.networks.flatMap((network) => networkOptions(spec, network)),
    ...(launch.incoming === null ? [] : [["-incoming", launch.incoming] as const]),
  ];
  return argsOf(options);
}

/** The host's side of a network adapter. It exists as long as QEMU does. */
export function tapName({ uuid }: VmSpec, { slot }: VmNetwork): string {
  return `vm${createHash("sha256").update(uuid).digest("hex").slice(0, 10)}-${slot}`;
}

/** The options of a QEMU without a guest, which has opened one disk of the kind "file" and serves QMP on its input. */
export function diskToolArguments(disk: VmDisk, file: OpenedFile, launch: Pick<Launch, "version" | "user">) {
  return argsOf([
    ["-machine", "none"],
    ["-nodefaults"],
    ["-no-user-config"],
    ["-display", "none"],
    ["-qmp", "stdio"],
    ...confinement(launch),
    ["-blockdev", formatNode(disk, fileNode(file))],
  ]);
}

function argsOf(options: readonly Option[]): string[] {
  return options.flatMap(([name, value]) =>
    value === undefined ? [name] : [name, typeof value === "string" ? value : JSON.stringify(value)],
  );
}

function confinement({ version, user }: Pick<Launch, "version" | "user">): Option[] {
  const ids = `${user.userId}:${user.groupId}`;
  const hasRunWith = version.localeCompare("9.1", "en", { numeric: true }) >= 0;
  return [
    // elevateprivileges=deny would also forbid giving up root. The filter sets no_new_privs, so there is no way back.
    ["-sandbox", "on,obsolete=deny,spawn=deny,resourcecontrol=deny"],
    hasRunWith ? ["-run-with", `user=${ids}`] : ["-runas", ids],
  ];
}

function withoutSleep({ machineType }: VmSpec): Option[] {
  const chipset = machineType.startsWith("pc-q35") ? "ICH9-LPC" : "PIIX4_PM";
  return ["s3", "s4"].map((state) => ["-global", `${chipset}.disable_${state}=1`]);
}

function fixedDevices({ uuid }: VmSpec): Option[] {
  const sockets = vmSockets(uuid);
  const server = (id: string, path: string): Option => ["-chardev", `socket,id=${id},path=${path},server=on,wait=off`];
  return [
    server("monitor", sockets.monitor),
    ["-mon", "chardev=monitor,mode=control"],
    server("control", sockets.control),
    ["-mon", "chardev=control,mode=control"],
    server("serial", sockets.serial),
    ["-serial", "chardev:serial"],
    ["-display", "none"],
    ["-vnc", `unix:${sockets.vnc}`],
    ["-device", "VGA,addr=2"],
    ["-device", "virtio-serial-pci,addr=3"],
    server(AGENT_DEVICE, sockets.agent),
    ["-device", `virtserialport,id=agent.port,nr=1,chardev=${AGENT_DEVICE},name=org.qemu.guest_agent.0`],
    ["-device", "i6300esb,addr=4"],
    ["-device", "virtio-rng-pci,addr=5"],
    // Without a tablet, the pointer of a VNC client and that of the guest drift apart.
    ["-device", "qemu-xhci,addr=6"],
    ["-device", "usb-tablet"],
    ["-device", "pvpanic"],
  ];
}

function boot({ firmware, stateDirectory, kernel }: VmSpec, launch: Launch): Option[] {
  const options: Option[] = [];
  if (firmware === "uefi") {
    const variables = fileNode(launch.fileOf(uefiVariablesPath(stateDirectory!)));
    options.push(
      ["-blockdev", { "node-name": "uefi.code", driver: "file", filename: UEFI_CODE, "read-only": true }],
      ["-blockdev", { "node-name": "uefi.variables", ...variables }],
    );
  }
  if (kernel !== null) options.push(["-kernel", launch.fileOf(kernel.path).path], ["-append", kernel.arguments]);
  if (kernel !== null && kernel.initrd !== "") options.push(["-initrd", launch.fileOf(kernel.initrd).path]);
  return options;
}

function diskOptions(spec: VmSpec, disk: VmDisk, bootindex: number, launch: Launch): Option[] {
  const { name, kind, media, slot } = disk;
  const addr = slot.toString(16);
  const device = { id: `disk.${name}`, drive: name, bootindex };
  const controller: Option = ["-device", { driver: "virtio-scsi-pci", id: `scsi.${name}`, addr }];
  const bus = `scsi.${name}.0`;
  if (kind === "iscsi") {
    const { portal, target, lun, initiator } = iscsiDiskOf(spec, disk);
    const node = { driver: "iscsi", transport: "tcp", portal, target, lun, "initiator-name": initiator };
    // The guest must see every error, above all a reservation conflict.
    const passed = { driver: "scsi-block", ...device, bus, werror: "report", rerror: "report" };
    return [["-blockdev", { "node-name": name, ...node, cache: { direct: true } }], controller, ["-device", passed]];
  }
  if (kind === "empty") return [controller, ["-device", { driver: "scsi-cd", id: device.id, bootindex, bus }]];
  const node = formatNode(disk, kind === "rbd" ? rbdNode(disk) : fileNode(launch.fileOf(disk.source)));
  if (media === "cdrom")
    return [
      ["-blockdev", { ...node, "read-only": true }],
      controller,
      ["-device", { driver: "scsi-cd", ...device, bus }],
    ];
  return [
    ["-blockdev", { ...node, discard: "unmap" }],
    // A guest that sees an I/O error may damage its file system. Paused, it can continue or be restarted.
    ["-device", { driver: "virtio-blk-pci", ...device, addr, serial: name, werror: "stop", rerror: "stop" }],
  ];
}

/** Without `backing: null`, QEMU would open the file that a qcow2 header names. */
function formatNode({ name, format }: VmDisk, file: object): object {
  return { "node-name": name, driver: format, file, ...(format === "qcow2" && { backing: null }) };
}

function fileNode({ path, isDevice, isDirect }: OpenedFile): object {
  return { driver: isDevice ? "host_device" : "file", filename: path, cache: { direct: isDirect } };
}

/** `direct` turns librbd's cache off: the target of a migration must not keep what it read before the switch. */
function rbdNode(disk: VmDisk): object {
  const { pool, name, user, configuration } = rbdDiskOf(disk);
  return { driver: "rbd", pool, image: name, user, conf: configuration ?? undefined, cache: { direct: true } };
}

function networkOptions(spec: VmSpec, network: VmNetwork): Option[] {
  const { name, mac, slot } = network;
  const netdev = `tap.${name}`;
  return [
    ["-netdev", `tap,id=${netdev},ifname=${tapName(spec, network)},script=no,downscript=no`],
    // A boot ROM whose size differs between two nodes would make a migration fail.
    ["-device", { driver: "virtio-net-pci", id: `net.${name}`, netdev, mac, addr: slot.toString(16), romfile: "" }],
  ];
}

function escaped(value: string): string {
  return value.replaceAll(",", ",,");
}
