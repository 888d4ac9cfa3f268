import { invalid } from "../../model/errors.ts";
import { DRIVES, withDisk, withNetwork } from "../../model/roles/vm-plans.ts";
import { portalOf } from "../../model/storage/iscsi.ts";
import { RBD_PREFIX } from "../../model/storage/rbd.ts";
import { quoteWord } from "../../model/text/quote.ts";
import { printable } from "../../model/text/untrusted.ts";
import { bootOrderOf, isPluggable } from "../../model/vms/live-changes.ts";
import { DEVICE_NAME, DEVICE_SLOTS, DISK_FORMATS, initiatorOf, ISCSI_PREFIX } from "../../model/vms/spec.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import { readVlans } from "../../model/vms/vlans.ts";
import type { Vlans } from "../../model/vms/vlans.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import { HOT_PLUG_BRIDGE } from "./devices.ts";
import { ALIAS_PREFIX } from "./libvirt-export.ts";
import { childOf, isEmptyDrive } from "./libvirt-losses.ts";
import { LABEL_LENGTH_MAX } from "./libvirt-reader.ts";
import type { Reader } from "./libvirt-reader.ts";

/** Reads the disks and adapters of a libvirt domain. All functions throw MusterError MUSTER_INVALID_ARGUMENT. */

export interface AdapterChoices {
  readonly newMac: () => string;
  /** The bridge for the adapters on a network, bridge or card of the domain; undefined = none is known. */
  readonly bridgeFor?: (name: string, isNetwork: boolean) => string | undefined;
}

/** @returns the hardware with them, and the value of BootOrder */
export function readDevices(reader: Reader, domain: XmlElement, bare: VmSpec, choices: AdapterChoices) {
  const devices = reader.child(domain, "devices");
  const elements = new Map<string, XmlElement>();
  let spec = bare;
  for (const disk of reader.all(devices, "disk")) {
    if (disk.attributes.get("device") === "floppy" || !(childOf(disk, "source") ?? isEmptyDrive(disk))) continue;
    const read = readDisk(reader, disk, spec.uuid);
    spec = withDisk(spec, { ...read, name: nameOf(reader, disk, spec) });
    // Muster gives a disk its name as the serial number.
    if (childOf(disk, "serial")?.text.trim() === spec.disks.at(-1)!.name) reader.child(disk, "serial");
    elements.set(spec.disks.at(-1)!.name, disk);
  }
  const bootOrder = readBootOrder(reader, childOf(domain, "os"), spec, elements);
  for (const adapter of reader.all(devices, "interface")) {
    const next = withAdapter(reader, adapter, spec, choices);
    if (next !== spec) elements.set(next.networks.at(-1)!.name, adapter);
    spec = next;
  }
  return { spec: withSlots(reader, spec, elements, reader.all(devices, "controller")), bootOrder };
}

/**
 * An exported disk has its name, and another one its serial number. The first CD drives get the names that `vm set
 * --iso` knows.
 */
function nameOf(reader: Reader, disk: XmlElement, { disks }: VmSpec): string | undefined {
  const alias = childOf(disk, "alias");
  const [, own] = new RegExp(`^${ALIAS_PREFIX}(?!net\\d)(.+)`).exec(alias?.attributes.get("name") ?? "") ?? [];
  if (own !== undefined) reader.whole(alias);
  const serial = childOf(disk, "serial")?.text.trim() ?? "";
  const isName = DEVICE_NAME.test(serial) && !/^(net\d+|iso2?|seed)$/.test(serial);
  const wanted = [own, ...(disk.attributes.get("device") === "cdrom" ? DRIVES : isName ? [serial] : [])];
  return wanted.find((name) => name !== undefined && !disks.some((one) => one.name === name));
}

/** @returns nothing if it is the order that the machine has anyway */
function readBootOrder(reader: Reader, os: XmlElement | undefined, spec: VmSpec, disks: Map<string, XmlElement>) {
  const numbered = [...disks]
    .map(([name, disk]) => ({ name, order: Number(reader.attribute(reader.child(disk, "boot"), "order")) }))
    .filter(({ order }) => order > 0)
    .sort((one, other) => one.order - other.order);
  const byKind = reader.all(os, "boot").flatMap(({ attributes }) => {
    const kind = attributes.get("dev");
    return spec.disks.find(({ media }) => media === (kind === "hd" ? "disk" : kind)) ?? [];
  });
  const names = [...new Set([...numbered, ...byKind].map(({ name }) => name))];
  return String(bootOrderOf(spec, names)) === String(bootOrderOf(spec, [])) ? [] : names;
}

/** @returns `spec` itself if the adapter leads to no bridge */
function withAdapter(reader: Reader, adapter: XmlElement, spec: VmSpec, choices: AdapterChoices): VmSpec {
  const type = adapter.attributes.get("type");
  const source = childOf(adapter, "source");
  const key = type === "bridge" || type === "network" ? type : type === "direct" ? "dev" : "";
  const from = source?.attributes.get(key);
  if (from === undefined) return spec;
  // A port group may put the adapter into a VLAN.
  const isPlainNetwork = type === "network" && !source!.attributes.has("portgroup");
  const bridge = choices.bridgeFor?.(from, isPlainNetwork) ?? (type === "bridge" ? from : undefined);
  if (bridge === undefined) {
    const mac = childOf(adapter, "mac")?.attributes.get("address") ?? `on '${from}'`;
    const option = `--network ${quoteWord(`${from}=BRIDGE`)}`;
    reader.whole(adapter);
    reader.lose("devices", `The adapter ${mac} is dropped, because it is not on a bridge. To keep it: ${option}`);
    return spec;
  }
  reader.attribute(adapter, "type");
  reader.attribute(source, key);
  const mac = reader.attribute(reader.child(adapter, "mac"), "address").toLowerCase() || choices.newMac();
  const model = reader.attribute(reader.child(adapter, "model"), "type") || "rtl8139";
  const adapterModel = model.startsWith("virtio") ? "virtio" : "e1000e";
  const next = withNetwork(spec, bridge, mac, { adapterModel, ...vlansOf(reader, reader.child(adapter, "vlan")) });
  const { name } = next.networks.at(-1)!;
  if (bridge !== from) reader.changes.push(`${name} is on the bridge ${bridge} instead of '${from}'`);
  const change = `${name} becomes e1000e instead of ${model}`;
  // Systems that have a driver for one of these two have one for the e1000e.
  if (/^(e1000|rtl8139)$/.test(model)) reader.changes.push(change);
  else if (!model.startsWith(adapterModel)) reader.lose("devices", `${change}: the guest needs its driver.`);
  return next;
}

function vlansOf(reader: Reader, vlan: XmlElement | undefined): Vlans {
  const tags = reader.all(vlan, "tag");
  const isTrunk = reader.attribute(vlan, "trunk") === "yes" || tags.length > 1;
  const native = tags.find((tag) => !isTrunk || tag.attributes.get("nativeMode") === "untagged");
  if (isTrunk && tags.some((tag) => tag.attributes.get("nativeMode") === "tagged"))
    reader.lose("isolation", "<tag nativeMode='tagged'> is dropped: untagged frames no longer belong to that VLAN.");
  for (const tag of tags) reader.whole(tag);
  const idOf = (tag: XmlElement): string => tag.attributes.get("id") || "0";
  const ids = new Set(tags.filter((tag) => tag !== native).map((tag) => readVlans("xml", idOf(tag), "").vlan!));
  const ranges = [...ids]
    .filter((id) => !ids.has(id - 1))
    .map((first) => {
      let last = first;
      while (ids.has(last + 1)) last++;
      return `${first}-${last}`;
    });
  return readVlans("xml", native === undefined ? "" : idOf(native), ranges.join());
}

/**
 * The PCI addresses are kept if all of them can be. Hot plug needs the devices behind a bridge, so the machine gets it
 * only if they are there already, or have no address to keep.
 */
function withSlots(reader: Reader, spec: VmSpec, elements: Map<string, XmlElement>, controllers: XmlElement[]): VmSpec {
  const number = (element: XmlElement | undefined, key: string): number => Number(element?.attributes.get(key) ?? 0);
  const slotOn = (bus: number, address: XmlElement | undefined): number =>
    number(address, "bus") === bus && number(address, "function") === 0 ? number(address, "slot") : 0;
  const bridge = controllers.find(
    (one) =>
      one.attributes.get("model") === "pci-bridge" &&
      slotOn(0, childOf(one, "address")) === Number(HOT_PLUG_BRIDGE.addr),
  );
  const slots = new Map<string, number>();
  const moved: string[] = [];
  for (const [name, element] of elements) {
    const own = childOf(element, "address");
    reader.whole(own);
    const isOnPci = own?.attributes.get("type") === "pci";
    const controller = controllers.find(
      (one) =>
        one.attributes.get("type") === childOf(element, "target")?.attributes.get("bus") &&
        number(one, "index") === number(own, "controller"),
    );
    const disk = spec.disks.find((one) => one.name === name);
    const isBehind = disk === undefined || isPluggable({ ...spec, hasHotPlug: true }, disk);
    const slot = slotOn(isBehind ? number(bridge, "index") : 0, isOnPci ? own : childOf(controller, "address"));
    const isUsable = Number.isInteger(slot) && slot >= DEVICE_SLOTS.first && slot <= DEVICE_SLOTS.last;
    if (isUsable && ![...slots.values()].includes(slot)) slots.set(name, slot);
    else if (isOnPci) moved.push(name);
  }
  if (moved.length > 0) {
    const isOnPci = (name: string): boolean => childOf(elements.get(name), "address") !== undefined;
    const adapters = spec.networks.map(({ name }) => name).filter(isOnPci);
    const effect = "a guest that names adapters by their slot gives them new names, and has no network";
    if (adapters.length > 0) reader.lose("devices", `<address> of ${adapters.join(", ")} changes: ${effect}.`);
    else reader.changes.push(`<address> of ${moved.join(", ")}`);
    return { ...spec, hasHotPlug: true };
  }
  let free: number = DEVICE_SLOTS.first;
  const placed = <Device extends { readonly name: string }>(device: Device): Device => {
    while ([...slots.values()].includes(free)) free++;
    return { ...device, slot: slots.get(device.name) ?? free++ };
  };
  const hasHotPlug = bridge !== undefined || slots.size === 0;
  return {
    ...spec,
    disks: spec.disks.map(placed),
    networks: spec.networks.map(placed),
    ...(hasHotPlug && { hasHotPlug }),
  };
}

function readDisk(reader: Reader, disk: XmlElement, uuid: string): Parameters<typeof withDisk>[1] {
  const [target, driver, source] = ["target", "driver", "source"].map((name) => reader.child(disk, name));
  const label = `the disk ${printable(reader.attribute(target, "dev"), LABEL_LENGTH_MAX)}`;
  const refuse = (why: string) => invalid("xml", `${label} ${why}. Change it or remove it first`);
  const device = reader.attribute(disk, "device") || "disk";
  const media = device === "cdrom" ? "cdrom" : "disk";
  const has = (name: string): boolean => [disk, source].some((parent) => reader.all(parent, name).length > 0);
  if (has("encryption")) throw refuse("is encrypted");
  const indirect = ["slices", "dataStore", "mirror"].find(has);
  if (indirect !== undefined) throw refuse(`has <${indirect}>, so its source alone is not its content`);
  const sectorBytes = reader.attribute(reader.child(disk, "blockio"), "logical_block_size") || "512";
  if (sectorBytes !== "512")
    throw refuse(`has sectors of ${printable(sectorBytes)} bytes, and with Muster's 512 the guest finds no partitions`);
  if (reader.all(disk, "backingStore").some(({ children }) => children.length > 0))
    throw refuse("has a backing file, which qemu-img convert can merge");
  reader.whole(reader.all(disk, "backingStore")[0]);
  const format = DISK_FORMATS.find((one) => one === (reader.attribute(driver, "type") || "raw"));
  if (format === undefined) throw refuse("has a format other than qcow2 and raw");
  reader.implied(driver, "name", /^qemu$/);
  reader.implied(driver, "cache", /^none$/);
  reader.implied(driver, "discard", /^unmap$/);
  const type = reader.attribute(disk, "type");
  const protocol = reader.attribute(source, "protocol");
  const bus = reader.attribute(target, "bus");
  // An iSCSI disk is passed through with its reservations, so it can be shared.
  const unwritable = ["readonly", "transient", ...(protocol === "iscsi" ? [] : ["shareable"])];
  if (media === "cdrom") reader.child(disk, "readonly");
  else if (unwritable.some(has)) throw refuse("is read-only, shareable or transient, and Muster would write to it");
  if (protocol === "iscsi") {
    if (format !== "raw" || media === "cdrom") throw refuse("is on iSCSI, which Muster attaches only as a raw disk");
    if (has("auth")) throw refuse("needs a login, which Muster cannot import");
    if (bus !== "scsi")
      reader.lose("boot", `<devices/disk> ${label} becomes SCSI instead of ${bus}: it gets another name in the guest.`);
    reader.child(disk, "shareable");
    return iscsiSourceOf(reader, source, uuid);
  }
  const isSata = bus === "sata" || bus === "ide" || (media === "cdrom" && bus !== "scsi");
  if (isSata && bus !== "sata") reader.changes.push(`${label} becomes SATA instead of ${bus || "ide"}`);
  const common = { format, media, bus: isSata ? "sata" : undefined } as const;
  if (media === "disk" && bus !== "virtio" && !isSata)
    reader.lose(
      "boot",
      `<devices/disk> ${label} becomes virtio instead of ${bus}: the guest needs its driver to boot.`,
    );
  if (isEmptyDrive(disk)) {
    reader.whole(source);
    return { ...common, source: "", format: "raw" };
  }
  if (protocol === "rbd") {
    if (has("snapshot")) throw refuse("is a snapshot");
    const auth = childOf(disk, "auth") ?? childOf(source, "auth");
    const user = reader.attribute(auth, "username");
    const replaced = [...reader.all(source, "host"), ...reader.all(auth, "secret")];
    for (const one of replaced) reader.whole(one);
    if (replaced.length > 0)
      reader.changes.push(`${label} gets its monitors and its key from the nodes' files of Ceph`);
    const conf = reader.attribute(reader.child(source, "config"), "file");
    const settings = { ...(user !== "" && { user }), ...(conf !== "" && { conf }) };
    return { source: RBD_PREFIX + reader.attribute(source, "name"), ...common, settings };
  }
  if (type !== "file" && type !== "block")
    throw refuse(`is of the type ${printable(protocol || type)}, not a file, a device, RBD or iSCSI`);
  return { source: reader.attribute(source, type === "file" ? "file" : "dev"), ...common };
}

function iscsiSourceOf(reader: Reader, source: XmlElement | undefined, uuid: string): Parameters<typeof withDisk>[1] {
  const host = reader.child(source, "host");
  const portal = portalOf(reader.attribute(host, "name"), Number(reader.attribute(host, "port") || "3260"));
  const path = reader.attribute(source, "name");
  const initiator = reader.attribute(reader.child(reader.child(source, "initiator"), "iqn"), "name");
  return {
    source: `${ISCSI_PREFIX}${portal}/${path}${path.includes("/") ? "" : "/0"}`,
    settings: ["", initiatorOf(uuid)].includes(initiator) ? {} : { initiator },
  };
}
