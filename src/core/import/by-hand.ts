import { muster } from "../../model/text/quote.ts";

/** The steps that an imported file leaves to the administrator. */

export const TAKE_OVER =
  "To take a role over, run this, and then stop its service in the old cluster: muster role start ROLE --when-free";

/** The block device below a file system of the old cluster. */
export interface OldDisk {
  /** Of the cluster disk. */
  readonly name: string;
  readonly device: string;
  readonly isDrbd: boolean;
  /** Absent if the configuration does not show which one the device belongs to. */
  readonly drbdResource?: string | undefined;
}

/** How the cluster disk of a role comes to exist. */
export function diskStep({ name, device, isDrbd, drbdResource }: OldDisk): string {
  const first = `The cluster disk '${name}' must exist before its role is created.`;
  if (!isDrbd) return `${first} When the old cluster no longer uses it, run: ${muster`disk add ${name} ${device}`}`;
  return (
    `${first} Create it on two empty devices, and copy the files of the DRBD resource ${drbdResource ?? device} ` +
    `to it: ${muster`disk create ${name} --copy NODE1:DEVICE --copy NODE2:DEVICE`}`
  );
}
