import type { DiskSpec } from "../../model/storage/disks.ts";
import type { Claimant } from "./contract.ts";
import { releaseVolume } from "./file-system.ts";

/** Releases a disk whose resource monitor has died. Its one argument is JSON; it exits with 0 when the disk is free. */

export interface ReleaseOrder {
  readonly disk: DiskSpec;
  readonly claimant: Claimant;
  readonly number: string | null;
}

const { disk, claimant, number } = JSON.parse(process.argv[2]!) as ReleaseOrder;
const left = await releaseVolume(disk, claimant, number, console.error);
if (left !== null) console.error(left);
process.exit(left === null ? 0 : 1);
