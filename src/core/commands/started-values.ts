import type { StepContext } from "../context/context.ts";
import { formerValuesAfter, startedWithAfter } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * To be called when a command has changed the configuration, including that of further instances.
 *
 * @returns the reaction that records what the changed resources are still running with
 */
export function followStartedValues(state: ClusterState): (context: StepContext) => void {
  const { resources } = state.tables;
  const changed = [...resources.former].flatMap(([id, before]) => {
    const after = resources.get(id);
    return before === undefined || after === undefined ? [] : [{ before, after }];
  });
  return (context) => {
    for (const { before, after } of changed) {
      const row = context.resource(after.id);
      if (row.state === "Offline" || row.state === "Failed") continue;
      const startedWith = startedWithAfter(context.state, before, after);
      if (row.startedWith !== undefined || Object.keys(startedWith).length > 0)
        context.setResource(after.id, { startedWith });
      const formerValues = formerValuesAfter(context.state, before, after);
      if (row.formerValues !== undefined || Object.keys(formerValues).length > 0)
        context.setResource(after.id, { formerValues });
    }
  };
}
