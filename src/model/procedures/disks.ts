import { as, choice, flag, name, names, optional } from "../commands/field.ts";
import { DISK_DRIVER_NAMES, FILE_SYSTEMS } from "../storage/disks.ts";
import type { FenceTest } from "../storage/fence-test.ts";
import { IMAGE_BYTES } from "../storage/rbd.ts";
import { answer, procedure, subject } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { line, path, repeated, shownAs, size } from "./field.ts";

export interface GrownDisk extends ProcedureOutcome {
  /** The size that the file system fills now. */
  readonly sizeBytes: number;
}

export interface FenceTestOutcome extends ProcedureOutcome, FenceTest {}

const resource = name("the disk");
const newName = name("its name in the cluster");
const fileSystem = optional(choice("default: ext4", FILE_SYSTEMS));
const copy = (description: string) => shownAs("node:device", line(description));

/** The size of a disk of a pool, or of a Ceph image, as --size. */
export const imageSize = (description: string) =>
  optional(as("size", size(description, { minimum: IMAGE_BYTES.min, maximum: IMAGE_BYTES.max })));

export const poolField = optional(name("the pool that the size is taken from; default: the only one"));
const ofSnapshot = { resource, snapshot: line("the name of the snapshot") };

/** How the nodes reach Ceph. */
export const cephFields = {
  cephUser: optional(line("Ceph's user, without 'client.'; default: muster")),
  cephConf: optional(path("on the nodes; default: /etc/ceph/ceph.conf")),
};

/** The paths /disks and /replicated-disks belong to the commands that these procedures send. */
export const diskProcedures = {
  "disk add": procedure({
    api: "POST /disk-additions",
    subject: subject("resource", "running", "name"),
    description: "Make a disk a cluster disk. An empty one is formatted; an ext4 or XFS file system is kept",
    arguments: ["name", "disk"],
    fields: {
      name: newName,
      disk: line("its id, its device on a node, or rbd:POOL/IMAGE"),
      fileSystem,
      force: optional(flag("format it even if it holds data, which is lost")),
      driver: optional(
        choice("how a former owner is kept from writing; default: the safest for the disk", DISK_DRIVER_NAMES),
      ),
      ...cephFields,
    },
  }),
  "disk create": procedure({
    api: "POST /disk-creations",
    subject: subject("resource", "running", "name"),
    description: "Create a disk in a pool, on two devices or in Ceph, format it, and make it a cluster disk",
    fields: {
      name: newName,
      sizeBytes: imageSize("its size in a pool, or that of the Ceph image, such as 10G"),
      pool: poolField,
      nodes: optional(names("the two nodes of the pool that get its copies; default: by fault domain and space", 2)),
      copies: optional(as("copy", repeated(copy("replicate it with DRBD on two devices, such as n1:/dev/sdb")))),
      network: optional(shownAs("names", line("for the replication, in this order: A,B; default: the links"))),
      rbd: optional(shownAs("pool[/image]", line("create a Ceph image, as POOL or POOL/IMAGE; default: POOL/NAME"))),
      fileSystem,
      force: optional(flag("use the devices even if they hold data, which is lost")),
      ...cephFields,
    },
  }),
  "disk adopt": procedure({
    api: "POST /disk-adoptions",
    subject: subject("resource", "running", "name"),
    description: "Make an existing DRBD resource a cluster disk, with its data in place. Its old service keeps running",
    fields: { name: newName, drbd: shownAs("resource", line("the name of an existing DRBD resource, such as r0")) },
  }),
  "disk detach": procedure({
    api: "POST /disks/:resource/detach",
    subject: subject("resource", "running", "resource"),
    description: "Take a replicated disk out of the cluster, and leave a plain DRBD resource with its data",
    fields: { resource },
  }),
  "disk grow": procedure({
    api: "POST /disks/:resource/grow",
    subject: subject("resource", "running", "resource"),
    description: "Enlarge a disk, or use the space that was added to it at the storage. Its role keeps running",
    inQuery: ["sizeBytes"],
    fields: { resource, sizeBytes: imageSize("for a disk of a pool or a Ceph image: its new size, such as 20G") },
    answers: answer<GrownDisk>(),
  }),
  "disk replace": procedure({
    api: "POST /disks/:resource/replacements",
    subject: subject("resource", "running", "resource"),
    description: "Replace or rebuild one copy of a replicated disk. Its role keeps running",
    fields: {
      resource,
      copy: copy("the new copy, as NODE:DEVICE, or in a pool as NODE; naming a present copy rebuilds it"),
      from: optional(shownAs("node", name("the node whose copy is given up; default: the node of the new copy"))),
      force: optional(flag("use the new device even if it holds data, which is lost")),
    },
  }),
  "disk repair": procedure({
    api: "POST /disks/:resource/repair",
    subject: subject("resource", "running", "resource"),
    description: "Check the whole file system of a disk, and correct its errors. What uses it is stopped meanwhile",
    fields: {
      resource,
      force: optional(flag("XFS only: discard a log that cannot be replayed, and with it the newest changes")),
    },
  }),
  "disk fence-test": procedure({
    api: "POST /disks/:resource/fence-test",
    subject: subject("resource", "running", "resource"),
    description: "Prove on an offline disk that the storage refuses the writes of a fenced node. It changes no data",
    fields: { resource },
    answers: answer<FenceTestOutcome>(),
  }),
  "disk remove": procedure({
    api: "DELETE /disks/:resource",
    subject: subject("resource", "running", "resource"),
    description: "Take an offline disk out of the cluster. Its data stays on it, unless you choose to erase it",
    fields: {
      resource,
      erase: optional(flag("for a disk of a pool: erase its data and snapshots, and free the space")),
    },
  }),
  "disk snapshot create": procedure({
    api: "PUT /disks/:resource/snapshots/:snapshot",
    subject: subject("resource", "running", "resource"),
    description: "Take a read-only snapshot of a disk of a pool. Its file system is frozen for a moment",
    fields: ofSnapshot,
  }),
  "disk snapshot delete": procedure({
    api: "DELETE /disks/:resource/snapshots/:snapshot",
    subject: subject("resource", "running", "resource"),
    description: "Delete a snapshot of a disk",
    fields: ofSnapshot,
  }),
};
