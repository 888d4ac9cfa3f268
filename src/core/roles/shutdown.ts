import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { followedBy } from "../placement/following.ts";
import { instancesOf, isOfPrimary, primaryOf, roleOf } from "../state/instances.ts";
import { ORDERED } from "../state/placement-indices.ts";
import { isClusterStopped, mustStopOn, nodesShuttingDown } from "../state/shutdown.ts";
import type { ClusterState } from "../state/state.ts";
import { stopGroup } from "./advance.ts";
import { startsAfter } from "./start-order.ts";

/**
 * Stops the roles of nodes that shut down, in the reverse of their start order. Holds and locks do not count, because
 * the alternative is a program that is killed with its machine. Called in every step, so it reads
 * only the roles that have something to stop now, and those that can hold others back.
 */
export function stopForShutdown(context: StepContext): void {
  const { state } = context;
  const nodes = nodesShuttingDown(state).filter((node) => context.node(node).state === "Up");
  if (nodes.length === 0) return;
  const running = (ids: readonly GroupId[]): GroupRecord[] =>
    context.groupsByName(
      [...new Set(ids)].filter((id) => {
        const { owner } = context.group(id);
        return owner !== null && nodes.includes(owner) && mustStopOn(state, id, owner);
      }),
    );
  const ready = running(
    state.resourceIdsThat("stoppable").flatMap((id) => state.tables.resources.get(id)?.group ?? []),
  );
  if (ready.length === 0) return;
  const needed = new Set(running(mayNeedOthers(state, nodes)).flatMap((group) => neededBy(state, group)));
  const isFree = (id: GroupId): boolean => !needed.has(id) && running([id]).length > 0;
  const free = ready.filter(({ id }) => !needed.has(id));
  // Roles that wait for each other, as a global set can make them, must stop too.
  const isCycle = free.length === 0 && !nodes.some((node) => state.someGroupOn(node, isFree));
  for (const group of isCycle ? ready : free) {
    const { owner, movingTo } = context.group(group.id);
    const isCluster = isClusterStopped(state);
    const why = isCluster ? "The cluster is being stopped." : `The service of ${context.nodeName(owner!)} is stopping.`;
    if (!stopGroup(context, group, why)) continue;
    if (!isCluster && movingTo === null) context.setGroup(group.id, { reason: context.reason("node stops", why) });
    context.touched.add(group.id);
  }
}

/** At least the groups on these nodes for which {@link neededBy} finds any. */
function mayNeedOthers(state: ClusterState, nodes: readonly NodeId[]): GroupId[] {
  if (state.globalSetIds().length > 0) return nodes.flatMap((node) => state.groupIdsOwnedBy(node));
  const { groupSets, affinityRules } = state.tables;
  const roles = [groupSets, affinityRules].flatMap((table) => table.keys().flatMap((id) => table.get(id)!.groups));
  return [...state.placement.ordered.of(ORDERED), ...roles.flatMap((role) => instancesOf(state, role))];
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
