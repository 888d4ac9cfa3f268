import { count, data, flag, name, names, optional, text } from "../model/commands/field.ts";
import type { Field } from "../model/commands/field.ts";
import type { MachineChange, MachineImport, NewMachine } from "../model/machine-requests.ts";

/** The requests of `muster vm` as scripts have them. The API checks their values. */

/** The compiler asks for every field that the API has. */
type FieldsFor<Body> = { readonly [Key in keyof Body]-?: Field<NonNullable<Body[Key]>> };

const line = (words: string) => optional(text(words, 1_024));
const lines = (words: string) => optional(data<readonly string[]>(words, { type: "array" }));
const file = (words: string) => text(words, 262_144);
const group = name("the machine");
const snapshot = name("the name of the snapshot");
const existing = "as SOURCE or SOURCE,format=FORMAT";
const common = {
  cpuModel: line("a named processor model of QEMU"),
  force: optional(flag("even if some nodes could not run it")),
};
const size = { memoryMib: optional(count("its memory in MiB")), processors: optional(count("how many it has")) };
const path = line("a directory on shared storage for its own directory");

export const vmRequests = {
  "vm create": {
    api: "POST /machines",
    words: "Create a virtual machine with its disks and its role. It stays off",
    fields: {
      name: name("its name"),
      ...size,
      ...common,
      machineType: line("q35, pc or a versioned name"),
      uefi: optional(flag("boot with UEFI")),
      volume: line("the shared volume for its files"),
      clusterDisk: line("the cluster disk for its files"),
      path,
      rbdPool: line("the Ceph pool for its disks"),
      cephUser: line("default: muster"),
      cephConf: line("default: /etc/ceph/ceph.conf"),
      sizeBytes: optional(count("of its new disk")),
      image: line("a cloud image on the responding node"),
      disks: lines(`existing disks, each ${existing}`),
      iso: line("an installation medium"),
      bridges: lines("one adapter is created for each"),
      userData: optional(file("for cloud-init")),
      networkConfig: optional(file("for cloud-init")),
      sshKeys: lines("public keys that cloud-init installs"),
      kernel: line("a Linux kernel to boot directly"),
      initrd: line("its initial file system"),
      kernelArguments: line("its command line"),
      preferredOwners: optional(names("nodes, best first", 64)),
    } satisfies FieldsFor<NewMachine>,
  },
  "vm set": {
    api: "PATCH /machines/:group",
    words: "Change its hardware, effective at the next start",
    fields: {
      group,
      ...size,
      ...common,
      addDiskBytes: optional(count("the size of a new, empty disk")),
      attachDisk: line(`an existing disk, ${existing}`),
      addSharedDisk: line("a virtual disk of the iSCSI target, or an iscsi:// URL"),
      removeDisk: line("the name of a disk, whose data is kept"),
      addNetwork: line("the bridge of a new adapter"),
      removeNetwork: line("the name of an adapter"),
      iso: line("a medium to insert; empty removes the drive"),
    } satisfies FieldsFor<MachineChange & { group: string }>,
  },
  "vm delete": {
    api: "DELETE /machines/:group",
    words: "Delete a machine that is off",
    fields: { group, deleteFiles: optional(flag("also the disks that Muster created for it")) },
    inQuery: ["deleteFiles"],
  },
  "vm resize": {
    api: "POST /machines/:group/resize",
    words: "Grow a disk, running or stopped",
    fields: { group, sizeBytes: count("the new size"), disk: line("its name, if there are several") },
  },
  "vm snapshot list": {
    api: "GET /machines/:group/snapshots",
    words: "Its snapshots, oldest first",
    fields: { group },
  },
  "vm snapshot create": {
    api: "PUT /machines/:group/snapshots/:snapshot",
    words: "Take a snapshot of its disks",
    fields: { group, snapshot },
  },
  "vm snapshot revert": {
    api: "POST /machines/:group/snapshots/:snapshot/revert",
    words: "Return the disks of the stopped machine to a snapshot",
    fields: { group, snapshot },
  },
  "vm snapshot delete": {
    api: "DELETE /machines/:group/snapshots/:snapshot",
    words: "Delete a snapshot",
    fields: { group, snapshot },
  },
  "vm import": {
    api: "POST /machine-imports",
    words: "Take a stopped domain over from libvirt. The warnings name what was not carried over",
    fields: {
      xml: file("its domain XML"),
      name: line("default: the domain's"),
      path,
      ...common,
    } satisfies FieldsFor<MachineImport>,
  },
  "vm export": {
    api: "GET /machines/:group/libvirt",
    words: "Its hardware as libvirt's domain XML",
    fields: { group },
  },
};
