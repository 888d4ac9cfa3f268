import { as, choice, flag, name, names, optional } from "../commands/field.ts";
import { IMAGE_BYTES } from "../storage/rbd.ts";
import { IMPORT_LOSS_KINDS } from "../vms/requests.ts";
import { ADAPTER_MODELS, DISK_BUSES } from "../vms/spec.ts";
import { VLAN_ID_MAX } from "../vms/vlans.ts";
import { procedure, subject } from "./declaration.ts";
import { cephFields, poolField } from "./disks.ts";
import { content, integer, line, mebibytes, negated, path, repeated, shownAs, size, source, yesOrNo } from "./field.ts";

const group = name("the virtual machine");
const ofSnapshot = { group, snapshot: line("the name of the snapshot") };
const diskSize = (description: string) =>
  size(description, { minimum: 1024 ** 2, maximum: IMAGE_BYTES.max, multipleOf: 512 });
const existingDisk = shownAs("source", source("an existing file or rbd:POOL/IMAGE, with ,format=qcow2|raw"));
const iso = source("an installation medium: a name in the library, or a path that all nodes have");
const force = optional(flag("even if some nodes could not run it"));
const cpuModel = optional(
  as("cpu", shownAs("model", line("a named model of QEMU; a new machine has the best that all nodes support"))),
);
const capacity = {
  memoryMib: optional(as("memory", mebibytes("such as 512M or 4G; a new machine has 1G"))),
  processors: optional(integer("a new machine has 1")),
};

const features = {
  hasSecureBoot: optional(as("secure-boot", yesOrNo("boot only signed loaders, with UEFI"))),
  hasTpm: optional(as("tpm", yesOrNo("a TPM 2.0"))),
  hasLocalClock: optional(as("local-clock", yesOrNo("its hardware clock has local time instead of UTC"))),
  hasHyperV: optional(as("hyper-v", yesOrNo("with KVM, offer the enlightenments of Hyper-V"))),
};
const vlans = {
  vlan: optional(
    shownAs("id", integer("put the adapter into this VLAN; 0 = none", { minimum: 0, maximum: VLAN_ID_MAX })),
  ),
  trunk: optional(shownAs("ids", line("the VLANs that the guest may tag itself, such as 10,20-29, or none"))),
};

/** Virtual machines are started, stopped and migrated by the commands of their roles. */
export const vmProcedures = {
  "vm create": procedure({
    api: "POST /machines",
    subject: subject("role", "running", "name"),
    description: "Create a virtual machine with its disks and its role",
    waits: true,
    fields: {
      name: line("its name"),
      os: optional(choice("windows gives the hardware that Windows 11 and Server 2025 need", ["linux", "windows"])),
      ...capacity,
      pool: poolField,
      volume: optional(line("keep its files on this shared volume")),
      clusterDisk: optional(line("keep its files on this cluster disk; it then cannot move while it runs")),
      path: optional(path("keep its files below this directory, which all nodes have mounted")),
      sizeBytes: optional(as("size", diskSize("the size of its new disk, such as 20G"))),
      image: optional(
        source("copy this image to its new disk: a name in the library, or a file on the responding node"),
      ),
      iso: optional(iso),
      iso2: optional(source("a second medium, such as one with drivers")),
      bridges: optional(as("bridge", repeated(line("a network adapter on this bridge")))),
      ...vlans,
      uefi: optional(flag("boot with UEFI instead of BIOS")),
      ...features,
      diskBus: optional(choice("of its disks and CD drives", DISK_BUSES)),
      adapterModel: optional(choice("of its network adapters", ADAPTER_MODELS)),
      sshKeys: optional(as("ssh-key", repeated(content("public keys that cloud-init installs", 16_384)))),
      userData: optional(content("for cloud-init")),
      networkConfig: optional(content("for cloud-init; default: DHCP")),
      rbdPool: optional(as("rbd", shownAs("pool", line("create its disks as images in this Ceph pool")))),
      ...cephFields,
      disks: optional(as("disk", repeated(existingDisk))),
      cpuModel,
      machineType: optional(shownAs("type", line("q35 (default), pc, or a versioned name"))),
      kernel: optional(path("boot this Linux kernel directly")),
      initrd: optional(path("the initial file system of that kernel")),
      kernelArguments: optional(as("append", shownAs("text", line("the command line of that kernel")))),
      preferredOwners: optional(names("nodes, best first", 64)),
      start: optional(negated("leave it off; otherwise it is started", flag("start it"))),
      force,
    },
    help: `Examples:
  muster vm create web --image debian.qcow2 --size 20G --ssh-key key.pub --bridge br0
  muster vm create office --os windows --iso /ClusterStorage/vms/install.iso --size 80G --bridge br0 --vlan 22
  muster vm create db --rbd pool --volume vms --image debian.qcow2 --user-data db.yaml --memory 8G`,
  }),
  "vm import": procedure({
    api: "POST /machine-imports",
    subject: subject("role", "running", "name"),
    description: "Take a stopped domain over from libvirt, with its disks where they are",
    arguments: ["xml"],
    fields: {
      xml: shownAs("file|domain", content("libvirt's domain XML; the command line also takes the name of a domain")),
      name: optional(line("default: the domain's name")),
      path: optional(path("a directory on shared storage for its saved memory; default: the volume of its disks")),
      cpuModel: optional(as("cpu", shownAs("model", line("a named model of QEMU, instead of the domain's")))),
      networks: optional(
        as(
          "network",
          repeated(
            shownAs("name=bridge", line("connect the adapters on a network of libvirt to a bridge, as in default=br0")),
          ),
        ),
      ),
      acceptedLosses: optional(
        as(
          "accept-loss",
          repeated(choice("a kind of loss to accept, so that the domain is imported anyway", IMPORT_LOSS_KINDS)),
        ),
      ),
      force,
    },
  }),
  "vm set": procedure({
    api: "PATCH /machines/:group",
    subject: subject("role", "running", "group"),
    description: "Change the hardware of a virtual machine: devices and media at once, if it runs",
    fields: {
      group,
      ...capacity,
      cpuModel,
      addDiskBytes: optional(as("add-disk", diskSize("the size of a new, empty disk, such as 20G"))),
      attachDisk: optional(existingDisk),
      addSharedDisk: optional(
        line("a virtual disk of Muster's iSCSI target, as DISK or ROLE/DISK, or an iscsi:// URL"),
      ),
      removeDisk: optional(line("the name of a disk; its data is kept")),
      disk: optional(shownAs("name", line("the disk or CD drive to change; the drives are iso and iso2"))),
      diskBus: optional(choice("for the new or the named disk, or else for all disks and drives", DISK_BUSES)),
      addNetwork: optional(shownAs("bridge", line("the bridge of a new adapter"))),
      removeNetwork: optional(line("the name of an adapter, such as net1")),
      network: optional(shownAs("name", line("the adapter to change, if there are several"))),
      bridge: optional(line("connect the adapter to this bridge")),
      ...vlans,
      adapterModel: optional(choice("for the new or the named adapter, or else for all adapters", ADAPTER_MODELS)),
      // An empty text ejects the medium, too.
      iso: optional({ ...iso, schema: { ...iso.schema, minLength: 0 } }),
      eject: optional(flag("remove the medium; its drive stays")),
      bootOrder: optional(names("the disks and drives to boot from first, such as iso,disk0, or none", 22)),
      firmware: optional(choice("what boots the guest", ["bios", "uefi"])),
      ...features,
      machineType: optional(
        shownAs("type", line("newest = the newest version that all nodes have, or a versioned name")),
      ),
      force,
    },
    help: `Examples:
  muster vm set web --add-disk 50G --add-network br0 --vlan 30
  muster vm set web --iso /ClusterStorage/vms/rescue.iso --boot-order iso
  muster vm set office --disk iso2 --iso /ClusterStorage/vms/virtio-win.iso
  muster vm set office --disk-bus virtio --adapter-model virtio

Other settings are properties of its resource: muster resource-type show "Virtual Machine"`,
  }),
  "vm move-disk": procedure({
    api: "POST /machines/:group/disk-moves",
    subject: subject("role", "running", "group"),
    description: "Move a disk of a virtual machine to other storage, running or stopped",
    fields: {
      group,
      disk: optional(line("its name, if there are several")),
      pool: optional(line("into this pool")),
      volume: optional(line("onto this shared volume")),
      path: optional(path("below this directory, which all nodes have mounted")),
      rbdPool: optional(as("rbd", shownAs("pool", line("into this Ceph pool")))),
      ...cephFields,
      keepSource: optional(flag("do not delete the old file or image afterwards")),
    },
  }),
  "vm rename": procedure({
    api: "POST /machines/:group/rename",
    subject: subject("role", "running", "group"),
    description: "Rename a virtual machine, running or stopped. Its files stay where they are",
    arguments: ["group", "name"],
    fields: { group, name: name("the new name") },
  }),
  "vm wake": procedure({
    api: "POST /machines/:group/wake",
    subject: subject("role", "running", "group"),
    description: "Wake a guest that has suspended itself",
    needs: "Operate",
    fields: { group },
  }),
  "vm resize": procedure({
    api: "POST /machines/:group/resize",
    subject: subject("role", "running", "group"),
    description: "Grow a disk of a virtual machine, running or stopped",
    fields: {
      group,
      disk: optional(line("its name, if there are several")),
      sizeBytes: as("size", diskSize("the new size, such as 40G")),
    },
  }),
  "vm snapshot create": procedure({
    api: "PUT /machines/:group/snapshots/:snapshot",
    subject: subject("role", "running", "group"),
    description: "Take a snapshot of all disks of a virtual machine at one instant, running or stopped",
    fields: ofSnapshot,
  }),
  "vm snapshot revert": procedure({
    api: "POST /machines/:group/snapshots/:snapshot/revert",
    subject: subject("role", "running", "group"),
    description: "Return the disks of a stopped virtual machine to a snapshot. Later data and saved memory are lost",
    fields: ofSnapshot,
  }),
  "vm snapshot delete": procedure({
    api: "DELETE /machines/:group/snapshots/:snapshot",
    subject: subject("role", "running", "group"),
    description: "Delete a snapshot. The disks stay as they are",
    fields: ofSnapshot,
  }),
  "vm delete": procedure({
    api: "DELETE /machines/:group",
    subject: subject("role", "running", "group"),
    description: "Delete a virtual machine that is off. By default its disks are kept",
    fields: {
      group,
      deleteFiles: optional(flag("also delete the disks that Muster created for it, with their snapshots")),
    },
  }),
};
