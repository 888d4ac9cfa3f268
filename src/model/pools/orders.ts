import type { DiskSpec } from "../storage/disks.ts";
import type { ImageName } from "../storage/rbd.ts";
import type { DiskSnapshotView } from "./records.ts";

/** The orders that the procedures of pools send to a node, with the argument and result of each. */
export interface PoolOrders {
  /** Checks that the node can keep a pool, and that the device or volume group could join one. Changes nothing. */
  inspect(order: { readonly device: string }): InspectedDevice;
  /** Erases the device, and makes it a physical volume with this UUID. From then on only the UUID identifies it. */
  label(order: { readonly device: string; readonly uuid: string; readonly force: boolean }): null;
  /** @param order its `mountPoint` is "" if the disk is not mounted; `copy` is the device of the node's copy */
  snapshot(order: {
    readonly disk: DiskSpec;
    readonly copy: string | null;
    readonly mountPoint: string;
    readonly name: string;
  }): null;
  /** The node's current work for the pool member with this id. */
  activity(order: { readonly member: string }): MemberActivity | null;
  /** The image only names the pool and the settings. */
  cephUsage(order: ImageName): CephUsage;
  cephSnapshots(order: ImageName): readonly DiskSnapshotView[];
  /** Removes one snapshot, or else the image with all its snapshots. */
  cephRemove(order: ImageName & { readonly snapshot?: string }): null;
}

export type PoolOrderName = keyof PoolOrders;
export type PoolOrder<Name extends PoolOrderName> = Parameters<PoolOrders[Name]>[0];

export interface InspectedDevice {
  /** Its path without symbolic links, or the name of the volume group. */
  readonly path: string;
  /** Of a volume group: its free space. */
  readonly sizeBytes: number;
  /** Its WWID, or that of the disk that it is a partition of, with its number; null = it has none. */
  readonly id: string | null;
  /** The UUID of the volume group; absent = it is a device. */
  readonly volumeGroup?: string;
  /** Its UUID, if it is a physical volume. */
  readonly physicalVolume?: string;
  /** The content that would be erased, such as "ext4 0b5c…"; null = nothing. */
  readonly holds: string | null;
}

export interface MemberActivity {
  /** How many steps have succeeded at their first attempt. */
  readonly steps: number;
  /** The member has yet to try some steps. */
  readonly isWorking: boolean;
}

export interface CephUsage {
  readonly usedBytes: number;
  readonly freeBytes: number;
  /** The sizes of its images, by name. */
  readonly images: Readonly<Record<string, number>>;
}

/** LVM takes any 32 letters and digits as a UUID. These show that Muster has labeled the device. */
export const LABEL_PREFIX = "Muster-";
export const LVM_UUID = /^[\w!#]{6}(-[\w!#]{4}){5}-[\w!#]{6}$/;

/** @param digits 26 random letters or digits */
export function labelOf(digits: string): string {
  return LABEL_PREFIX + digits.replace(/(.{4})(?=.{6})/g, "$1-");
}
