import { existsSync } from "node:fs";
import { readVariable } from "./process-table.ts";

/** Everything that belongs to a lab carries this in its environment, so that it is found when nothing else is known. */
export const LAB_VARIABLE = "MUSTER_LAB";
/** Exists in the hosts of a lab that have their own root file system. */
export const OWN_ROOT_MARK = "/var/lib/muster-lab";
/** A host of a lab imitates a virtual machine if this file names a hypervisor. */
export const LAB_HYPERVISOR_FILE = "/etc/muster/lab-hypervisor";

/** Under systemd only the first process has the variable. With a kernel of its own, only the others have it. */
export function isLabHost(): boolean {
  return process.env[LAB_VARIABLE] !== undefined || readVariable(1, LAB_VARIABLE) !== null;
}

/** Whether this is a host of a lab whose /usr is that of the real machine. */
export function isLabHostWithSharedRoot(): boolean {
  return readVariable(1, LAB_VARIABLE) !== null && !existsSync(OWN_ROOT_MARK);
}
