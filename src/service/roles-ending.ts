import type { ClusterNode } from "../consensus/node/node.ts";
import type { MonitorHost } from "../monitor/contract.ts";

/** Names of the roles that run on this node, if they stop without a majority: on hold they do not. */
export function rolesEnding({
  node,
  monitor,
}: {
  readonly node: ClusterNode;
  readonly monitor: MonitorHost;
}): string[] {
  if (node.heldUntilMs !== null) return [];
  const { groups, resources } = node.stateMachine.state.tables;
  // A resource that has failed stays in the inventory, also after its role has left.
  const running = monitor.inventory().filter(({ state }) => state !== "failed");
  const ids = running.map(({ resource }) => resources.get(resource)?.group ?? "");
  return [...new Set(ids)].flatMap((id) => groups.get(id)?.name ?? []).sort();
}
