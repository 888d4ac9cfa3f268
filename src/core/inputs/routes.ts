import type { RoutesInput } from "../../model/inputs.ts";
import { isCurrent, StepContext } from "../context/context.ts";

/** Records how a node reaches the witness and the storage. Only predictions read it. */
export function reactToRoutes(context: StepContext, { from, targets, cables }: RoutesInput): void {
  const { routes, nodes } = context.state.tables;
  if (isCurrent(context, from) && nodes.has(String(from.node))) routes.put(String(from.node), { targets, cables });
}
