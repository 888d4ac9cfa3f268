import type { WithConditions } from "../model/status/conditions.ts";
import { CONDITION_LABELS, isConditionKind, shownState } from "../model/status/conditions.ts";
import type { GroupView } from "../model/views.ts";

/** The nodes that a role runs on: mostly one. */
export function nodesOf({ instances, ownerNode }: GroupView): readonly string[] {
  const nodes = instances.length === 0 ? [ownerNode] : instances.map(({ node }) => node);
  return nodes.filter((node) => node !== null).sort();
}

/** "n1 (primary), n2": where a role runs, for people. */
export function whereIs(role: GroupView, nowhere = "-"): string {
  const primary = role.instances.find(({ isPrimary }) => isPrimary)?.node;
  const nodes = nodesOf(role)
    .map((node) => (node === primary && role.instances.length > 1 ? `${node} (primary)` : node))
    .join(", ");
  if (nodes === "") return nowhere;
  return role.state === "StateUnknown" ? `${nodes} (last known)` : nodes;
}

/** A state in a table: the API keeps Windows' names, and has none for a condition or a node that is about to stop. */
export function stateWord(view: WithConditions & { readonly state: string; readonly stopping?: boolean }): string {
  const state = shownState(view);
  if (view.stopping === true && state === "Up") return "Stopping";
  if (isConditionKind(state)) return CONDITION_LABELS[state];
  return state === "StateUnknown" ? "Unknown" : state;
}
