import { MusterError } from "../../model/errors.ts";
import type { Hypothesis, Plan } from "../../model/explanations.ts";
import { text } from "./api.ts";

/**
 * Runs what-if simulations in the browser with the cluster's own decision code: instant, and without load on a node.
 */

type State = ReturnType<(typeof import("./core.ts"))["restoreShared"]>;

let kept: { readonly at: string; readonly state: Promise<State> } | null = null;

/** @param at the place in the log that is shown: a newer one needs a newer state. @throws Error in a sentence */
export async function rehearse(at: string, steps: readonly Hypothesis[]): Promise<Plan> {
  const core = await import("./core.ts");
  if (kept?.at !== at) kept = { at, state: text("/state").then(core.restoreShared) };
  try {
    return core.whatIf(await kept.state, steps);
  } catch (error) {
    kept = null;
    throw MusterError.from(error);
  }
}
