import { DRIVES, featureTitles } from "../../model/roles/vm-plans.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import type { VmView } from "../../model/vms/requests.ts";
import type { VmDisk, VmNetwork, VmSpec } from "../../model/vms/spec.ts";
import { connectionText } from "../../model/vms/vlans.ts";
import type { Choice, Input } from "./action.ts";

/** The devices of a virtual machine as the rows of a table, each with the short forms that change it. */

export interface Device {
  readonly kind: string;
  /** "" = the machine has only one of its kind. */
  readonly name: string;
  readonly text: string;
  /** How the running guest differs, as a sentence. */
  readonly pending?: string;
  /** The most frequent one comes first. */
  readonly choices: readonly Choice[];
}

type Fields = NonNullable<Choice["fields"]>;

const fixed = (preset: string): Partial<Input> => ({ control: "hidden", preset });
const required = (label: string, hint?: string): Partial<Input> => ({ label, hint, isRequired: true });
const BUS = { label: "Bus", hint: "Virtio is faster, but Windows needs a driver for it." };
const MODEL = { label: "Model", hint: BUS.hint };
const NEW_BUS = { "disk-bus": { ...BUS, hint: `Default: that of its first disk. ${BUS.hint}` } };

export const titleOf = ({ kind, name }: Pick<Device, "kind" | "name">): string => `${kind} ${name}`.trim();

function change(label: string, title: string, fields: Fields, more: Partial<Choice> = {}): Choice {
  return { name: "vm set", label, title, about: "", fields: { ...fields, force: {} }, ...more };
}

function removal(option: string, name: string, label: string, about: string): Choice {
  const fields = { [option]: { ...required(label), empty: undefined } };
  return change("Remove", `Remove ${label.toLowerCase()}`, fields, { about, values: { [option]: name } });
}

function diskRow({ name, source, kind, media, bus }: VmDisk): Device {
  const disk = fixed(name);
  const edit = change("Edit", `Edit ${name}`, { disk, "disk-bus": { ...BUS, current: bus ?? "virtio" } });
  const text = `${source || "No medium"} (${bus === "sata" ? "SATA" : kind === "iscsi" ? "SCSI" : "virtio"})`;
  if (media === "cdrom") {
    const insert = change("Insert", `Insert a medium into ${name}`, { disk, iso: required("ISO image") });
    const eject = change("Eject", `Eject the medium of ${name}`, { disk, eject: {} }, { values: { eject: "yes" } });
    const remove = removal("remove-disk", name, "CD drive", "The file of its medium is kept");
    return { kind: "CD drive", name, text, choices: [insert, ...(kind === "empty" ? [] : [eject]), edit, remove] };
  }
  const remove = removal("remove-disk", name, "Disk", "The guest loses the disk. Its data is kept");
  if (kind === "iscsi") return { kind: "Shared disk", name, text, choices: [remove] };
  const values = { disk: name };
  const grow = { name: "vm resize", label: "Grow", title: "Grow a disk", values };
  const move = { name: "vm move-disk", label: "Move disk", title: "Move a disk", values };
  return { kind: "Disk", name, text, choices: [edit, grow, move, remove] };
}

function adapterRow(adapter: VmNetwork): Device {
  const { name, mac, bridge, model = "virtio", vlan = "", trunk = "" } = adapter;
  const edit = change("Edit", `Edit ${name}`, {
    network: fixed(name),
    bridge: { ...required("Bridge"), current: bridge },
    vlan: { current: String(vlan), empty: "0" },
    trunk: { current: trunk, empty: "none" },
    "adapter-model": { ...MODEL, current: model },
  });
  const remove = removal("remove-network", name, "Network adapter", "A new adapter would have another MAC address");
  return {
    kind: "Network adapter",
    name,
    text: `${connectionText(adapter)}, ${mac} (${model})`,
    choices: [edit, remove],
  };
}

/** A row of which every machine has one. @param options those of `vm set` */
function partRow(kind: string, text: string, ...options: readonly string[]): Device {
  const fields = Object.fromEntries(options.map((option) => [option, {}]));
  return { kind, name: "", text, choices: [change("Edit", `Edit the ${kind.toLowerCase()}`, fields)] };
}

function rowsOf(spec: VmSpec): Device[] {
  const firmware = [spec.firmware.toUpperCase(), ...featureTitles({ ...spec, hasHotPlug: undefined })].join(", ");
  return [
    partRow("Memory", roundedSize(spec.memoryMib * 1024 ** 2), "memory"),
    partRow("Processors", `${spec.processors} × ${spec.cpuModel}`, "processors", "cpu"),
    partRow("Firmware", firmware, "secure-boot", "tpm", "local-clock", "hyper-v"),
    partRow("Machine type", spec.machineType, "machine-type"),
    ...spec.disks.toSorted((a, b) => Number(a.media === "cdrom") - Number(b.media === "cdrom")).map(diskRow),
    ...spec.networks.map(adapterRow),
  ];
}

/** The configured devices, and those that the guest has only until its restart. */
export function devicesOf({ name, runningHardware, bootOrder }: VmView, hardware: VmSpec): Device[] {
  const configured = rowsOf(hardware);
  const running = rowsOf(runningHardware ?? hardware);
  const find = (all: readonly Device[], one: Device) => all.find((other) => titleOf(other) === titleOf(one));
  const withPending = (one: Device): Device => {
    const text = find(running, one)?.text;
    if (text === one.text) return one;
    return { ...one, pending: text === undefined ? "Added at the next start" : `Until the next start: ${text}` };
  };
  const removed = running.filter((one) => find(configured, one) === undefined);
  return [
    ...configured.map(withPending),
    ...removed.map((one) => ({ ...one, pending: "Removed at the next start", choices: [] })),
    ...(bootOrder.length === 0 ? [] : [partRow("Boot order", bootOrder.join(", "), "boot-order")]),
  ].map((one) => ({ ...one, choices: one.choices.map((choice) => forVm(name, choice)) }));
}

/** The forms that add a device. */
export function additionsTo(vm: string, { disks }: VmSpec): Choice[] {
  const add = (what: string, fields: Fields): Choice => change(`Add ${what}`, `Add ${what}`, fields);
  const drive = DRIVES.find((name) => !disks.some((disk) => disk.name === name));
  const adapter = { vlan: {}, trunk: {}, "adapter-model": { ...MODEL, hint: "Default: that of its first adapter." } };
  return [
    add("disk", { "add-disk": required("Size", "Such as 20G. It is created beside the other disks."), ...NEW_BUS }),
    add("existing disk", { "attach-disk": { label: "File or image", isRequired: true }, ...NEW_BUS }),
    add("shared disk", { "add-shared-disk": { label: "iSCSI disk", isRequired: true } }),
    ...(drive === undefined ? [] : [add("CD drive", { disk: fixed(drive), iso: required("ISO image"), ...NEW_BUS })]),
    add("network adapter", { "add-network": required("Bridge"), ...adapter }),
  ].map((choice) => forVm(vm, choice));
}

function forVm(vm: string, choice: Choice): Choice {
  return { ...choice, subjects: [vm], title: `${vm}: ${choice.title}` };
}
