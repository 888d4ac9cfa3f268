import type { ImportLossKind } from "../../model/vms/requests.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";

/** Which dropped parts of a libvirt domain harm the guest, and how. */

export interface ImportLoss {
  readonly kind: ImportLossKind;
  /** A sentence with the part and its consequence. */
  readonly text: string;
}

type Consequence = readonly [kind: ImportLossKind, clause: string];

export const TPM_LOSS = "the guest loses the keys in its TPM. BitLocker asks for its recovery key";

/** By the path of the element. */
const CONSEQUENCES: ReadonlyMap<string, Consequence> = new Map([
  ["devices/interface/filterref", ["isolation", "its rules no longer apply. Muster only filters forged addresses"]],
  ["devices/interface/virtualport", ["isolation", "the switch no longer applies the port's profile"]],
  ["devices/interface/port", ["isolation", "the guest can reach the other guests on its bridge"]],
  ["devices/interface/link", ["isolation", "the adapter is connected"]],
  ["devices/interface/script", ["isolation", "what the script sets up for the adapter is missing"]],
  ["devices/tpm", ["keys", TPM_LOSS]],
  ["launchSecurity", ["keys", "the guest's memory is no longer encrypted"]],
  ["os/loader", ["boot", "the guest boots with QEMU's own BIOS"]],
  ["commandline", ["devices", "the guest no longer has what these options of QEMU add"]],
  ["devices/hostdev", ["devices", "the guest no longer has this device of the host"]],
  ["devices/filesystem", ["devices", "the guest can no longer mount this directory of the host"]],
]);

/** Devices that a server does not miss, or that Muster has its own kind of. Any other device is a loss. */
const DISPENSABLE =
  /^(audio|console|controller|graphics|hub|input|memballoon|panic|redirdev|redirfilter|rng|sound|video)$/;

export function childOf(parent: XmlElement | undefined, name: string): XmlElement | undefined {
  return parent?.children.find((one) => one.name === name);
}

/** A CD or floppy drive without a medium. oVirt writes it with `<source file=''/>`. */
export function isEmptyDrive(disk: XmlElement): boolean {
  const source = childOf(disk, "source");
  const hasMedium = ["file", "dev", "name", "volume", "dir"].some((name) => source?.attributes.get(name));
  return !hasMedium && /^(cdrom|floppy)$/.test(disk.attributes.get("device") ?? "");
}

/** @param key the element's path, such as "devices/tpm" @returns null = the guest works without it */
export function consequenceOf(key: string, element: XmlElement): Consequence | null {
  const { name, attributes } = element;
  if (attributes.get("state") === "up" || attributes.get("isolated") === "no") return null;
  const known = CONSEQUENCES.get(key);
  if (known !== undefined || key !== `devices/${name}`) return known ?? null;
  if (name === "interface")
    return ["devices", "the guest loses this adapter. To keep it and its MAC address, change it to type='bridge'"];
  const isUnconnected = /^(serial|parallel|channel|smartcard)$/.test(name) && isInteractive(attributes.get("type"));
  if (DISPENSABLE.test(name) || isUnconnected || (name === "disk" && isEmptyDrive(element))) return null;
  return ["devices", "the guest no longer has this device"];
}

/** Whether a character device leads only to a viewer or a log. */
function isInteractive(type = ""): boolean {
  return /^(pty|null|vc|file|spicevmc|spiceport|qemu-vdagent)$/.test(type);
}

/** Muster boots from disks and CD drives. @returns the loss if the domain tries something else first */
export function bootOrderLoss(os: XmlElement | undefined, devices: XmlElement | undefined): ImportLoss | null {
  const bootable = (devices?.children ?? []).filter((one) => one.name !== "disk" || !isEmptyDrive(one));
  const kindOf = ({ name, attributes }: XmlElement): string => {
    const device = name === "disk" ? (attributes.get("device") ?? "disk") : name;
    return BOOT_DEVICES.get(device) ?? device;
  };
  const orderOf = (one: XmlElement): number => Number(childOf(one, "boot")?.attributes.get("order") ?? 0);
  const present = bootable.map(kindOf);
  const [first] = [
    ...bootable
      .filter(orderOf)
      .sort((a, b) => orderOf(a) - orderOf(b))
      .map(kindOf),
    ...(os?.children ?? []).flatMap(({ name, attributes }) => (name === "boot" ? (attributes.get("dev") ?? []) : [])),
  ].filter((kind) => present.includes(kind));
  if (first === undefined || first === "hd" || first === "cdrom" || childOf(os, "kernel") !== undefined) return null;
  return { kind: "boot", text: `<boot> changes: the guest boots from its disks and drives instead of '${first}'.` };
}

/** The names that `<os/boot dev>` has for devices. */
const BOOT_DEVICES: ReadonlyMap<string, string> = new Map([
  ["disk", "hd"],
  ["lun", "hd"],
  ["floppy", "fd"],
  ["interface", "network"],
]);
