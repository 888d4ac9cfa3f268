import { existsSync } from "node:fs";
import { readVariable } from "./process-table.ts";

/** Everything that belongs to a lab carries this in its environment, so that it is found when nothing else is known. */
export const LAB_VARIABLE = "MUSTER_LAB";
/** Exists in the hosts of a lab that have their own root file system. */
export const OWN_ROOT_MARK = "/var/lib/muster-lab";

/** Whether this is a host of a lab whose /usr is that of the real machine. */
export function isLabHostWithSharedRoot(): boolean {
  return readVariable(1, LAB_VARIABLE) !== null && !existsSync(OWN_ROOT_MARK);
}
