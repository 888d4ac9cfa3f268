import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { volumeNameOf } from "../../model/volumes.ts";
import type { ClusterState } from "../state/state.ts";
import { mountOn, volumeAccessOf } from "../state/volumes.ts";

/** As the end of a sentence "node X …"; null = the node has reported no problem with a volume of the role. */
export function whyNoVolume(state: ClusterState, group: GroupRecord, node: NodeId): string | null {
  for (const name of volumeAccessOf(state, group).map(volumeNameOf)) {
    const problem = mountOn(state, name, node)?.problem ?? null;
    if (problem !== null) return `has no mount of volume '${name}': ${problem}`;
  }
  return null;
}
