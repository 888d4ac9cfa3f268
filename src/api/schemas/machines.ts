import * as Type from "typebox";
import { closed } from "../../http/schemas.ts";
import { IMAGE_BYTES } from "../../model/rbd.ts";

/** Requests about virtual machines. */

const WORD = { minLength: 1, maxLength: 1_024 };
const word = (description: string) => Type.Optional(Type.String({ ...WORD, description }));
const path = (description: string) => Type.Optional(Type.String({ ...WORD, pattern: "^/.*$", description }));
const words = (description: string) => Type.Optional(Type.Array(Type.String(WORD), { maxItems: 64, description }));
const content = (description: string) => Type.Optional(Type.String({ maxLength: 262_144, description }));
export const DiskSizeSchema = Type.Integer({ minimum: 1024 ** 2, maximum: IMAGE_BYTES.max, multipleOf: 512 });

const common = {
  cpuModel: word("A named processor model of QEMU. For a new machine, the default is the best that all nodes have."),
  force: Type.Optional(Type.Boolean({ description: "Continue even if some nodes could not run the machine." })),
};
const size = { memoryMib: Type.Optional(Type.Integer()), processors: Type.Optional(Type.Integer()) };

export const NewMachineSchema = Type.Object(
  {
    name: Type.String(WORD),
    ...size,
    ...common,
    machineType: word("q35 (the default), pc, or a versioned machine type of QEMU."),
    uefi: Type.Optional(Type.Boolean()),
    volume: word("The machine's directory is created on this shared volume."),
    clusterDisk: word("Or on this cluster disk, which joins the role."),
    path: path("Or in this directory, which all nodes have."),
    rbdPool: word("New disks are images in this Ceph pool."),
    cephUser: word("Default: muster."),
    cephConf: path("Default: /etc/ceph/ceph.conf."),
    sizeBytes: Type.Optional(DiskSizeSchema),
    image: path("A cloud image on the responding node. The new disk is a copy of it."),
    disks: words("Existing disks, each as SOURCE or SOURCE,format=FORMAT."),
    iso: word("An ISO file that all nodes have."),
    bridges: words("One network adapter is created for each."),
    userData: content("For cloud-init."),
    networkConfig: content("For cloud-init."),
    sshKeys: Type.Optional(Type.Array(Type.String({ maxLength: 16_384 }), { maxItems: 64 })),
    kernel: path("A Linux kernel to boot directly."),
    initrd: path("Its initial file system."),
    kernelArguments: word("Its command line."),
    preferredOwners: words("Nodes, best first."),
  },
  closed,
);

export const MachineChangeSchema = Type.Object(
  {
    ...size,
    ...common,
    addDiskBytes: Type.Optional(DiskSizeSchema),
    attachDisk: word("An existing disk, as SOURCE or SOURCE,format=FORMAT."),
    addSharedDisk: word("A virtual disk of the iSCSI target, as DISK or ROLE/DISK, or an iscsi:// URL."),
    removeDisk: word("The name of a disk. Its data is kept."),
    addNetwork: word("The bridge of a new adapter."),
    removeNetwork: word("The name of an adapter."),
    iso: Type.Optional(Type.String({ maxLength: WORD.maxLength, description: "Empty removes the drive." })),
  },
  closed,
);

export const MachineImportSchema = Type.Object(
  {
    xml: Type.String({ maxLength: 262_144, description: "libvirt's domain XML." }),
    name: word("Default: the domain's name."),
    path: path("A directory on shared storage, in which the machine's own directory is created."),
    ...common,
  },
  closed,
);
