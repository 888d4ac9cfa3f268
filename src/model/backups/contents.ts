import type { FileSet } from "../checkpoints.ts";
import type { DatabaseServer } from "../properties/database.ts";
import type { DiskSpec, FileSystem } from "../storage/disks.ts";
import type { VmDisk, VmSpec } from "../vms/spec.ts";
import type { Increment } from "./chains.ts";
import type { BackupTarget } from "./records.ts";
import type { Measure, Replacement, RestoreStep } from "./replacements.ts";

/** The sources that a backup reads, the parts that it stores, and the orders that its procedures send to nodes. */

/** How the files of a disk or volume can be read as of one instant. */
export type SnapshotMethod =
  /** @param copy the device of this node's copy in a pool; null = it is an image of Ceph */
  | { readonly kind: "disk"; readonly disk: DiskSpec; readonly copy: string | null; readonly fileSystem: FileSystem }
  | { readonly kind: "cephfs" }
  /** @param why a clause */
  | { readonly kind: "none"; readonly why: string; readonly diskId: string };

export interface FilesSource {
  readonly kind: "files";
  /** The name of the disk or Volume Server. */
  readonly resource: string;
  /** Where the node has the files. */
  readonly directory: string;
  /** Where users know them. */
  readonly shownAt: string;
  /** Relative paths that have backups of their own, or must have none. A restore leaves them alone. */
  readonly excluded: readonly string[];
  readonly snapshot: SnapshotMethod;
}

export interface GuestSource {
  readonly kind: "guest";
  readonly resource: string;
  readonly spec: VmSpec;
  readonly isRunning: boolean;
}

export interface DatabaseSource {
  readonly kind: DatabaseServer;
  readonly resource: string;
  /** The data directory. */
  readonly directory: string;
  /** The directory of the server's programs; "" = they are in PATH. */
  readonly programs: string;
  /** The system user that the server runs as. */
  readonly user: string;
  /** The server is a member of a replicated role. */
  readonly isReplicated: boolean;
  /** Only for a backup of PostgreSQL. `host` is a directory. */
  readonly socket?: { readonly host: string; readonly port: number };
}

export type BackupSource = FilesSource | GuestSource | DatabaseSource;

/** One snapshot of restic. */
export interface BackupPart {
  /**
   * A directory tree, a guest's disk as a raw image, a plain file, or a tar archive: of a database, of its log, of the
   * directory of resource types, or of a container's image.
   */
  readonly kind: "files" | "disk" | "variables" | "database" | "log" | "types" | "image";
  /** For an image, that image. */
  readonly resource: string;
  /** The only entry at the top of the snapshot, apart from the increments. */
  readonly name: string;
  /** Without the increments. */
  readonly sizeBytes: number;
  /** Only for a disk: the qcow2 files that are applied to it, in order. */
  readonly increments?: readonly Increment[];
  /** The space that it took on its storage, if that may be less. */
  readonly usedBytes?: number;
  /** Only for files: as in {@link FilesSource}. */
  readonly shownAt?: string;
  readonly excluded?: readonly string[];
  /** Only for files: the number of regular ones. Release 0.5 did not store it. */
  readonly fileCount?: number;
  /** Only for files without stable inode numbers: when the last backup began that has read them all. */
  readonly readAllAtWallMs?: number;
  /** Only for files; absent = nothing was left out. */
  readonly omitted?: Omissions;
  /** Only for files: the first databases that changed during its read, as relative paths, also to other disks. */
  readonly torn?: readonly string[];
  /** Only for files: the links that restic has stored wrongly. Both texts have the escapes of `printf %b`. */
  readonly links?: readonly (readonly [path: string, target: string])[];
}

/** The paths that a partial backup lacks. They are relative, and `unread` has only the first of `unreadCount`. */
export interface Omissions {
  readonly mounts: readonly string[];
  readonly unread: readonly string[];
  readonly unreadCount: number;
}

/** A backup that a node reads. */
export interface BackupReference {
  readonly target: BackupTarget;
  readonly id: string;
  readonly parts: readonly BackupPart[];
  /** Ids of restic's snapshots, one for each part. */
  readonly snapshots: readonly string[];
  /** Damaged files of a directory tree are left out, and do not fail the restore. */
  readonly skipsDamage?: boolean;
  /**
   * An earlier backup in the same target, whose data the destination has unchanged. Only the difference is restored,
   * and nothing is kept for an undo.
   */
  readonly previous?: Pick<BackupReference, "parts" | "snapshots">;
}

/** The orders that the procedures of backups send to a node. Each fails with a clause that explains why. */
export interface BackupOrders {
  /** @returns the id of the repository; null = there is none, and `creates` is not set */
  open(order: { readonly target: BackupTarget; readonly creates: boolean }): string | null;
  /** @returns sentences about what was not restored; null = none */
  replace(order: {
    readonly step: RestoreStep;
    /** Only _stage_ reads it, and an undo has none. */
    readonly backup?: BackupReference | undefined;
    readonly replacements: readonly Replacement[];
    /** The id under which the present data are set aside. It is the same in all steps of one restore. */
    readonly token: string;
    /** The id under which the backup is staged. */
    readonly staged: string;
    /** The id of the former data that take the place of a backup. */
    readonly undoes?: string | undefined;
    /** A directory that _finish_ removes if it is empty then. */
    readonly emptied?: string | undefined;
  }): readonly string[] | null;
  /** Gives the node the resource types or the image in a part. What it has under the same name stays. */
  install(order: { readonly backup: BackupReference; readonly part: number }): null;
  /** Makes these the saved files of a resource that has none yet. */
  checkpoint(order: { readonly resource: string; readonly files: FileSet }): null;
  /** @returns the initiators that are logged in to these iSCSI targets */
  initiators(order: { readonly iqns: readonly string[] }): string[];
  /** @returns for each replacement, what is set aside under the token; null = nothing */
  measure(order: { readonly replacements: readonly Replacement[]; readonly token: string }): (Measure | null)[];
  /**
   * Restores a file or directory, and replaces nothing.
   *
   * @returns its path in `directory`, with sentences if damaged files were left out; null = there is none
   */
  extract(order: {
    readonly backup: BackupReference;
    readonly part: number;
    readonly directory: string;
    readonly path: string;
    /** The path in `directory` that it gets; default: its own. */
    readonly newPath?: string | undefined;
  }): string | { readonly path: string; readonly notes: readonly string[] } | null;
}

export type BackupOrderName = keyof BackupOrders;
export type BackupOrder<Name extends BackupOrderName> = Parameters<BackupOrders[Name]>[0];
export type BackupResult<Name extends BackupOrderName> = ReturnType<BackupOrders[Name]>;

/** The disks of a guest that its backup has: those that it writes to, and a seed of cloud-init in its directory. */
export function savedDisksOf({ disks, stateDirectory }: VmSpec): VmDisk[] {
  const isOwnFile = ({ source }: VmDisk): boolean => stateDirectory !== null && source.startsWith(`${stateDirectory}/`);
  return disks.filter((disk) => (disk.media === "disk" ? disk.kind !== "iscsi" : isOwnFile(disk)));
}

/** The name of the part with a disk of a guest. */
export function imageNameOf({ name }: VmDisk): string {
  return `${name}.raw`;
}
