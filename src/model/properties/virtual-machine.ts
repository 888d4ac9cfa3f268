import { propertyTable } from "./definition.ts";

const OFF = { type: "number", default: 0, minimum: 0, maximum: 1 } as const;

/** Private properties of a Virtual Machine. Those with names from Windows have its values. */
export const virtualMachineProperties = propertyTable([
  { name: "Uuid", type: "string", default: "", required: true, description: "The identity that the guest sees." },
  {
    name: "Memory",
    type: "number",
    default: 1_024,
    minimum: 16,
    maximum: 16 * 1024 ** 2,
    unit: "MiB",
    description: "The guest's memory.",
  },
  { name: "Processors", type: "number", default: 1, minimum: 1, maximum: 255, description: "The guest's processors." },
  {
    name: "MachineType",
    type: "string",
    default: "",
    required: true,
    description: "QEMU's machine type with its version, such as pc-q35-7.2. Every node must have it.",
  },
  {
    name: "CpuModel",
    type: "string",
    default: "qemu64",
    description: "A named processor model of QEMU, with optional features: Nehalem,+aes. Every node must support it.",
  },
  { name: "Firmware", type: "string", default: "bios", oneOf: ["bios", "uefi"], description: "What boots the guest." },
  { name: "SecureBoot", ...OFF, description: "Whether UEFI boots only loaders that Microsoft's keys have signed." },
  { name: "Tpm", ...OFF, description: "Whether it has a TPM 2.0. Needs swtpm, and a StateDirectory." },
  {
    name: "LocalClock",
    ...OFF,
    description: "Whether its hardware clock has the node's local time, as Windows expects.",
  },
  { name: "HyperV", ...OFF, description: "Whether KVM offers the enlightenments of Hyper-V, which speed Windows up." },
  {
    name: "HotPlug",
    ...OFF,
    keptIfOmitted: true,
    description:
      "Whether virtio disks and adapters can be added and removed while it runs. `vm create` turns it on. A change " +
      "gives them other PCI addresses.",
  },
  {
    name: "Disks",
    type: "stringList",
    default: [],
    description:
      "Each as: NAME source=PATH|rbd:POOL/IMAGE|iscsi://… format=raw|qcow2 media=disk|cdrom slot=N bus=virtio|sata. " +
      "A cdrom without a source is an empty drive.",
  },
  {
    name: "BootOrder",
    type: "stringList",
    default: [],
    live: true,
    description: "The disks and drives that it boots from first. The other disks follow in their order, then drives.",
  },
  {
    name: "Networks",
    type: "stringList",
    default: [],
    description: "Each as: NAME bridge=BRIDGE mac=ADDRESS slot=N model=virtio|e1000e vlan=ID trunk=ID,FIRST-LAST.",
  },
  {
    name: "UnfilteredNetworks",
    type: "stringList",
    default: [],
    live: true,
    keptIfOmitted: true,
    description:
      "The adapters, such as net0, on which the guest may use any MAC address and the cluster's IP addresses. For " +
      "guests that bridge or route.",
  },
  {
    name: "StateDirectory",
    type: "string",
    default: "",
    description: "A directory on shared storage for saved memory, UEFI variables and the TPM. Empty = none.",
  },
  {
    name: "SleepStates",
    type: "number",
    default: 1,
    minimum: 0,
    maximum: 1,
    keptIfOmitted: true,
    description: "Whether the guest is offered suspend and hibernation (S3 and S4). `vm create` turns it off.",
  },
  {
    name: "CreatedFiles",
    type: "stringList",
    default: [],
    live: true,
    keptIfOmitted: true,
    description:
      "The disks and the directory that Muster created for it. `vm delete --delete-files` removes only these.",
  },
  { name: "Kernel", type: "string", default: "", description: "A Linux kernel to boot directly, instead of a disk." },
  { name: "Initrd", type: "string", default: "", description: "With Kernel: its initial file system." },
  { name: "KernelArguments", type: "string", default: "", description: "With Kernel: its command line." },
  {
    name: "DiskLocks",
    type: "stringList",
    default: [],
    live: true,
    description: "Set by Muster while it changes the disks of the stopped machine. It does not start meanwhile.",
  },
  {
    name: "DiskMove",
    type: "stringList",
    default: [],
    live: true,
    description: "Set by Muster while it moves a disk of the running machine. Disks names the current file throughout.",
  },
  {
    name: "OfflineAction",
    type: "number",
    default: 3,
    minimum: 0,
    maximum: 3,
    words: { "turn-off": 0, save: 1, "shut-down": 2, "force-shut-down": 3 },
    live: true,
    description:
      "How it is stopped: turn-off, save, shut-down within PendingTimeout, or force-shut-down within " +
      "StopTimeout. A guest that is late is turned off.",
  },
  {
    name: "StopTimeout",
    type: "number",
    default: 120_000,
    minimum: 0,
    maximum: 3_600_000,
    unit: "ms",
    description: "Time that the guest has to shut down.",
  },
  {
    name: "ShutdownAction",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    words: { offline: 0, fail: 1 },
    live: true,
    description: "When the guest powers itself off: offline = its role is set to offline, fail = it has failed.",
  },
  {
    name: "HeartbeatTimeout",
    type: "number",
    default: 60_000,
    minimum: 0,
    maximum: 3_600_000,
    unit: "ms",
    live: true,
    description: "The machine fails when its guest agent, once started, is silent for this long. 0 = never.",
  },
  {
    name: "MonitoredServices",
    type: "stringList",
    default: [],
    live: true,
    description: "The systemd units in the guest that must be active. Needs the guest agent.",
  },
  {
    name: "MigrationDowntime",
    type: "number",
    default: 300,
    minimum: 10,
    maximum: 60_000,
    unit: "ms",
    live: true,
    description: "The longest pause that a live migration aims at. A guest that writes too fast for it is not moved.",
  },
  {
    name: "MigrationBandwidth",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1_000_000,
    unit: "MiB/s",
    live: true,
    description: "Limits a live migration. 0 = as fast as the network allows.",
  },
]);
