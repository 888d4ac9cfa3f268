import type { BackupManifest } from "../../model/backup-manifest.ts";
import { isReplicated } from "../../model/storage/disks.ts";
import type { DiskDriverName } from "../../model/storage/disks.ts";

/** A whole restore keeps the former data beside the new ones, and the file system needs space too. */
const SPACE_FACTOR = 2.5;

/**
 * The sizes to which a standby grows a role's disks in its pool. Those of the other site's pool keep their sizes. Any
 * other disk is as large as its device happens to be, so its data count, in steps that double.
 */
export function diskSizesAhead({ role, parts }: Pick<BackupManifest, "role" | "parts">): Map<string, number> {
  const dataBytes = parts.reduce((sum, { usedBytes, sizeBytes }) => sum + (usedBytes ?? sizeBytes), 0);
  const neededBytes = 2 ** Math.ceil(Math.log2(SPACE_FACTOR * dataBytes));
  return new Map(
    Object.entries(role!.diskBytes).map(([resource, sizeBytes]) => {
      const driver = role!.document.resources?.[resource]?.properties?.["DiskDriver"] as DiskDriverName;
      return [resource, isReplicated({ driver }) ? sizeBytes : Math.min(sizeBytes, neededBytes)];
    }),
  );
}
