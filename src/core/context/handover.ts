import type { Effect } from "../../model/inputs.ts";
import type { ResourceRow } from "../state/records.ts";
import type { StepContext } from "./context.ts";

/**
 * What has just been online here or elsewhere is the cluster's: what it uses needs no long look at who else may have
 * it.
 */
const HANDOVER_MS = 60_000;

export function handoverOf(context: StepContext, row: ResourceRow): Pick<Effect, "handover"> {
  const { servedUntilMs, hasFailedStart } = row;
  // That start may have met another holder.
  if (hasFailedStart === true) return {};
  return servedUntilMs !== null && context.now - servedUntilMs < HANDOVER_MS ? { handover: true } : {};
}
