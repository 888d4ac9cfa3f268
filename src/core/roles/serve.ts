import { MusterError } from "../../model/errors.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { StepContext } from "../context/context.ts";
import { dropUnusedExemption } from "../placement/affinity.ts";
import { compareStart } from "../state/start-priority.ts";
import { advanceGroup } from "./advance.ts";

/** A chain of groups that start each other in one step is at most as long as the sets that order them. */
const ROUNDS_MAX = 1_000;

/** Serves every group the step touched, and those that these touch in turn, until nothing more follows. */
export function serveTouched(context: StepContext): void {
  for (let round = 0; context.touched.size > 0; round++) {
    if (round === ROUNDS_MAX)
      throw new MusterError("MUSTER_INTERNAL", { problem: "the groups of a step do not settle" });
    const batch = inOrderOfStart(context, context.touched);
    context.touched.clear();
    for (const id of batch) {
      dropUnusedExemption(context, id);
      advanceGroup(context, id);
      // The group has already handled its own changes.
      context.touched.delete(id);
    }
  }
}

/** High priority first (Windows: start order), then by name: the order in which starts are given. */
export function inOrderOfStart(context: StepContext, ids: Iterable<GroupId>): GroupId[] {
  const groups = [...ids].map((id) => context.state.tables.groups.get(id)).filter((group) => group !== undefined);
  return groups.sort(compareStart).map((group) => group.id);
}
