import { invalid } from "../model/errors.ts";
import { portalOf } from "../model/iscsi.ts";
import { quoteWord } from "../model/quote.ts";
import { RBD_PREFIX } from "../model/rbd.ts";
import { printable } from "../model/untrusted.ts";
import { withDisk, withNetwork } from "../model/vm-plans.ts";
import type { ImportLossKind } from "../model/vm-requests.ts";
import { DEVICE_SLOTS, DISK_FORMATS, ISCSI_PREFIX, vmValue } from "../model/vms.ts";
import type { VmSpec } from "../model/vms.ts";
import { readXml } from "../providers/xml/reader.ts";
import type { XmlElement } from "../providers/xml/reader.ts";
import { bootOrderLoss, childOf, consequenceOf, isEmptyDrive } from "./libvirt-losses.ts";
import type { ImportLoss } from "./libvirt-losses.ts";

/**
 * Reads libvirt's domain XML. Whatever is not read here, or not known to be the same in Muster, is named in the
 * result, so an element that a later libvirt adds cannot be dropped silently.
 */

export interface ImportedDomain {
  readonly name: string;
  /** Its `machineType` may be q35 or pc, and its `cpuModel` is "" unless the domain names one. */
  readonly spec: VmSpec;
  /** The file with its UEFI variables; null = it names none. */
  readonly variables: string | null;
  /** What is dropped or changed, and harms the guest. */
  readonly losses: readonly ImportLoss[];
  /** Every other element or attribute that is dropped or changed, in a few words each. */
  readonly changes: readonly string[];
}

export interface ImportChoices {
  /** For a domain that has none. */
  readonly uuid: string;
  readonly newMac: () => string;
}

/** Elements that describe what every VM has, with the attribute values for which that is true. */
const IMPLIED: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  "features/acpi": {},
  "features/apic": {},
  "features/pae": {},
  clock: { offset: /^utc$/ },
  // The order is judged as a whole.
  "os/boot": {},
  "devices/emulator": {},
  "devices/controller": { type: /^(pci|usb|sata|ide|virtio-serial|scsi)$/ },
  "devices/input": { type: /^(mouse|keyboard|tablet)$/ },
  "devices/audio": { type: /^none$/ },
  "devices/memballoon": { model: /^none$/ },
  "devices/rng": { model: /^virtio/ },
  "devices/panic": { model: /^isa$/ },
};
const UNIT_POWERS = "bkmgt";
/** A real domain loses some dozen parts. */
const NOTES_MAX = 200;
const NOTE_LENGTH_MAX = 1_000;
/** A disk's name is repeated in the note about each element below it. */
const LABEL_LENGTH_MAX = 32;

/** Remembers what has been read. */
class Reader {
  readonly losses: ImportLoss[] = [];
  readonly changes: string[] = [];
  readonly #read = new Map<XmlElement, Set<string> | "whole">();

  lose(kind: ImportLossKind, text: string): void {
    this.losses.push({ kind, text });
  }

  all(parent: XmlElement | undefined, name: string): XmlElement[] {
    return parent?.children.filter((one) => one.name === name) ?? [];
  }

  /** The first child with the name, marked as read. */
  child(parent: XmlElement | undefined, name: string): XmlElement | undefined {
    const [found] = this.all(parent, name);
    this.attribute(found, "");
    return found;
  }

  text(parent: XmlElement | undefined, name: string): string {
    return this.child(parent, name)?.text.trim() ?? "";
  }

  /** "" if it is absent. */
  attribute(element: XmlElement | undefined, name: string): string {
    const read = element && (this.#read.get(element) ?? new Set<string>());
    if (read instanceof Set) this.#read.set(element!, read.add(name));
    return element?.attributes.get(name) ?? "";
  }

  /** Marks the attribute as read only if it has this value. */
  implied(element: XmlElement | undefined, name: string, value: RegExp): void {
    if (value.test(element?.attributes.get(name) ?? "")) this.attribute(element, name);
  }

  /** Marks it as read, with all that it contains. */
  whole(element: XmlElement | undefined): void {
    if (element !== undefined) this.#read.set(element, "whole");
  }

  /** Notes everything below the element that was not read. @param key its path without the names of disks */
  noteRest(element: XmlElement, path: string, key: string): void {
    const read = this.#read.get(element);
    if (read === "whole") return;
    const left = [...element.attributes].filter(([name]) => read?.has(name) !== true);
    const shown = left.map(([name, value]) => ` ${name}='${value}'`).join("");
    const implied = Object.hasOwn(IMPLIED, key) ? Object.entries(IMPLIED[key]!) : null;
    const isImplied = implied?.every(([name, value]) => value.test(element.attributes.get(name) ?? "")) === true;
    if (read === undefined && !isImplied) {
      const loss = consequenceOf(key, element);
      if (loss === null) this.changes.push(`<${path}>`);
      else this.lose(loss[0], `<${path}${shown}> is dropped: ${loss[1]}.`);
      return;
    }
    if (isImplied && key !== "clock") return;
    if (!isImplied && left.length > 0) this.changes.push(`${shown.trim()} of <${path || "domain"}>`);
    const counts = new Map<string, number>();
    for (const one of element.children) {
      // Equal devices are numbered, so that each has a line of its own.
      const count = counts.set(one.name, (counts.get(one.name) ?? 0) + 1).get(one.name)!;
      const label =
        childOf(one, "mac")?.attributes.get("address") ??
        childOf(one, "target")?.attributes.get("dev") ??
        (count > 1 ? String(count) : undefined);
      const step = `${path === "" ? "" : "/"}${one.name}`;
      this.noteRest(
        one,
        `${path}${step}${label === undefined ? "" : `[${label.slice(0, LABEL_LENGTH_MAX)}]`}`,
        key + step,
      );
    }
  }
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT if it is no domain, or one that would not run without a dropped part */
export function readDomain(xml: string, choices: ImportChoices): ImportedDomain {
  const domain = readXml(xml);
  if (domain.name !== "domain") throw invalid("xml", `its root is <${printable(domain.name)}>, not <domain>`);
  const reader = new Reader();
  if (!/^(kvm|qemu)$/.test(reader.attribute(domain, "type")))
    throw invalid("xml", "only domains of type kvm or qemu can be imported");
  const name = reader.text(domain, "name");
  if (!/^[^/\p{Cc}]{1,255}$/u.test(name))
    throw invalid("xml", "the domain needs a <name> without a slash or a control character");
  if (Number(reader.attribute(domain, "id")) > 0)
    throw invalid(
      "xml",
      `it describes a running domain. Stop it with virsh shutdown ${quoteWord(name)}, and dump it again`,
    );
  const vcpu = reader.child(domain, "vcpu");
  reader.implied(vcpu, "placement", /^static$/);
  const processors = Number(reader.attribute(vcpu, "current") || (vcpu?.text ?? 1));
  if (!Number.isSafeInteger(processors) || processors < 1) throw invalid("xml", "<vcpu> is not a number of processors");
  const memoryMib = mibOf(reader, reader.child(domain, "memory")) ?? Number(vmValue({}, "Memory"));
  const [current] = reader.all(domain, "currentMemory");
  if (mibOf(new Reader(), current) === memoryMib) reader.whole(current);
  reader.child(domain, "features");
  const bare: VmSpec = {
    uuid: reader.text(domain, "uuid").toLowerCase() || choices.uuid,
    memoryMib,
    processors,
    cpuModel: cpuModelOf(reader, domain),
    ...readBoot(reader, reader.child(domain, "os")),
    stateDirectory: null,
    disks: [],
    networks: [],
  };
  const [os, devices] = [childOf(domain, "os"), reader.child(domain, "devices")];
  const spec = readDevices(reader, devices, bare, choices);
  const nvram = bare.firmware === "uefi" ? childOf(os, "nvram") : undefined;
  reader.whole(nvram);
  const variables = nvram && (childOf(nvram, "source")?.attributes.get("file") ?? nvram.text.trim());
  const order = bootOrderLoss(os, devices);
  if (order !== null) reader.losses.push(order);
  reader.noteRest(domain, "", "");
  if (reader.losses.length + reader.changes.length > NOTES_MAX)
    throw invalid(
      "xml",
      `more than ${NOTES_MAX} of its parts would be dropped. Remove those that the guest does not need`,
    );
  return {
    name,
    spec,
    variables: variables || null,
    losses: reader.losses.map(({ kind, text }) => ({ kind, text: printable(text, NOTE_LENGTH_MAX) })),
    changes: reader.changes.map((text) => printable(text, NOTE_LENGTH_MAX)),
  };
}

function mibOf(reader: Reader, element: XmlElement | undefined): number | null {
  if (element === undefined) return null;
  const unit = (reader.attribute(element, "unit") || "KiB").toLowerCase();
  const power = UNIT_POWERS.indexOf(unit[0]!);
  const mib = Math.ceil((Number(element.text) * (/^[kmgt]b$/.test(unit) ? 1000 : 1024) ** power) / 1024 ** 2);
  if (power < 0 || !Number.isSafeInteger(mib) || mib < 1) throw invalid("xml", `<${element.name}> is not a size`);
  return mib;
}

function cpuModelOf(reader: Reader, domain: XmlElement): string {
  const [cpu] = reader.all(domain, "cpu");
  if ((cpu?.attributes.get("mode") ?? "custom") !== "custom" || reader.all(cpu, "model").length === 0) return "";
  for (const name of ["mode", "match", "check"]) reader.attribute(cpu, name);
  const model = reader.child(cpu, "model");
  reader.whole(model);
  const features = reader.all(cpu, "feature").map((feature) => {
    reader.whole(feature);
    const isOff = /^(disable|forbid)$/.test(feature.attributes.get("policy") ?? "");
    const name = feature.attributes.get("name") ?? "";
    if (!/^[\w.-]+$/.test(name)) throw invalid("xml", "each <cpu/feature> needs the name of one feature");
    return `${isOff ? "-" : "+"}${name}`;
  });
  return [model!.text.trim(), ...features].join(",");
}

function readBoot(reader: Reader, os: XmlElement | undefined): Pick<VmSpec, "machineType" | "firmware" | "kernel"> {
  const type = reader.child(os, "type");
  const arch = reader.attribute(type, "arch") || "x86_64";
  if (!/^(x86_64|i686)$/.test(arch)) throw invalid("xml", `only x86 guests can be imported, not ${printable(arch)}`);
  const given = reader.attribute(type, "machine") || "pc";
  const isKnown = /^(q35|pc|pc-(q35|i440fx)-\d+\.\d+)$/.test(given);
  const machineType = isKnown ? given : given.includes("q35") ? "q35" : "pc";
  if (!isKnown) reader.changes.push(`machine='${given}' becomes the newest ${machineType}`);
  const [loader] = reader.all(os, "loader");
  const isUefi = reader.attribute(os, "firmware") === "efi" || loader?.attributes.get("type") === "pflash";
  if (isUefi) reader.whole(loader);
  const hasSecureBoot = reader
    .all(childOf(os, "firmware"), "feature")
    .some(({ attributes }) => attributes.get("name") === "secure-boot" && attributes.get("enabled") === "yes");
  if (hasSecureBoot || loader?.attributes.get("secure") === "yes")
    reader.lose("keys", "Secure Boot is dropped: the firmware no longer checks what it boots.");
  const path = reader.text(os, "kernel");
  const kernel =
    path === "" ? null : { path, initrd: reader.text(os, "initrd"), arguments: reader.text(os, "cmdline") };
  return { machineType, firmware: isUefi ? "uefi" : "bios", kernel };
}

function readDevices(reader: Reader, devices: XmlElement | undefined, bare: VmSpec, { newMac }: ImportChoices) {
  let spec = bare;
  const orderOf = (disk: XmlElement): number =>
    Number(reader.attribute(reader.child(disk, "boot"), "order")) ||
    (disk.attributes.get("device") === "cdrom" ? 2e6 : 1e6);
  const disks = reader
    .all(devices, "disk")
    .filter((disk) => childOf(disk, "source") && !isEmptyDrive(disk) && disk.attributes.get("device") !== "floppy");
  const addresses = new Map<string, XmlElement | undefined>();
  const sorted = disks.map((one) => ({ one, order: orderOf(one) })).sort((a, b) => a.order - b.order);
  const namesOf = (all: readonly XmlElement[]): string =>
    all
      .filter((one) => one.attributes.get("device") !== "cdrom")
      .map((one) => printable(childOf(one, "target")?.attributes.get("dev") ?? "?"))
      .join(", ");
  const booted = namesOf(sorted.map(({ one }) => one));
  if (booted !== namesOf(disks))
    reader.changes.push(`the guest sees its disks in boot order (${booted}), so their device names can change`);
  for (const disk of sorted) {
    spec = withDisk(spec, readDisk(reader, disk.one));
    addresses.set(spec.disks.at(-1)!.name, reader.child(disk.one, "address"));
  }
  for (const adapter of reader.all(devices, "interface")) {
    const bridge = reader.all(adapter, "source")[0]?.attributes.get("bridge");
    if (adapter.attributes.get("type") !== "bridge" || bridge === undefined) continue;
    reader.attribute(adapter, "type");
    reader.attribute(reader.child(adapter, "source"), "bridge");
    spec = withNetwork(
      spec,
      bridge,
      reader.attribute(reader.child(adapter, "mac"), "address").toLowerCase() || newMac(),
    );
    const { name } = spec.networks.at(-1)!;
    const model = reader.attribute(reader.child(adapter, "model"), "type");
    if (!model.startsWith("virtio"))
      reader.lose(
        "devices",
        `<devices/interface> ${name} becomes virtio instead of ${model || "rtl8139"}: the guest needs its driver.`,
      );
    addresses.set(name, reader.child(adapter, "address"));
  }
  for (const name of ["serial", "console"]) {
    const [first] = reader.all(devices, name);
    if (first?.attributes.get("type") === "pty" && reader.all(first, "target")[0]?.attributes.get("type") !== "virtio")
      reader.whole(first);
  }
  for (const channel of reader.all(devices, "channel"))
    if (reader.all(channel, "target")[0]?.attributes.get("name") === "org.qemu.guest_agent.0") reader.whole(channel);
  for (const watchdog of reader.all(devices, "watchdog")) readWatchdog(reader, watchdog);
  return withSlots(reader, spec, addresses);
}

/** Muster's watchdog fails the role, which restarts the guest. */
function readWatchdog(reader: Reader, watchdog: XmlElement): void {
  reader.whole(watchdog);
  const [model, action = "reset"] = [watchdog.attributes.get("model"), watchdog.attributes.get("action")];
  if (action !== "reset")
    reader.lose(
      "devices",
      `<devices/watchdog action='${action}'> becomes Muster's watchdog, which restarts the guest.`,
    );
  else if (model !== "i6300esb") reader.changes.push(`the watchdog ${model} becomes an i6300esb`);
}

/** The slots are kept if all of them can be. */
function withSlots(reader: Reader, spec: VmSpec, addresses: ReadonlyMap<string, XmlElement | undefined>): VmSpec {
  const slots = new Map<string, number>();
  for (const [name, address] of addresses) {
    reader.whole(address);
    const number = (key: string): number => Number(address?.attributes.get(key) ?? 0);
    const slot = number("slot");
    const isUsable = Number.isInteger(slot) && slot >= DEVICE_SLOTS.first && slot <= DEVICE_SLOTS.last;
    if (number("bus") + number("function") === 0 && isUsable) slots.set(name, slot);
  }
  const onPci = [...addresses].filter(([, address]) => address?.attributes.get("type") === "pci").map(([name]) => name);
  if (onPci.some((name) => !slots.has(name))) {
    const adapters = spec.networks.map(({ name }) => name).filter((name) => onPci.includes(name));
    const effect = "a guest that names adapters by their slot gives them new names, and has no network";
    if (adapters.length > 0) reader.lose("devices", `<address> of ${adapters.join(", ")} changes: ${effect}.`);
    else reader.changes.push(`<address> of ${onPci.join(", ")}`);
    return spec;
  }
  let free: number = DEVICE_SLOTS.first;
  const placed = <Device extends { readonly name: string }>(device: Device): Device => {
    while ([...slots.values()].includes(free)) free++;
    return { ...device, slot: slots.get(device.name) ?? free++ };
  };
  return { ...spec, disks: spec.disks.map(placed), networks: spec.networks.map(placed) };
}

function readDisk(reader: Reader, disk: XmlElement): Parameters<typeof withDisk>[1] {
  const [target, driver, source] = ["target", "driver", "source"].map((name) => reader.child(disk, name));
  const label = `the disk ${printable(reader.attribute(target, "dev"), LABEL_LENGTH_MAX)}`;
  const refuse = (why: string) => invalid("xml", `${label} ${why}. Change it or remove it first`);
  const device = reader.attribute(disk, "device") || "disk";
  const media = device === "cdrom" ? "cdrom" : "disk";
  const has = (name: string): boolean => [disk, source].some((parent) => reader.all(parent, name).length > 0);
  if (has("encryption")) throw refuse("is encrypted");
  if (reader.all(disk, "backingStore").some(({ children }) => children.length > 0))
    throw refuse("has a backing file, which qemu-img convert can merge");
  reader.whole(reader.all(disk, "backingStore")[0]);
  const format = DISK_FORMATS.find((one) => one === (reader.attribute(driver, "type") || "raw"));
  if (format === undefined) throw refuse("has a format other than qcow2 and raw");
  reader.implied(driver, "name", /^qemu$/);
  reader.implied(driver, "cache", /^none$/);
  reader.implied(driver, "discard", /^unmap$/);
  const [type, protocol, bus] = [
    reader.attribute(disk, "type"),
    reader.attribute(source, "protocol"),
    reader.attribute(target, "bus"),
  ];
  if (protocol === "iscsi") {
    const host = reader.child(source, "host");
    const [address, port] = [reader.attribute(host, "name"), reader.attribute(host, "port") || "3260"];
    const path = reader.attribute(source, "name");
    reader.child(disk, "shareable");
    return {
      source: `${ISCSI_PREFIX}${portalOf(address, Number(port))}/${path}${path.includes("/") ? "" : "/0"}`,
    };
  }
  if (media === "cdrom") {
    reader.child(disk, "readonly");
    if (bus !== "scsi") reader.changes.push(`${label} becomes a CD drive on virtio-scsi instead of ${bus}`);
  } else if (["readonly", "shareable", "transient"].some(has))
    throw refuse("is read-only, shareable or transient, and Muster would write to it");
  else if (bus !== "virtio")
    reader.lose(
      "boot",
      `<devices/disk> ${label} becomes virtio instead of ${bus}: the guest needs its driver to boot.`,
    );
  if (protocol === "rbd") {
    if (has("snapshot")) throw refuse("is a snapshot");
    const user = reader.attribute(reader.child(disk, "auth") ?? reader.child(source, "auth"), "username");
    const conf = reader.attribute(reader.child(source, "config"), "file");
    const settings = { ...(user !== "" && { user }), ...(conf !== "" && { conf }) };
    return { source: RBD_PREFIX + reader.attribute(source, "name"), format, media, settings };
  }
  if (type !== "file" && type !== "block")
    throw refuse(`is of the type ${printable(protocol || type)}, not a file, a device, RBD or iSCSI`);
  return { source: reader.attribute(source, type === "file" ? "file" : "dev"), format, media };
}
