import type { GroupId, NodeId } from "../../model/identifiers.ts";
import { hasRunning } from "./group-state.ts";
import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** Roles that must stop where they are, because the service of their node stops, or the whole cluster does. */

/** `muster cluster stop` is in force. It is not durable, so that the roles start when all nodes have restarted. */
export function isClusterStopped(state: ClusterState): boolean {
  return state.tables.clusterStop.has(ONLY);
}

/** The service of the node has begun to stop, which cannot be taken back. */
export function nodeStops(state: ClusterState, node: NodeId | null): boolean {
  return node !== null && state.tables.nodeRuntime.get(String(node))?.stops === true;
}

/** The role is a machine that keeps running on the node while its service restarts. */
export function outlastsRestart(state: ClusterState, group: GroupId, node: NodeId): boolean {
  const { groupRuntime, nodeRuntime, resiliency } = state.tables;
  if (nodeRuntime.get(String(node))?.keepsMachines !== true || isClusterStopped(state)) return false;
  const periods = resiliency.get(String(node))?.periods ?? {};
  return groupRuntime.get(group)?.movingTo === null && state.someResourceOf(group, (id) => id in periods);
}

/** The group still runs on its owner, and must stop before the service of that node does. */
export function mustStopOn(state: ClusterState, group: GroupId, owner: NodeId): boolean {
  return hasRunning(state, group) && !outlastsRestart(state, group, owner);
}

export function runningOn(state: ClusterState, node: NodeId): GroupId[] {
  return state.groupIdsOwnedBy(node).filter((group) => mustStopOn(state, group, node));
}

/** Nodes whose roles must stop. */
export function nodesShuttingDown(state: ClusterState): readonly NodeId[] {
  return isClusterStopped(state) ? state.nodeIds() : state.nodeIds().filter((node) => nodeStops(state, node));
}
