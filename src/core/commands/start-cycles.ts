import { MusterError } from "../../model/errors.ts";
import { followedBy } from "../placement/following.ts";
import type { ClusterState } from "../state/state.ts";

/** Keeps roles from waiting for themselves, through the start order or through affinity with instances. */

interface Wait {
  /** A group or a group set. */
  readonly id: string;
  /** The name of the affinity rule that causes the wait; absent = the start order does. */
  readonly rule?: string;
}

/**
 * Checks the configuration after a change.
 *
 * @param changed ids of the groups and sets that may wait for something new
 * @throws MUSTER_START_ORDER_CYCLE for `field`, with the cycle
 */
export function refuseCycles(state: ClusterState, changed: readonly string[], field: string): void {
  for (const from of changed) {
    const visited = new Set<string>();
    const search = (waiter: string, path: string): void => {
      for (const { id, rule } of waitsOf(state, waiter)) {
        if (visited.has(id)) continue;
        const extended = `${path} → ${nameOf(state, id)}${rule === undefined ? "" : ` (affinity rule '${rule}')`}`;
        if (id === from) throw new MusterError("MUSTER_START_ORDER_CYCLE", { field, path: extended });
        visited.add(id);
        search(id, extended);
      }
    };
    search(from, nameOf(state, from));
  }
}

function waitsOf(state: ClusterState, id: string): readonly Wait[] {
  const group = state.tables.groups.get(id);
  const followed = group === undefined ? [] : followedBy(state, group).filter(({ rule }) => !rule.soft);
  return [
    ...providersOf(state, id).map((provider) => ({ id: provider })),
    ...followed.map(({ role, rule }) => ({ id: role.id, rule: rule.name })),
  ];
}

/** A group waits for what it and its set start after, and for the global sets. */
function providersOf(state: ClusterState, id: string): readonly string[] {
  const set = state.tables.groupSets.get(id);
  // Waiting for a set means waiting for its groups, which in turn wait for the set's providers.
  if (set !== undefined) return [...set.groups, ...set.startsAfter];
  const own = state.setIdOf(id);
  const globals = own !== undefined && state.globalSetIds().includes(own) ? [] : state.globalSetIds();
  return [
    ...globals,
    ...(state.tables.groups.get(id)?.startsAfter ?? []),
    ...(own === undefined ? [] : (state.tables.groupSets.get(own)?.startsAfter ?? [])),
  ];
}

/** The name of a group or a group set. */
export function nameOf(state: ClusterState, id: string): string {
  return state.tables.groupSets.get(id)?.name ?? state.tables.groups.get(id)?.name ?? id;
}
