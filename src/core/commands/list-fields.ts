import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { findAffinityRule } from "../placement/affinity.ts";
import { foldName } from "../state/order.ts";
import { findGroup, findGroupSet, findResource } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { findUser } from "../state/users.ts";

/**
 * `--preferred-owners +=n3,n4` and `-=n1`: a list whose first item begins with an operator changes the stored list.
 * No name or path can begin so. The result depends on the configuration alone, so the change is atomic.
 */

const OPERATOR = /^([+-])=/;

/** The stored lists that a command can change, by its fields. null = all. */
function listsOf(state: ClusterState, command: Command): Readonly<Record<string, readonly (string | number)[] | null>> {
  switch (command.verb) {
    case "group.set": {
      const { preferredOwners, startsAfter = [] } = findGroup(state, command.group);
      return { preferredOwners, startsAfter };
    }
    case "resource.set": {
      const { possibleOwners, checkpoints = [] } = findResource(state, command.resource);
      return { possibleOwners: possibleOwners ?? state.nodeIds(), checkpoints };
    }
    case "groupset.set": {
      const { groups, startsAfter } = findGroupSet(state, command.set);
      return { groups, startsAfter };
    }
    case "affinity.set":
      return { groups: findAffinityRule(state, command.rule).groups };
    case "user.set":
      return { roles: findUser(state, command.user).roles };
    default:
      return {};
  }
}

/** The same command with whole lists. @throws MusterError if an item to remove is not in its list */
export function withWholeFields(state: ClusterState, command: Command): Command {
  const edits = Object.entries(command).filter(
    ([, value]) => Array.isArray(value) && typeof value[0] === "string" && OPERATOR.test(value[0]),
  );
  if (edits.length === 0) return command;
  const lists = listsOf(state, command);
  const { nodes, groups, groupSets } = state.tables;
  const whole = edits.map(([field, value]) => {
    const stored = lists[field];
    if (stored === undefined) throw invalid(field, "+= and -= change a list that is stored. Give the whole list");
    if (stored === null) throw invalid(field, "it is set to all. Give the whole list");
    const names = stored.map(String).map((id) => (nodes.get(id) ?? groups.get(id) ?? groupSets.get(id))?.name ?? id);
    const edited = edit(field, names, (value as readonly unknown[]).map(String));
    // Adding a node to "all" must not exclude the nodes that join later.
    return [field, field === "possibleOwners" && edited.length === names.length ? undefined : edited];
  });
  return { ...command, ...Object.fromEntries(whole) } as Command;
}

function edit(field: string, names: readonly string[], [first = "", ...rest]: readonly string[]): readonly string[] {
  const items = [first.slice(2), ...rest];
  const fold = field === "checkpoints" ? String : foldName;
  const isIn = (list: readonly string[], item: string): boolean => list.some((one) => fold(one) === fold(item));
  if (first.startsWith("+")) return [...names, ...items.filter((item) => !isIn(names, item))];
  const absent = items.find((item) => !isIn(names, item));
  if (absent !== undefined) throw invalid(field, `'${absent}' is not in the list`);
  return names.filter((name) => !isIn(items, name));
}
