import type { PlannedState } from "../../model/explanations.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { hasInstances, instancesOf, roleOf } from "../state/instances.ts";
import { compareText, sortedText } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { groupRow, groupStateOf, nodeName } from "./describe.ts";
import { describeRole } from "./roles.ts";

/**
 * Groups whose state or owner differs between a state and its fork, by name.
 *
 * @param stopped the cluster has stopped in the fork: nothing runs
 */
export function differencesOf(before: ClusterState, after: ClusterState, stopped: boolean): PlannedState[] {
  const ids =
    (stopped ? null : changedGroups(before, after)) ??
    new Set([...before.tables.groups.keys(), ...after.tables.groups.keys()]);
  const found: PlannedState[] = [];
  for (const id of rolesOf(before, after, ids)) {
    const old = before.tables.groups.get(id);
    const now = after.tables.groups.get(id);
    const owner = now === undefined || stopped ? null : nodesOf(after, now);
    const states = {
      before: stateOf(before, old),
      after: stopped && now !== undefined ? ("Offline" as const) : stateOf(after, now),
    };
    if (states.before === states.after && owner === (old === undefined ? null : nodesOf(before, old))) continue;
    found.push({ group: now?.name ?? old?.name ?? id, ...states, ownerNode: owner });
  }
  return found.sort((left, right) => compareText(left.group, right.group));
}

/** People see roles, not their instances. */
function rolesOf(before: ClusterState, after: ClusterState, ids: Iterable<GroupId>): ReadonlySet<GroupId> {
  const found = new Set<GroupId>();
  for (const id of ids) {
    const group = after.tables.groups.get(id) ?? before.tables.groups.get(id);
    found.add(group === undefined ? id : roleOf(group));
  }
  return found;
}

function stateOf(state: ClusterState, group: GroupRecord | undefined): PlannedState["before"] {
  if (group === undefined) return null;
  return hasInstances(state, group.id) ? describeRole(state, group.id).state : groupStateOf(state, group);
}

/** Where it is; null = nowhere. */
function nodesOf(state: ClusterState, group: GroupRecord): string | null {
  const owners = instancesOf(state, group.id).flatMap((id) => groupRow(state, id).owner ?? []);
  return sortedText(owners.map((owner) => nodeName(state, owner))).join(", ") || null;
}

/** Groups with any change; null = so much has changed that the fork no longer keeps track of it. */
function changedGroups(before: ClusterState, after: ClusterState): Set<string> | null {
  const { groups, groupRuntime, resources, resourceRuntime } = after.tables;
  const ofGroups = [groups.changedKeys(), groupRuntime.changedKeys()];
  const ofResources = [resources.changedKeys(), resourceRuntime.changedKeys()];
  const found = new Set<string>();
  for (const keys of ofGroups) {
    if (keys === null) return null;
    for (const key of keys) found.add(key);
  }
  for (const keys of ofResources) {
    if (keys === null) return null;
    for (const key of keys) {
      const group = resources.get(key)?.group ?? before.tables.resources.get(key)?.group;
      if (group !== undefined) found.add(group);
    }
  }
  return found;
}
