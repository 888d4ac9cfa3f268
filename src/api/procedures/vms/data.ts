import { otherOwnerOf, requireOwnership } from "../../../core/index.ts";
import type { DataOrderName, VmFiles, VmOrder } from "../../../model/vms/requests.ts";
import { savedStatePath, STATE_FILES } from "../../../model/vms/spec.ts";
import type { VmDisk } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import { resultOf } from "./nodes.ts";

/** The orders that replace or remove data. `orderOn` does not take them, so each passes the check of ownership. */

type Files = VmFiles & { readonly disks: readonly VmDisk[] };

/** Of a directory, orders touch only the state of the VM. */
function placesOf({ disks, directory }: Files): string[] {
  const sources = disks.map(({ source }) => source);
  if (directory === null) return sources;
  return [...sources, savedStatePath(directory), ...Object.values(STATE_FILES).map((name) => `${directory}/${name}`)];
}

/** For a procedure that keeps what {@link changeData} would refuse. @returns a clause; null = no other role has it */
export function whyNotOwn({ state }: Work, role: string, files: Files): string | null {
  const owners = placesOf(files).map((place) => otherOwnerOf(state, state.groupIdNamed(role), place));
  return owners.find((owner) => owner !== null)?.problem ?? null;
}

/**
 * A dry run makes the check, and sends only an order that has a `dryRun` itself.
 *
 * @param role the name of the role whose data they should be; null = no role may use them
 * @throws MusterError MUSTER_DATA_IN_USE, or as `orderOn`
 */
export async function changeData<Name extends DataOrderName>(
  work: Work,
  role: string | null,
  node: string,
  name: Name,
  order: VmOrder<Name>,
): Promise<void> {
  await work.refresh();
  requireOwnership(work.state, role === null ? undefined : work.state.groupIdNamed(role), placesOf(order));
  if (!work.dryRun || "dryRun" in order)
    resultOf(node, await work.uncheckedOn<`vm.${DataOrderName}`>(node, `vm.${name}`, order));
}
