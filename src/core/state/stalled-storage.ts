import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { ResourceStatus } from "../../model/states.ts";
import { isStorageOutage } from "../../model/storage/outage.ts";
import { allProviders } from "./dependency.ts";
import { whyStartFails } from "./readiness.ts";
import type { ClusterState } from "./state.ts";

/** Queries about storage that does not answer. */

/** Whether the resource is online, and reports that its storage does not answer. */
export function isStalled(state: ClusterState, id: ResourceId): boolean {
  const row = state.tables.resourceRuntime.get(id);
  return row?.state === "Online" && (row.status & ResourceStatus.StorageStalled) !== 0;
}

/** Of all nodes. */
export function stalledResources(state: ClusterState): ResourceId[] {
  return state.tables.resources.keys().filter((id) => isStalled(state, id));
}

/** Whether a resource of the role is stalled. */
export function hasStalled(state: ClusterState, { id }: GroupRecord): boolean {
  return state.someResourceOf(id, (resource) => isStalled(state, resource));
}

/** Whether the node's last readiness check has not reached the storage of the resource. */
export function lacksStorage(state: ClusterState, resource: ResourceRecord, node: NodeId): boolean {
  return isStorageOutage(whyStartFails(state, resource, node) ?? "");
}

/** Whether a failure of the resource on the node is explained by its storage, or by that of a provider. */
export function failsForStorage(state: ClusterState, resource: ResourceRecord, node: NodeId): boolean {
  return [resource, ...allProviders(state, resource)].some((one) => lacksStorage(state, one, node));
}
