import { bootOrderOf, isPluggable } from "../../model/vms/live-changes.ts";
import { iscsiDiskOf, rbdDiskOf, variablesNameOf } from "../../model/vms/spec.ts";
import type { VmDisk, VmSpec } from "../../model/vms/spec.ts";
import { trunkIdsOf } from "../../model/vms/vlans.ts";
import type { Vlans } from "../../model/vms/vlans.ts";
import { escapeXml } from "../../platform/xml/writer.ts";
import { ENLIGHTENMENTS, firmwareOf } from "./arguments.ts";
import { HOT_PLUG_BRIDGE } from "./devices.ts";

/** Writes libvirt's domain XML for the hardware of a VM, with the same device addresses. */

/** Followed by the name of a disk. libvirt keeps only aliases that begin with "ua-". */
export const ALIAS_PREFIX = "ua-muster-";
/** The enlightenments by libvirt's names. It has hv-time as a timer. */
export const HYPER_V_FEATURES = ENLIGHTENMENTS.match(/(?<=hv-)\w+/g)!.filter((name) => name !== "time");
/** The index of the bridge for hot plug, and so the number of its bus. */
const BRIDGE_BUS = 1;

type Lines = readonly string[];

function element(
  name: string,
  attributes: Readonly<Record<string, string | number>> = {},
  content: string | Lines = [],
): Lines {
  const open =
    name +
    Object.entries(attributes)
      .map(([key, value]) => ` ${key}="${escapeXml(String(value))}"`)
      .join("");
  if (typeof content === "string") return [`<${open}>${escapeXml(content)}</${name}>`];
  return content.length === 0 ? [`<${open}/>`] : [`<${open}>`, ...content.map((line) => `  ${line}`), `</${name}>`];
}

const pci = (slot: number, isBehindBridge = false): Lines =>
  element("address", {
    type: "pci",
    bus: isBehindBridge ? BRIDGE_BUS : 0,
    slot: `0x${slot.toString(16)}`,
    function: 0,
  });

/** The XML of a domain that libvirt can define. @param first the disks and drives that it boots from first */
export function writeDomain(name: string, spec: VmSpec, first: readonly string[] = []): string {
  const [model, ...features] = spec.cpuModel.split(",");
  const domain = element("domain", { type: "kvm" }, [
    ...element("name", {}, name),
    ...element("uuid", {}, spec.uuid),
    ...element("memory", { unit: "MiB" }, String(spec.memoryMib)),
    ...element("vcpu", {}, String(spec.processors)),
    ...element("os", {}, bootOf(spec)),
    ...element("features", {}, featuresOf(spec)),
    ...element("cpu", { mode: "custom", match: "exact" }, [
      ...element("model", {}, model!),
      ...features.flatMap((one) =>
        element("feature", { policy: one[0] === "+" ? "require" : "disable", name: one.slice(1) }),
      ),
    ]),
    ...element(
      "clock",
      { offset: spec.hasLocalClock ? "localtime" : "utc" },
      spec.hasHyperV ? element("timer", { name: "hypervclock", present: "yes" }) : [],
    ),
    ...(spec.isSleepless
      ? element(
          "pm",
          {},
          ["mem", "disk"].flatMap((to) => element(`suspend-to-${to}`, { enabled: "no" })),
        )
      : []),
    ...element("devices", {}, devicesOf(spec, bootOrderOf(spec, first))),
  ]);
  return `${domain.join("\n")}\n`;
}

function featuresOf({ hasSecureBoot, hasHyperV }: VmSpec): Lines {
  const enlightenments = HYPER_V_FEATURES.flatMap((name) =>
    element(name, { state: "on", ...(name === "spinlocks" && { retries: 0x1f_ff }) }),
  );
  return [
    ...element("acpi"),
    ...element("apic"),
    ...(hasHyperV ? element("hyperv", {}, enlightenments) : []),
    ...(hasSecureBoot ? element("smm", { state: "on" }) : []),
  ];
}

function bootOf(spec: VmSpec): Lines {
  const { machineType, firmware, stateDirectory, kernel } = spec;
  const loader = { readonly: "yes", type: "pflash", ...(spec.hasSecureBoot && { secure: "yes" }) };
  const texts = {
    kernel: kernel?.path,
    initrd: kernel?.initrd,
    cmdline: kernel?.arguments,
    nvram: firmware === "uefi" ? `${stateDirectory!}/${variablesNameOf(spec)}` : "",
  };
  return [
    ...element("type", { arch: "x86_64", machine: machineType }, "hvm"),
    ...(firmware === "uefi" ? element("loader", loader, firmwareOf(spec).code) : []),
    ...Object.entries(texts).flatMap(([name, text]) => (text ? element(name, {}, text) : [])),
  ];
}

function devicesOf(spec: VmSpec, bootOrder: readonly string[]): Lines {
  const bridge = { type: "pci", index: BRIDGE_BUS, model: "pci-bridge" };
  return [
    ...(spec.hasHotPlug ? element("controller", bridge, pci(Number(HOT_PLUG_BRIDGE.addr))) : []),
    ...spec.disks.flatMap((disk) => diskOf(spec, disk, bootOrder.indexOf(disk.name) + 1)),
    ...spec.networks.flatMap((network) =>
      element("interface", { type: "bridge" }, [
        ...element("mac", { address: network.mac }),
        ...element("source", { bridge: network.bridge }),
        ...vlanOf(network),
        ...element("model", { type: network.model ?? "virtio" }),
        ...pci(network.slot, spec.hasHotPlug),
      ]),
    ),
    ...(spec.hasTpm
      ? element("tpm", { model: "tpm-tis" }, element("backend", { type: "emulator", version: "2.0" }))
      : []),
    ...element("serial", { type: "pty" }),
    ...element("channel", { type: "unix" }, element("target", { type: "virtio", name: "org.qemu.guest_agent.0" })),
    ...element("input", { type: "tablet", bus: "usb" }),
    ...element("graphics", { type: "vnc" }, element("listen", { type: "socket" })),
    ...element("video", {}, element("model", { type: "vga" })),
    ...element("watchdog", { model: "i6300esb" }),
    ...element("memballoon", { model: "none" }),
    ...element("rng", { model: "virtio" }, element("backend", { model: "random" }, "/dev/urandom")),
    ...element("panic", { model: "isa" }),
  ];
}

function vlanOf({ vlan, trunk }: Vlans): Lines {
  if (trunk === undefined) return vlan === undefined ? [] : element("vlan", {}, element("tag", { id: vlan }));
  return element("vlan", { trunk: "yes" }, [
    ...(vlan === undefined ? [] : element("tag", { id: vlan, nativeMode: "untagged" })),
    ...[...new Set(trunkIdsOf({ trunk }))].flatMap((id) => (id === vlan ? [] : element("tag", { id }))),
  ]);
}

function busOf({ bus, kind, media }: VmDisk): string {
  return bus ?? (kind === "iscsi" || media === "cdrom" ? "scsi" : "virtio");
}

/** SATA and SCSI devices have a controller each, which takes their slot. */
function diskOf(spec: VmSpec, disk: VmDisk, order: number): Lines {
  const { name, kind, media, format, slot } = disk;
  const bus = busOf(disk);
  const address = pci(slot, isPluggable(spec, disk));
  const isVirtio = (one: VmDisk): boolean => busOf(one) === "virtio";
  const position = spec.disks.filter((one) => isVirtio(one) === isVirtio(disk)).indexOf(disk);
  const letter = String.fromCodePoint("a".codePointAt(0)! + position);
  // The first SATA controller is that of the chipset.
  const index = spec.disks.filter((one) => busOf(one) === bus).indexOf(disk) + Number(bus === "sata");
  const own = element(
    "disk",
    { type: kind === "file" || kind === "empty" ? "file" : "network", device: kind === "iscsi" ? "lun" : media },
    [
      ...element("driver", { name: "qemu", type: format }),
      ...sourceOf(spec, disk),
      ...element("target", { dev: `${isVirtio(disk) ? "vd" : "sd"}${letter}`, bus }),
      ...element("boot", { order }),
      ...element("alias", { name: ALIAS_PREFIX + name }),
      ...(bus === "scsi" || media === "cdrom" ? [] : element("serial", {}, name)),
      ...(isVirtio(disk) ? address : element("address", { type: "drive", controller: index })),
    ],
  );
  if (isVirtio(disk)) return own;
  return [
    ...own,
    ...element("controller", { type: bus, index, ...(bus === "scsi" && { model: "virtio-scsi" }) }, address),
  ];
}

function sourceOf(spec: VmSpec, disk: VmDisk): Lines {
  if (disk.kind === "empty") return [];
  if (disk.kind === "file") return element("source", { file: disk.source });
  if (disk.kind === "rbd") {
    const { path, user, configuration } = rbdDiskOf(disk);
    const secret = element("secret", { type: "ceph", usage: `client.${user} secret` });
    const config = element("config", { file: configuration ?? "/etc/ceph/ceph.conf" });
    return element("source", { protocol: "rbd", name: path }, [
      ...config,
      ...element("auth", { username: user }, secret),
    ]);
  }
  const { portal, target, lun, initiator } = iscsiDiskOf(spec, disk);
  const [, host, port = "3260"] = /^\[?(.*?)\]?(?::(\d+))?$/.exec(portal)!;
  return element("source", { protocol: "iscsi", name: `${target}/${lun}` }, [
    ...element("host", { name: host!, port }),
    ...element("initiator", {}, element("iqn", { name: initiator })),
  ]);
}
