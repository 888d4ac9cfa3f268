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

const NEW_IDENTITY = "the disk gets another path in /dev/disk/by-id, under which the guest may expect it";
export const UNKNOWN_LOSS: Consequence = ["settings", "Muster does not know whether the guest needs it"];

/** By the path of the element. */
const CONSEQUENCES: ReadonlyMap<string, Consequence> = new Map([
  ["devices/interface/filterref", ["isolation", "its rules no longer apply. Muster only filters forged addresses"]],
  ["devices/interface/virtualport", ["isolation", "the switch no longer applies the port's profile"]],
  ["devices/interface/port", ["isolation", "the guest can reach the other guests on its bridge"]],
  ["devices/interface/link", ["isolation", "the adapter is connected"]],
  ["devices/interface/script", ["isolation", "what the script sets up for the adapter is missing"]],
  ["devices/interface/mtu", ["settings", "the guest no longer learns this size of its packets"]],
  ["devices/disk/serial", ["boot", NEW_IDENTITY]],
  ["devices/disk/wwn", ["boot", NEW_IDENTITY]],
  ["devices/disk/vendor", ["boot", NEW_IDENTITY]],
  ["devices/disk/product", ["boot", NEW_IDENTITY]],
  ["sysinfo", ["settings", "the guest sees other SMBIOS data, which a license or cloud-init may depend on"]],
  ["devices/tpm", ["keys", TPM_LOSS]],
  ["launchSecurity", ["keys", "the guest's memory is no longer encrypted"]],
  ["os/loader", ["boot", "the guest boots with QEMU's own BIOS"]],
  ["commandline", ["devices", "the guest no longer has what these options of QEMU add"]],
  ["devices/hostdev", ["devices", "the guest no longer has this device of the host"]],
  ["devices/filesystem", ["devices", "the guest can no longer mount this directory of the host"]],
]);

/** Elements that no guest needs, with all that is in them. Any part that is neither read nor listed here is a loss. */
const HARMLESS = new RegExp(
  `^(${[
    // They describe the domain, or tune the host.
    "title|description|metadata|resource|seclabel|on_crash|on_lockfailure|pm|perf",
    "currentMemory|maxMemory|memoryBacking|(blkio|cpu|mem|numa)tune|iothreads|iothreadids|defaultiothread",
    "os/(bootmenu|bios)|clock/timer|cpu/(topology|cache|numa|maxphysaddr|model|vendor)",
    "features/(vmport|hap|privnet|pvspinlock|pmu|vmcoreinfo|ioapic|kvm|hyperv/[^/]+)",
    // A server does not miss these, or Muster has its own kind of them.
    "devices/(audio|console|controller|graphics|hub|memballoon|panic|redirfilter|rng|sound|video)",
    "devices/disk/(alias|iotune|driver/(iothreads|metadata_cache))",
    "devices/disk/source/(seclabel|reservations|reconnect|timeout|readahead)",
    "devices/interface/(alias|target|driver|rom|bandwidth|tune|coalesce|backend|boot)",
  ].join("|")})$`,
);

/** By the name of an attribute. */
type Patterns = Readonly<Record<string, RegExp>>;

const ANY = /(?:)/;
/** Stands for the text of an element. */
const TEXT = "#text";
/** A character device that leads only to a viewer or a log. */
const UNCONNECTED = { type: /^(pty|null|vc|file|spicevmc|spiceport|qemu-vdagent)$/ };

/** Elements that are harmless as a whole if they have these values. */
const HARMLESS_IF = new Map(
  Object.entries<Patterns>({
    on_poweroff: { [TEXT]: /^destroy$/ },
    on_reboot: { [TEXT]: /^restart$/ },
    "cpu/feature": { policy: /^(disable|forbid|optional)$/ },
    "devices/serial": UNCONNECTED,
    "devices/parallel": UNCONNECTED,
    "devices/channel": UNCONNECTED,
    "devices/smartcard": UNCONNECTED,
    "devices/redirdev": UNCONNECTED,
    "devices/interface/link": { state: /^up$/ },
    "devices/interface/port": { isolated: /^no$/ },
    "devices/interface/mtu": { size: /^1500$/ },
  }),
);

/** By the path of an element: the attributes that may be dropped, with the values for which that is true. */
const HARMLESS_ATTRIBUTES = new Map(
  Object.entries<Patterns>({
    vcpu: { placement: ANY, cpuset: ANY },
    memory: { dumpCore: ANY },
    cpu: { mode: ANY, match: ANY, check: ANY, migratable: ANY },
    "features/hyperv": { mode: ANY },
    "devices/disk": { snapshot: ANY, model: /^virtio/, sgio: ANY, rawio: ANY },
    "devices/disk/driver": Object.fromEntries(
      `cache io discard detect_zeroes error_policy rerror_policy copy_on_read ioeventfd event_idx iothread queues
      queue_size discard_no_unref`
        .split(/\s+/)
        .map((name) => [name, ANY]),
    ),
    "devices/disk/source": { index: ANY, startupPolicy: ANY },
    "devices/disk/target": { tray: ANY, removable: ANY, rotation_rate: ANY },
    "devices/disk/blockio": { physical_block_size: ANY, discard_granularity: ANY },
    "devices/interface": { trustGuestRxFilters: /^no$/ },
    "devices/interface/mac": { type: ANY, check: ANY },
    "devices/interface/source": { mode: /^bridge$/, portid: ANY },
  }),
);

export function isHarmlessAttribute(key: string, name: string, value: string): boolean {
  const harmless = HARMLESS_ATTRIBUTES.get(key) ?? {};
  return Object.hasOwn(harmless, name) && harmless[name]!.test(value);
}

/** Whether an element that was not read is only what its attributes and children are. */
export function isJudgedByParts(key: string): boolean {
  return key === "cpu";
}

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
  const { name, attributes, text } = element;
  const hasValue = ([attribute, value]: [string, RegExp]): boolean =>
    value.test(attribute === TEXT ? text.trim() : (attributes.get(attribute) ?? ""));
  const conditions = HARMLESS_IF.get(key);
  if (HARMLESS.test(key) || (conditions !== undefined && Object.entries(conditions).every(hasValue))) return null;
  const known = CONSEQUENCES.get(key);
  if (known !== undefined || key !== `devices/${name}`) return known ?? UNKNOWN_LOSS;
  if (name === "interface")
    return ["devices", "the guest loses this adapter. To keep it and its MAC address, change it to type='bridge'"];
  return name === "disk" && isEmptyDrive(element) ? null : ["devices", "the guest no longer has this device"];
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
