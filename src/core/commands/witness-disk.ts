import { invalid } from "../../model/errors.ts";
import { deviceOfCopy } from "../../model/storage/disk-ledger.ts";
import { copiesOf, diskOf, isReplicated } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";

/** After every command: a disk is either the witness or part of a cluster disk. @throws MusterError */
export function refuseSharedWitnessDisk({ tables: { cluster, resources } }: ClusterState): void {
  const witness = cluster.get(ONLY)?.witness;
  if (witness?.kind !== "disk") return;
  const id = String(witness.properties["Device"]);
  const isNew = cluster.former.has(ONLY) && cluster.former.get(ONLY)?.witness?.id !== witness.id;
  for (const key of isNew ? resources.keys() : resources.former.keys()) {
    const resource = resources.get(key);
    const disk = resource === undefined ? null : diskOf(resource);
    if (resource === undefined || disk === null) continue;
    const devices = [disk.id, ...copiesOf(resource).map(deviceOfCopy)];
    if (!devices.some((device) => device.toLowerCase() === id.toLowerCase())) continue;
    const remove = muster`disk remove ${resource.name}`;
    throw isNew
      ? invalid("Device", `${id} is the cluster disk '${resource.name}'. A witness needs its own disk. See: ${remove}`)
      : invalid(
          isReplicated(disk) ? "DiskCopies" : "DiskId",
          `${id} is the disk of the witness. To free it: muster witness remove`,
        );
  }
}
