import type { LoadInput } from "../../model/inputs.ts";
import type { StepContext } from "../context/context.ts";
import { isCurrent } from "../context/context.ts";
import { rebalanceRegularly } from "../roles/rebalancing.ts";

/** Records what a node has for virtual machines, and what it has measured. */
export function reactToLoad(context: StepContext, input: LoadInput): void {
  const { kind: _, from, ...report } = input;
  const { loads, nodes } = context.state.tables;
  const key = String(from.node);
  if (!isCurrent(context, from) || !nodes.has(key)) return;
  const before = loads.get(key);
  loads.put(key, report);
  if (before?.memoryMib !== report.memoryMib || before.processors !== report.processors) context.touchWaiting();
  rebalanceRegularly(context);
}
