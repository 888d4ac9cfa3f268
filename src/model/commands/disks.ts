import type { LedgerChange, OutsideCopy } from "../storage/disk-ledger.ts";
import { DISK_DRIVER_NAMES, FILE_SYSTEMS } from "../storage/disks.ts";
import type { DiskHolder } from "../storage/disks.ts";
import { command } from "./declaration.ts";
import { asStored, choice, data, flag, name, optional, text } from "./field.ts";

const ID_LENGTH_MAX = 255;
const COPY_LENGTH_MAX = 320;
const resource = name("the disk");

/** Cluster disks are resources, so most of what can be done with them is a command for resources. */
export const diskCommands = {
  /** `muster disk add` fills the fields in from what the nodes see. */
  "disk.add": command({
    names: [],
    api: "POST /disks",
    lock: "configuration",
    description:
      "Make a disk a cluster disk in Available Storage; it is formatted at its first start unless uuid is given",
    fields: {
      name: name("its name in the cluster"),
      id: text("what identifies it on every node", ID_LENGTH_MAX),
      driver: choice("how a former owner is kept from writing", DISK_DRIVER_NAMES),
      settings: optional(
        data<readonly string[]>("NAME=VALUE pairs for the driver", { type: "array", items: { type: "string" } }),
      ),
      fileSystem: optional(choice("default: ext4", FILE_SYSTEMS)),
      uuid: optional(text("of the file system that is on it already and is kept", 64)),
      force: optional(flag("format it even if it is not empty")),
      asStored,
    },
  }),
  /** `muster disk create --copy` looks the ids of the devices up. */
  "disk.create": command({
    names: [],
    api: "POST /replicated-disks",
    lock: "configuration",
    description: "Create a replicated disk in Available Storage; it is formatted at its first start, on the first copy",
    fields: {
      name: name("its name in the cluster"),
      copies: data<readonly string[]>("two copies as NODE:DEVICE-ID; the second device is at least as large", {
        type: "array",
        items: { type: "string", maxLength: COPY_LENGTH_MAX },
        maxItems: 2,
      }),
      network: optional(name("the networks for the replication, in order of preference: A,B; default: the links")),
      fileSystem: optional(choice("default: ext4", FILE_SYSTEMS)),
      force: optional(flag("use the devices even if they are not empty")),
    },
  }),
  /** `muster disk adopt` has checked that the copies are equal. */
  "disk.adopt": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Create a replicated disk whose copies still belong to a plain DRBD resource",
    fields: {
      name: name("its name in the cluster"),
      drbd: text("the name of the DRBD resource", 64),
      copies: data<readonly OutsideCopy[]>("both, and first the one that takes over", {
        type: "array",
        items: { type: "object" },
        maxItems: 2,
      }),
      network: optional(name("the networks for the replication, in order of preference; default: the links")),
      fileSystem: choice("that it holds", FILE_SYSTEMS),
      uuid: text("of its file system", 64),
    },
  }),
  "disk.claim": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record that a node has taken its copy out of the plain DRBD resource",
    fields: {
      resource,
      outside: text("the copy, as it was named so far", COPY_LENGTH_MAX),
      copy: text("the same as NODE:DEVICE-ID", COPY_LENGTH_MAX),
    },
  }),
  "disk.release": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Have the nodes give up the copies of an unused replicated disk, and let it start no more",
    fields: { resource },
  }),
  "disk.replace": command({
    names: [],
    api: "POST /disks/:resource/replace",
    lock: "configuration",
    description: "Replace one copy of a replicated disk, and fill the new one from the other",
    fields: {
      resource,
      node: name("the node of the copy that is given up"),
      copy: text("the new copy, as NODE:DEVICE-ID", COPY_LENGTH_MAX),
      force: optional(flag("use the device even if it is not empty")),
    },
  }),
  "disk.verify": command({
    names: [{ name: "disk verify", doneMessage: "The copies of disk '{resource}' are being compared." }],
    api: "POST /disks/:resource/verify",
    lock: "none",
    description: "Compare the two copies of a replicated disk, block by block, while it is in use",
    fields: { resource },
  }),
  "disk.choose": command({
    names: [{ name: "disk use-copy", doneMessage: "Disk '{resource}' continues with the copy on {node}." }],
    api: "POST /disks/:resource/use-copy",
    lock: "running",
    description: "Declare one copy of a replicated disk the valid one; writes that only the other has are lost",
    fields: {
      resource,
      node: name("the node of that copy"),
      force: optional(flag("even though it is outdated, or its synchronization was interrupted")),
    },
  }),
  "disk.ledger": command({
    names: [],
    api: null,
    lock: "none",
    description: "Change what the log keeps for the drivers of a disk",
    fields: {
      id: text("of the disk", ID_LENGTH_MAX),
      node: name("the node that asks"),
      lineage: data<number>("the forced start that its log descends from", { type: "integer" }),
      change: data<LedgerChange>("what it asks for", { type: "object" }),
    },
  }),
  "disk.consent": command({
    names: [
      {
        name: "disk format",
        description: "Create the file system of a cluster disk that lacks it, at its next start",
        sets: { format: true },
        without: ["takeOver", "withdraw", "repair"],
        doneMessage: "Disk '{resource}' is formatted at its next start, unless it has its file system.",
      },
      {
        name: "disk take-over",
        description: "Take a cluster disk from whatever holds it, at its next start",
        sets: { takeOver: true },
        without: ["format", "force", "withdraw", "repair"],
        doneMessage: "Disk '{resource}' is taken from its present holder at its next start.",
      },
      {
        name: "disk cancel",
        description: "Withdraw a 'disk format' or 'disk take-over' that has not been carried out yet",
        sets: { withdraw: true },
        without: ["format", "force", "takeOver", "repair"],
        doneMessage: "Disk '{resource}' is neither formatted nor taken over at its next start.",
      },
    ],
    api: "POST /disks/:resource/consent",
    lock: "configuration",
    description: "Allow the next start of a cluster disk to format it, take it over or repair it",
    fields: {
      resource,
      format: optional(flag("create its file system if the disk is empty")),
      force: optional(flag("format it even if it is not empty")),
      takeOver: optional(flag("take it from a holder that is not an earlier owner")),
      withdraw: optional(flag("withdraw what was allowed")),
      repair: optional(choice("repair its file system, as 'disk repair' does", ["safe", "force", "none"])),
    },
  }),
  /** The core asks for it: only a command can change what is durable. */
  "disk.record": command({
    names: [],
    api: null,
    lock: "none",
    description: "Note which node may be writing to a disk",
    fields: {
      id: text("of the disk", ID_LENGTH_MAX),
      claims: data<number>("as many as the sender has seen; otherwise nothing changes", { type: "integer" }),
      holder: optional(data<DiskHolder | null>("a new claim; null releases the last", { type: ["object", "null"] })),
      path: optional(text("the mount point that a program writes to", 4_096)),
      isOnline: optional(flag("it has come online, which withdraws the consent")),
    },
  }),
};
