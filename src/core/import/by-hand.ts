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
}

/** How the cluster disk of a role comes to exist. */
export function diskStep({ name, device, isDrbd }: OldDisk): string {
  const first = `The cluster disk '${name}' must exist before its role is created.`;
  if (!isDrbd) return `${first} When the old cluster no longer uses it, run: ${muster`disk add ${name} ${device}`}`;
  return `${first} Run this with the DRBD resource of ${device}: ${muster`disk adopt ${name} --drbd RESOURCE`}`;
}
