import type { Generation, NodeId, ResourceId } from "../identifiers.ts";
import type { ResourceRecord } from "../objects.ts";
import type { PropertyBag } from "../properties/definition.ts";
import type { WithConditions } from "../status/conditions.ts";
import { muster } from "../text/quote.ts";
import type { DiskLedger } from "./disk-ledger.ts";

/** Cluster disks: block devices that follow a role (docs/how-to/disks.md; Windows: Physical Disk). */

export const PHYSICAL_DISK = "Physical Disk";
/** The role that holds the disks which no other role uses. */
export const AVAILABLE_STORAGE = "Available Storage";

export const FILE_SYSTEMS = ["ext4", "xfs"] as const;
export type FileSystem = (typeof FILE_SYSTEMS)[number];

interface DriverTraits {
  /**
   * Whether taking the disk proves that its former owner can no longer write. If not, the core gives it to another node
   * only when the former owner is known to have stopped (core/storage/claims.ts).
   */
  readonly fences: boolean;
  /** Whether the disk consists of copies on devices of the nodes, instead of one device that they share. */
  readonly isReplicated: boolean;
  /** Whether its id names a device that nodes can lose their paths to. */
  readonly isSharedDevice: boolean;
  /** Whether it is an image in Ceph, with a client, a timeout and snapshots of its own. */
  readonly isCephImage: boolean;
}

/** The engines that a disk can be on. The code for each is in `src/drivers/storage/disks/`. */
export const diskDrivers = {
  /** SCSI-3 persistent reservations: iSCSI, Fibre Channel, SAS. */
  scsi: { fences: true, isReplicated: false, isSharedDevice: true, isCephImage: false },
  /** Two copies on disks of two nodes, with the log as the arbiter. */
  drbd: { fences: true, isReplicated: true, isSharedDevice: false, isCephImage: false },
  /** A Ceph RBD image: former owners are put on Ceph's blocklist. */
  rbd: { fences: true, isReplicated: false, isSharedDevice: false, isCephImage: true },
  /** NVMe reservations. */
  nvme: { fences: true, isReplicated: false, isSharedDevice: true, isCephImage: false },
  /** A device that all nodes see and that nothing protects. */
  plain: { fences: false, isReplicated: false, isSharedDevice: true, isCephImage: false },
} as const satisfies Record<string, DriverTraits>;

export type DiskDriverName = keyof typeof diskDrivers;
export const DISK_DRIVER_NAMES = Object.keys(diskDrivers) as DiskDriverName[];

/** Which disk a resource means. */
export interface DiskSpec {
  readonly driver: DiskDriverName;
  /** The same on every node. */
  readonly id: string;
  /** Driver-specific settings. */
  readonly settings: Readonly<Record<string, string>>;
  /** The UUID of its file system, if its id is only a path. It is found by that. */
  readonly uuid?: string;
}

/** Whether it is a disk that consists of copies. Its driver need not have been validated yet. */
export function isReplicated(disk: Pick<DiskSpec, "driver"> | null): boolean {
  return disk !== null && diskDrivers[disk.driver]?.isReplicated === true;
}

/** Whether the disk is an image in Ceph. Its driver need not have been validated yet. */
export function isCephImage(disk: Pick<DiskSpec, "driver">): boolean {
  return diskDrivers[disk.driver]?.isCephImage === true;
}

/** @param values private properties of a Physical Disk */
export function diskSpecOf(values: PropertyBag): DiskSpec {
  const pairs = (values["DiskSettings"] ?? []) as readonly string[];
  return {
    driver: values["DiskDriver"] as DiskDriverName,
    id: String(values["DiskId"]),
    settings: Object.fromEntries(pairs.map((pair) => [pair.replace(/=.*/s, ""), pair.replace(/^[^=]*=?/, "")])),
    ...(String(values["DiskId"]).startsWith("/") && { uuid: String(values["FileSystemUuid"]).toLowerCase() }),
  };
}

/** @returns null for a resource of another type */
export function diskOf({
  type,
  privateProperties,
}: Pick<ResourceRecord, "type" | "privateProperties">): DiskSpec | null {
  return type === PHYSICAL_DISK ? diskSpecOf(privateProperties) : null;
}

/** Where a cluster disk is mounted; "" = nowhere, or the resource is no disk. */
export function mountPointOf({ type, privateProperties }: Pick<ResourceRecord, "type" | "privateProperties">): string {
  return type === PHYSICAL_DISK ? String(privateProperties["MountPoint"] ?? "") : "";
}

/** The copies of a replicated disk, each as `NODE:DEVICE-ID`; none for every other resource. */
export function copiesOf({
  type,
  privateProperties,
}: Pick<ResourceRecord, "type" | "privateProperties">): readonly string[] {
  return type === PHYSICAL_DISK ? ((privateProperties["DiskCopies"] ?? []) as readonly string[]) : [];
}

/** The id of the resource's disk; null = it is no disk, or one with a fence. */
export function unfencedDiskId(resource: Pick<ResourceRecord, "type" | "privateProperties">): string | null {
  const disk = diskOf(resource);
  return disk === null || diskDrivers[disk.driver].fences ? null : disk.id;
}

/** An administrator's consent for the next start of a disk. It is withdrawn when the disk has come online. */
export interface DiskConsent {
  /** Create the file system, unless it is there: only on an empty disk, or over whatever is on it. */
  readonly format?: "ifEmpty" | "force";
  /** Take the disk even from a holder that the driver does not know as an earlier owner. */
  readonly takeOver?: true;
  /** Check all of the file system, and correct every error. _force_ may also discard the log of XFS. */
  readonly repair?: "safe" | "force";
}

/** The advice for a damaged file system. */
export function repairCommand(diskName: string): string {
  return muster`disk repair ${diskName}`;
}

/** The cluster's record of a disk, by its id. */
export interface DiskRecord {
  /** How many claims there have been. */
  readonly claims: number;
  /** For a disk without a fence: the last claim, unless that is released. Its node may be writing. */
  readonly holder: DiskHolder | null;
  readonly consent: DiskConsent;
  /** For the claim of a program: the mount point of the file server that it writes to. */
  readonly path?: string;
  /** Absent = no driver has recorded anything. */
  readonly ledger?: DiskLedger;
}

export interface DiskHolder {
  readonly resource: ResourceId;
  readonly node: NodeId;
  readonly incarnation: number;
  readonly generation: Generation;
}

/** A block device as one node sees it. */
export interface SeenDisk {
  readonly id: string;
  readonly device: string;
  /** Its other names, in /dev/mapper and /dev/disk; absent = it has none. */
  readonly links?: readonly string[];
  readonly sizeBytes: number;
  /** The drivers that could use it, the safest first. */
  readonly drivers: readonly DiskDriverName[];
  /** The iSCSI names, or NVMe host ids and NQNs, under which the node reaches it; absent = it has none. */
  readonly initiators?: readonly string[];
  /** The members of a dm-multipath device; absent = it is none. */
  readonly paths?: readonly SeenPath[];
  readonly content: DiskContent;
  /** Why this node could not use it now, as a clause; null = it could. */
  readonly problem: string | null;
}

/** One way to a multipath device. */
export interface SeenPath {
  readonly device: string;
  /** Whether it can carry I/O now. */
  readonly isUsable: boolean;
  /** "active" or "failed" as multipath has it, or what is wrong with the device: "offline", "blocked", … */
  readonly state: string;
}

/** The content of a device. _unknown_ = it has data without a known signature, or could not be read. */
export type DiskContent =
  | { readonly kind: "empty" }
  | { readonly kind: "unknown" }
  | { readonly kind: "signature"; readonly type: string; readonly uuid: string };

/** The devices of one node; null = it does not answer. */
export interface DisksOfNode {
  readonly node: string;
  readonly disks: readonly SeenDisk[] | null;
}

/** A fault takes precedence over what the copy holds. _Unknown_: after a forced start or a restore. */
export const COPY_STATES = [
  "Complete",
  "Outdated",
  "PartlyCopied",
  "Unknown",
  "NodeDown",
  "DeviceFailed",
  "NotAttached",
  "Refused",
  "LinkDown",
  "Outside",
] as const;
export type CopyState = (typeof COPY_STATES)[number];

/** A copy of a replicated disk, as people see it. */
export interface CopyView {
  readonly node: string;
  readonly device: string;
  /** Whether it has every acknowledged write, whatever its state is. */
  readonly isComplete: boolean;
  readonly state: CopyState;
  /** The copy's content and its problems, as the end of a sentence "The copy …". */
  readonly text: string;
}

/** A cluster disk, as people see it. */
export interface DiskView extends WithConditions {
  readonly name: string;
  readonly id: string;
  readonly driver: string;
  /** Absent = it is in none. */
  readonly pool?: string;
  /** The size that its pool has given it; absent in a pool of Ceph. */
  readonly promisedBytes?: number;
  readonly role: string;
  readonly state: string;
  readonly ownerNode: string | null;
  readonly fileSystem: string;
  /** "" = it is not mounted anywhere. */
  readonly mountPoint: string;
  /** Of its file system; null = it is not mounted, or its owner does not answer. */
  readonly sizeBytes: number | null;
  /** For programs that do not run as root. */
  readonly freeBytes: number | null;
  /** The nodes that have checked within the last minute that they reach it. */
  readonly reachedBy: readonly string[];
  /** The copies of a replicated disk; otherwise empty. */
  readonly copies: readonly CopyView[];
  readonly reason: string;
}

/** "ext4 0b5c…", for messages. */
export function describeContent(content: DiskContent): string {
  if (content.kind === "signature") return `${content.type}${content.uuid === "" ? "" : ` ${content.uuid}`}`;
  return content.kind === "empty" ? "nothing" : "data of an unknown kind";
}
