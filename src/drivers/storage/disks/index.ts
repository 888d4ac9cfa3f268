import type { DiskDriverName } from "../../../model/storage/disks.ts";
import type { DiskDriver } from "../contract.ts";
import { drbdDriver } from "./drbd/driver.ts";
import { nvmeDriver } from "./nvme/driver.ts";
import { plainDriver } from "./plain.ts";
import { rbdDriver } from "./rbd/driver.ts";
import { scsiDriver } from "./scsi/driver.ts";

/** The code for each driver that `model/storage/disks.ts` declares. */
export const drivers: Readonly<Record<DiskDriverName, DiskDriver>> = {
  scsi: scsiDriver,
  nvme: nvmeDriver,
  drbd: drbdDriver,
  rbd: rbdDriver,
  plain: plainDriver,
};
