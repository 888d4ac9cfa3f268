import type { Effect } from "../../model/inputs.ts";
import type { ResourceRow } from "../state/records.ts";
import type { StepContext } from "./context.ts";

/** A resource that was just online on any node belongs to the cluster, so it needs no long check for other holders. */
const HANDOVER_MS = 60_000;

export function handoverOf(context: StepContext, row: ResourceRow): Pick<Effect, "handover"> {
  const { servedUntilMs, hasFailedStart } = row;
  // That start may have met another holder.
  if (hasFailedStart === true) return {};
  return servedUntilMs !== null && context.now - servedUntilMs < HANDOVER_MS ? { handover: true } : {};
}
