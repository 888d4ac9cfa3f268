import type { Member } from "../../model/identifiers.ts";
import type { ClientChecksInput } from "../../model/inputs.ts";
import { CLIENT_RESULTS_MAX } from "../../model/status/client-checks.ts";
import type { ClientResult } from "../../model/status/client-checks.ts";
import type { StepContext } from "../context/context.ts";
import { isCurrent } from "../context/context.ts";
import { clientCheckPlan, findingOf, pathOf, probersOf } from "../networks/client-checks.ts";
import type { ClientCheckPlan } from "../networks/client-checks.ts";
import { noteUnreachable } from "../roles/unreachable.ts";

/** For each role. A path that is forgotten counts as one that has never worked, which raises no alarm. */
const PATHS_KEPT = 128;

/** Records what a node has found at the endpoints of roles. Results that the state does not ask for are ignored. */
export function reactToClientChecks(context: StepContext, { from, results }: ClientChecksInput): void {
  if (!isCurrent(context, from)) return;
  for (const [id, own] of Map.groupBy(results.slice(0, CLIENT_RESULTS_MAX), ({ group }) => group)) {
    const group = context.state.tables.groups.get(id);
    const plan = group && clientCheckPlan(context, group);
    if (typeof plan !== "object") continue;
    if (own.filter((result) => record(context, plan, from, result)).length > 0) noteUnreachable(context, plan);
  }
}

/** @returns whether the result was asked for */
function record(context: StepContext, plan: ClientCheckPlan, from: Member, result: ClientResult): boolean {
  const { clientChecks } = context.state.tables;
  const { group, endpoint, start, outcome, reachesOthers } = result;
  const about = plan.endpoints.find((one) => one.text === endpoint && one.start === start);
  if (about === undefined || !probersOf(context, plan, about).includes(from.node)) return false;
  const isOpen = outcome === "open";
  // The second node's finding concerns one failure of the checker, and must not count for the next failure.
  const replaced = isOpen && from.node === about.checker ? [about.checker, about.second] : [from.node];
  const others = plan.endpoints.flatMap((one) =>
    probersOf(context, plan, one)
      .filter((node) => one !== about || !replaced.includes(node))
      .flatMap((node) => findingOf(context, plan, one, node) ?? []),
  );
  const { reached = [], left = [] } = clientChecks.get(group) ?? {};
  const added = isOpen ? [pathOf(plan, about, from.node)] : [];
  const kept = reached.filter((path) => !added.includes(path) && plan.declared.includes(path.split(" ")[0]!));
  clientChecks.put(group, {
    findings: [...others, { node: from.node, incarnation: from.incarnation, endpoint, start, outcome, reachesOthers }],
    reached: [...kept, ...added].slice(-PATHS_KEPT),
    left: left.filter((one) => !(isOpen && one.node === plan.owner && one.endpoint === endpoint)),
  });
  return true;
}
