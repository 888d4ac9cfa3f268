import type { Explanation } from "../../model/explanations.ts";
import { describeScore, isElected, scoreOf } from "../placement/primary.ts";
import { primaryOf } from "../state/instances.ts";
import { isOnHold } from "../state/on-hold.ts";
import { findGroup } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { explainGroup, asText } from "./explain.ts";
import { contextOf } from "./query-context.ts";
import { describeRole } from "./roles.ts";

const BY_SCORE = "The primary goes to the instance with the highest score, and never to one that declines.";

/**
 * Explains a role with any number of instances: why an instance is unhealthy, and where the others are.
 *
 * @throws MusterError MUSTER_GROUP_NOT_FOUND
 */
export function explainRole(state: ClusterState, name: string): Explanation {
  const view = describeRole(state, name);
  const { instances } = view;
  const { id } = findGroup(state, name);
  if (instances.length === 0 || name.endsWith("#1")) return explainGroup(state, id);
  const primary = primaryOf(state, id);
  const parts = [...instances.map((one) => one.name), ...(primary === undefined ? [] : [primary.name])];
  const all = parts.map((part) => explainGroup(state, part));
  const missing = all.find((one) => one.state === "StateUnknown") ?? all.find((one) => one.state !== "Online");
  const why = missing ?? all[0]!;
  const context = contextOf(state);
  const hasScores = primary !== undefined && view.known === null && isElected(context, primary);
  const nodes = why.nodes.map((node) => {
    if (view.known !== null) return node;
    const there = instances.find((one) => one.node === node.node);
    if (there === undefined) return node;
    const score = hasScores && there.state === "Online" ? scoreOf(context, findGroup(state, there.name).id) : null;
    const what = `has ${there.name}${there.isPrimary && instances.length > 1 ? ", the primary," : ","}`;
    return {
      ...node,
      isOwner: true,
      canHost: true,
      obstacle: null,
      reason: `${what} which is ${asText(there.state)}${score === null ? "" : ` and ${describeScore(score)}`}`,
    };
  });
  const free = nodes.filter((node) => node.canHost && !node.isOwner).map((node) => node.node);
  const afterLoss = isOnHold(state, findGroup(state, name))
    ? "If an instance or its node fails, nothing is done until the hold is released."
    : free.length === 0
      ? "If a node fails, the instances on the other nodes continue."
      : `If a node fails, its instance starts again on ${free.length === 1 ? free[0] : `one of ${free.join(", ")}`}.`;
  return {
    ...why,
    group: view.name,
    state: view.state,
    ...(view.conditions && { conditions: view.conditions }),
    known: view.known,
    ownerNode: view.ownerNode,
    summary: `'${view.name}': ${view.reason.text}`,
    rule: view.reason.rule,
    sinceMs: view.reason.sinceMs,
    forMs: view.reason.forMs,
    nodes,
    resources: all.flatMap((one) => one.resources),
    whatWouldChangeIt: missing === undefined ? [afterLoss, ...(hasScores ? [BY_SCORE] : [])] : why.whatWouldChangeIt,
    command: view.reason.command,
  };
}
