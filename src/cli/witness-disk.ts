import type { ClusterClient } from "../client/cluster-client.ts";
import { invalid } from "../model/errors.ts";
import type { PropertyBag } from "../model/properties/definition.ts";
import { findShared, whyUnavailable } from "../model/storage/disk-choice.ts";
import type { DisksOfNode } from "../model/storage/disks.ts";
import { printNote } from "./output.ts";

/** The nodes read every device. */
const SCAN_LIMIT_MS = 130_000;

/**
 * A disk witness with the id of its disk instead of a device, after checking what only all nodes together can see.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export async function withDiskId<Witness extends { readonly properties: PropertyBag }>(
  client: ClusterClient,
  witness: Witness,
): Promise<Witness> {
  const wanted = String(witness.properties["Device"] ?? "");
  if (wanted === "") return witness;
  const nodes = await client.send<readonly DisksOfNode[]>("POST", "/v1/devices/scan", { timeoutMs: SCAN_LIMIT_MS });
  const disk = findShared(nodes, wanted);
  const problem = whyUnavailable(disk);
  if (problem !== null) throw invalid("Device", problem);
  const able = disk.sightings.filter(({ drivers }) => drivers.includes("scsi")).map(({ node }) => node);
  // If no node can use it, the service reports why.
  for (const { node } of able.length === 0 ? [] : nodes.filter((one) => !able.includes(one.node)))
    printNote(`Warning: ${node} does not see this disk or has no sg_persist, and cannot use the vote of the witness.`);
  return { ...witness, properties: { ...witness.properties, Device: disk.id } };
}
