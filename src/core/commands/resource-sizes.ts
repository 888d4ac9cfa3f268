import { jsonBytes, RESOURCE_BYTES_MAX } from "../../model/cluster-backup.ts";
import { MusterError } from "../../model/errors.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * To be called when a command has changed the configuration. Small changes, such as added shares, must not make a
 * resource larger than the one command with which a restore creates it.
 *
 * @throws MusterError MUSTER_LIMIT
 */
export function refuseOversizedResources({ tables: { resources } }: ClusterState): void {
  for (const [id, before] of resources.former) {
    const after = resources.get(id);
    if (before === undefined || after === undefined || bytesOf(after) <= RESOURCE_BYTES_MAX) continue;
    if (bytesOf(after) > bytesOf(before))
      throw new MusterError("MUSTER_LIMIT", {
        what: `The size of the settings of resource '${after.name}'`,
        limit: roundedSize(RESOURCE_BYTES_MAX),
      });
  }
}

function bytesOf({ privateProperties }: ResourceRecord): number {
  return jsonBytes(privateProperties);
}
