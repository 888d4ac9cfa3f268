import { readdirSync } from "node:fs";
import { tmpdir } from "node:os";

/** Where the tasks of backups have their files on the node. */

/** Not in the state directory, which the users of databases cannot enter. */
export const SPOOL_PARENT = process.getuid!() === 0 ? "/var/lib/muster-backup" : tmpdir();

interface Owner {
  readonly clusterId: string;
  readonly nodeName: string;
}

export function spoolPrefix({ clusterId, nodeName }: Owner): string {
  return `muster-backup-${clusterId}-${nodeName}.`;
}

/** Whether a task of this node has a directory there. */
export function hasSpool(owner: Owner): boolean {
  try {
    return readdirSync(SPOOL_PARENT).some((name) => name.startsWith(spoolPrefix(owner)));
  } catch {
    return false;
  }
}
