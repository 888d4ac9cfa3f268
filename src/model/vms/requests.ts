import type { ReasonView } from "../reasons.ts";
import type { ResourceState } from "../states.ts";
import type { WithConditions } from "../status/conditions.ts";
import type { PendingChange } from "../status/restart-pending.ts";
import type { Checksum, ImageUpload, ImageView } from "./images.ts";
import type { VmDisk, VmSpec } from "./spec.ts";

/** Virtual machines as the API shows them, and its requests to the nodes about them. */

export interface VmView extends WithConditions {
  /** The name of its role. */
  readonly name: string;
  readonly resource: string;
  readonly state: ResourceState;
  readonly ownerNode: string | null;
  readonly movingTo: string | null;
  readonly reason: ReasonView;
  /** Configured values that are not in force until a restart. */
  readonly restartPending: readonly PendingChange[];
  /** As configured; null = its properties are invalid. */
  readonly hardware: VmSpec | null;
  /** The hardware that it has until a restart; absent = no change is pending. */
  readonly runningHardware?: VmSpec;
  /** Its disks and drives in the order in which it boots from them. */
  readonly bootOrder: readonly string[];
  /** The IP addresses of its adapters, as its agent reports them; empty = not known. */
  readonly addresses: readonly string[];
  /** Why its properties are invalid. */
  readonly problem: string | null;
}

/** A machine whose guest can pose as any other machine on some of its adapters. */
export interface UnfilteredVm {
  readonly role: string;
  readonly resource: string;
  readonly adapters: readonly string[];
}

export interface VmSnapshot {
  readonly name: string;
  /** Wall time of its creation. */
  readonly atMs: number;
  /** The disks that have it. */
  readonly disks: readonly string[];
  /** Only for one that a backup keeps: the space that it takes. */
  readonly sizeBytes?: number;
}

export const CONSOLE_KINDS = ["serial", "vnc"] as const;
export type ConsoleKind = (typeof CONSOLE_KINDS)[number];

/**
 * The directory of the disks that have moved away from their machine's own. Only root can enter it, because otherwise
 * QEMU's user must not own them, and a trim on NFS frees nothing. It exists for as long as it has a disk.
 */
export const MOVED_DISKS = "moved-disks";

export const SNAPSHOT_ACTIONS = ["create", "revert", "delete"] as const;
export type SnapshotAction = (typeof SNAPSHOT_ACTIONS)[number];

/** The content of another disk. */
export interface DiskCopy {
  readonly kind: "disk";
  readonly from: VmDisk;
  /** The snapshot; null = the disk itself is read, so its machine must be stopped. */
  readonly snapshot: string | null;
  readonly sizeBytes: number;
}

/** A disk that does not exist yet. */
export interface NewImage {
  readonly disk: VmDisk;
  readonly content:
    | { readonly kind: "empty"; readonly sizeBytes: number }
    | { readonly kind: "copy"; readonly path: string; readonly sizeBytes: number | null }
    | DiskCopy
    | { readonly kind: "seed"; readonly files: Readonly<Record<string, string>> };
}

/** The capabilities of a node's QEMU. */
export interface VmSupport {
  readonly hasKvm: boolean;
  readonly machineTypes: readonly string[];
  /** The machine types that a later QEMU will remove. */
  readonly deprecatedMachineTypes: readonly string[];
  /** Models whose features are all available. */
  readonly cpuModels: readonly string[];
}

/** The disks of one machine. */
export interface VmDisks {
  readonly uuid: string;
  /** True = QEMU has them open on the node that is asked, and no other program may write to them. */
  readonly isRunning: boolean;
  readonly disks: readonly VmDisk[];
}

export interface VmFiles {
  /** The directory; null = none. */
  readonly directory: string | null;
}

export interface DiskContents {
  /** The machine's memory is saved in its directory. */
  readonly isSaved: boolean;
  /** The names of the disks that do not exist. */
  readonly missing: readonly string[];
  readonly snapshots: readonly VmSnapshot[];
}

/** The UEFI variables of a libvirt domain, or the state of its TPM. */
export interface ImportedFile {
  readonly path: string;
  /** In the StateDirectory. */
  readonly name: string;
}

/** The RPCs about machines, and their results. Each fails with a clause that explains why. */
export interface VmOrders {
  support(order: object): VmSupport;
  /** Fails unless the existing disks have their format and refer to no other file. */
  checkDisks(order: { readonly disks: readonly VmDisk[] }): null;
  /** Creates all or nothing. */
  create(order: VmFiles & { readonly images: readonly NewImage[]; readonly dryRun: boolean }): null;
  /** The directory is removed with the machine's state, unless it holds other files. */
  remove(order: VmFiles & { readonly disks: readonly VmDisk[] }): null;
  /**
   * Fails if another program uses a disk, or if a snapshot that is to be deleted is protected. Changes nothing.
   *
   * @param order its `snapshot` is the one to be deleted; absent = all, "" = none
   * @returns what they hold
   */
  examineDisks(order: VmDisks & VmFiles & { readonly snapshot?: string }): DiskContents;
  /** The size in bytes up to which the disk could be filled, whether it exists or not; null = it is not known. */
  capacity(order: { readonly disk: VmDisk }): number | null;
  /** The bytes that guests see in those of the disks that exist, and in the image to be copied, together. */
  sizes(order: { readonly disks: readonly VmDisk[]; readonly image?: string }): number;
  /** Creates or removes an empty file with this name in each directory. @returns the directories that have it then */
  token(order: {
    readonly action: "write" | "read" | "remove";
    readonly name: string;
    readonly directories: readonly string[];
  }): readonly string[];
  /** Why the mounts of these paths keep a guest from migrating live, as a clause; null = they do not. */
  mounts(order: { readonly paths: readonly string[] }): string | null;
  wake(order: { readonly uuid: string }): null;
  snapshots(order: VmDisks): readonly VmSnapshot[];
  /** @returns the space that it takes; null = no disk has it */
  sizeOfSnapshot(order: Pick<VmDisks, "disks"> & { readonly name: string }): number | null;
  snapshot(order: VmDisks & VmFiles & { readonly action: SnapshotAction; readonly name: string }): null;
  resize(order: VmDisks & VmFiles & { readonly sizeBytes: number; readonly dryRun: boolean }): null;
  /** @returns why the guest's file systems were not frozen for the snapshot, as a clause; null = they were */
  frozenSnapshot(order: VmDisks & VmFiles & { readonly name: string }): string | null;
  /** Copies those of the files that exist to another StateDirectory. */
  copyState(order: { readonly from: string; readonly to: string; readonly names: readonly string[] }): null;
  /** The files of an image for cloud-init. */
  readSeed(order: { readonly disk: VmDisk }): Readonly<Record<string, string>>;
  listImages(order: { readonly volumes: readonly string[] }): readonly ImageView[];
  /** The size; null = the server does not report it. */
  sizeOfDownload(order: { readonly url: string }): number | null;
  /** Writes the file `partial`, and gives it its name when it is complete, checked and durable. @returns its size */
  storeImage(order: {
    readonly source: string | ImageUpload;
    readonly checksum: Checksum | null;
    readonly directory: string;
    readonly partial: string;
    readonly name: string;
    readonly bytesMax: number;
  }): number;
  /** Fails if libvirt runs the domain. @returns the steps that keep libvirt from starting it */
  leaveLibvirt(order: { readonly domain: string; readonly dryRun: boolean }): readonly string[];
  /** Why a VM cannot use this file, as a clause; null = it can. */
  checkImportedFile(order: ImportedFile): string | null;
  copyImportedFile(order: ImportedFile & { readonly directory: string }): null;
}

export type VmOrderName = keyof VmOrders;
/** These replace or remove data, and are sent only after the check of ownership. */
export type DataOrderName = "remove" | "snapshot" | "resize";
/** The problem of an order that was cancelled, and has left nothing. */
export const CANCELLED = "it was cancelled";
export type VmOrder<Name extends VmOrderName> = Parameters<VmOrders[Name]>[0];

/** The kinds of loss that an import can cause for a guest. Each kind must be accepted by its name. */
export const IMPORT_LOSS_KINDS = ["isolation", "boot", "keys", "devices", "settings"] as const;
export type ImportLossKind = (typeof IMPORT_LOSS_KINDS)[number];
