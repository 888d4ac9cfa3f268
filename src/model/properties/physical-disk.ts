import { DISK_DRIVER_NAMES, FILE_SYSTEMS } from "../storage/disks.ts";
import { propertyTable } from "./definition.ts";

/** Private properties of a Physical Disk (Windows: Physical Disk private properties). */
export const physicalDiskProperties = propertyTable([
  {
    name: "DiskId",
    type: "string",
    default: "",
    required: true,
    description: "Identifies the disk on every node, as 'muster disk list --available' shows it.",
  },
  {
    name: "DiskDriver",
    type: "string",
    default: "",
    required: true,
    oneOf: DISK_DRIVER_NAMES,
    description: "How a former owner is kept from writing.",
  },
  { name: "DiskSettings", type: "stringList", default: [], description: "NAME=VALUE pairs for the driver." },
  {
    name: "DiskCopies",
    type: "stringList",
    default: [],
    live: true,
    description: "The two copies of a replicated disk, each as NODE:DEVICE-ID. Change them with 'muster disk replace'.",
  },
  { name: "FileSystem", type: "string", default: "ext4", oneOf: FILE_SYSTEMS, description: "Its file system." },
  {
    name: "FileSystemUuid",
    type: "string",
    default: "",
    required: true,
    description: "A disk with another file system than this one is not mounted.",
  },
  {
    name: "MountPoint",
    type: "string",
    default: "",
    description: "Where it is mounted; created if it is missing. Empty = the disk is taken, but not mounted.",
  },
  {
    name: "MountOptions",
    type: "string",
    default: "",
    description: "As for mount -o. They follow nosuid,nodev, so 'suid,dev' turns those off.",
  },
  {
    name: "DiskRunChkDsk",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 2,
    words: { ifNeeded: 0, always: 1, never: 2 },
    description: "When an ext4 file system is checked before it is mounted. XFS checks its log when it is mounted.",
  },
  {
    name: "DiskArbInterval",
    type: "number",
    default: 3,
    minimum: 1,
    maximum: 60,
    unit: "s",
    description: "How often the owner checks that the disk is still its own.",
  },
]);
