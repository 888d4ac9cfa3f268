import { iscsiDiskOf, rbdDiskOf, STATE_FILES } from "../model/vms.ts";
import type { VmDisk, VmSpec } from "../model/vms.ts";
import { escapeXml } from "../providers/xml/writer.ts";
import { UEFI_CODE } from "./arguments.ts";

/** Writes libvirt's domain XML for the hardware of a VM, with the same device addresses. */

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

const pci = (slot: number): Lines =>
  element("address", { type: "pci", bus: "0x00", slot: `0x${slot.toString(16).padStart(2, "0")}`, function: "0x0" });

/** The XML of a domain that libvirt can define. */
export function writeDomain(name: string, spec: VmSpec): string {
  const [model, ...features] = spec.cpuModel.split(",");
  const domain = element("domain", { type: "kvm" }, [
    ...element("name", {}, name),
    ...element("uuid", {}, spec.uuid),
    ...element("memory", { unit: "MiB" }, String(spec.memoryMib)),
    ...element("vcpu", {}, String(spec.processors)),
    ...element("os", {}, bootOf(spec)),
    ...element("features", {}, [...element("acpi"), ...element("apic")]),
    ...element("cpu", { mode: "custom", match: "exact" }, [
      ...element("model", {}, model!),
      ...features.flatMap((one) =>
        element("feature", { policy: one[0] === "+" ? "require" : "disable", name: one.slice(1) }),
      ),
    ]),
    ...element("devices", {}, devicesOf(spec)),
  ]);
  return `${domain.join("\n")}\n`;
}

function bootOf({ machineType, firmware, stateDirectory, kernel }: VmSpec): Lines {
  const texts = {
    kernel: kernel?.path,
    initrd: kernel?.initrd,
    cmdline: kernel?.arguments,
    nvram: firmware === "uefi" ? `${stateDirectory!}/${STATE_FILES.variables}` : "",
  };
  return [
    ...element("type", { arch: "x86_64", machine: machineType }, "hvm"),
    ...(firmware === "uefi" ? element("loader", { readonly: "yes", type: "pflash" }, UEFI_CODE) : []),
    ...Object.entries(texts).flatMap(([name, text]) => (text ? element(name, {}, text) : [])),
  ];
}

function devicesOf(spec: VmSpec): Lines {
  return [
    ...spec.disks.flatMap((disk) => diskOf(spec, disk)),
    ...spec.networks.flatMap(({ bridge, mac, slot }) =>
      element("interface", { type: "bridge" }, [
        ...element("mac", { address: mac }),
        ...element("source", { bridge }),
        ...element("model", { type: "virtio" }),
        ...pci(slot),
      ]),
    ),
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

/** CD drives and iSCSI disks have a SCSI controller each, which takes their slot. */
function diskOf(spec: VmSpec, disk: VmDisk): Lines {
  const { name, kind, media, format, slot } = disk;
  const isScsi = (one: VmDisk): boolean => one.kind === "iscsi" || one.media === "cdrom";
  const index = spec.disks.filter((one) => isScsi(one) === isScsi(disk)).indexOf(disk);
  const letter = String.fromCodePoint("a".codePointAt(0)! + index);
  const own = element(
    "disk",
    { type: kind === "file" || kind === "empty" ? "file" : "network", device: kind === "iscsi" ? "lun" : media },
    [
      ...element("driver", { name: "qemu", type: format }),
      ...sourceOf(spec, disk),
      ...element("target", isScsi(disk) ? { dev: `sd${letter}`, bus: "scsi" } : { dev: `vd${letter}`, bus: "virtio" }),
      ...element("boot", { order: spec.disks.indexOf(disk) + 1 }),
      ...(isScsi(disk)
        ? element("address", { type: "drive", controller: index })
        : [...element("serial", {}, name), ...pci(slot)]),
    ],
  );
  return isScsi(disk)
    ? [...own, ...element("controller", { type: "scsi", index, model: "virtio-scsi" }, pci(slot))]
    : own;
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
