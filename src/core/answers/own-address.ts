import type { ResourceRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { GroupType } from "../../model/states.ts";
import type { ClusterState } from "../state/state.ts";

/** The address at which the cluster itself answers (Windows: Cluster IP Address); null = it has none. */
export function ownAddressOf(state: ClusterState): string | null {
  const addresses = coreResources(state).map(clientAddressOf);
  return addresses.find((address) => address !== null && address !== "") ?? null;
}

/** The resources of the core group, if there is one. */
export function coreResources(state: ClusterState): ResourceRecord[] {
  const { groups, resources } = state.tables;
  const core = groups
    .keys()
    .find((id) => numberPropertyOf(groupProperties, groups.get(id)!.properties, "GroupType") === GroupType.CoreCluster);
  return core === undefined ? [] : state.resourceIdsOf(core).map((id) => resources.get(id)!);
}
