import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { followedBy } from "../placement/following.ts";
import { instancesOf, isOfPrimary, primaryOf, roleOf } from "../state/instances.ts";
import { isClusterStopped, nodesShuttingDown, runningOn } from "../state/shutdown.ts";
import type { ClusterState } from "../state/state.ts";
import { stopGroup } from "./advance.ts";
import { startsAfter } from "./start-order.ts";

/**
 * Stops the roles of nodes that shut down, in the reverse of their start order. Holds and locks do not count, because
 * the alternative is a program that is killed with its machine. Called in every step.
 */
export function stopForShutdown(context: StepContext): void {
  const { state } = context;
  const nodes = nodesShuttingDown(state).filter((node) => context.node(node).state === "Up");
  if (nodes.length === 0) return;
  const running = context.groupsByName(nodes.flatMap((node) => runningOn(state, node)));
  const needed = new Set(running.flatMap((group) => neededBy(state, group)));
  const free = running.filter(({ id }) => !needed.has(id));
  // Roles that wait for each other, as a global set can make them, must stop too.
  for (const group of free.length > 0 ? free : running) {
    const { owner, movingTo } = context.group(group.id);
    const isCluster = isClusterStopped(state);
    const why = isCluster ? "The cluster is being stopped." : `The service of ${context.nodeName(owner!)} is stopping.`;
    if (!stopGroup(context, group, why)) continue;
    if (!isCluster && movingTo === null) context.setGroup(group.id, { reason: context.reason("node stops", why) });
    context.touched.add(group.id);
  }
}

/** The groups that must keep running until this one has stopped. */
function neededBy(state: ClusterState, group: GroupRecord): GroupId[] {
  const roles = [
    ...startsAfter(state, group).flatMap((id) => state.tables.groupSets.get(id)?.groups ?? [id]),
    ...followedBy(state, group).flatMap(({ role, rule }) => (rule.soft ? [] : [role.id])),
  ];
  const own = isOfPrimary(group) ? instancesOf(state, roleOf(group)) : [];
  return [...own, ...roles.flatMap((role) => [...instancesOf(state, role), primaryOf(state, role)?.id ?? role])];
}
