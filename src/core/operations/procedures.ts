import { recoveryOfActivity } from "../../model/activities.ts";
import type { HealthLine } from "../../model/health.ts";
import type { Command } from "../../model/inputs.ts";
import type { OperationRecord } from "../../model/operations.ts";
import { muster } from "../../model/text/quote.ts";
import { changedBy, createdBy, titleOfOperation, withNames } from "../state/activities.ts";
import { incarnationOf } from "../state/incarnations.ts";
import { otherOwnerOf } from "../state/ownership.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * The operations of procedures. A procedure lives only in the memory of its node, so no other node can continue or
 * undo it. The cluster reports that it was interrupted, until its work is repeated, deleted or dismissed.
 */

function mayBeHalfDone(state: ClusterState, operation: OperationRecord): boolean {
  const { withValue } = operation.procedure!;
  const created = state.tables.resources.get(createdBy(state, operation) ?? "");
  const hasValue = (text: string): boolean =>
    Object.values(created!.privateProperties)
      .flat()
      .some((value) => String(value).includes(text));
  if (created !== undefined && (withValue === undefined || hasValue(withValue))) return false;
  return changedBy(state, operation) !== null;
}

/**
 * Why the recovery command is not offered: it would remove files that another role uses by now. An administrator may
 * run the command days after the interruption.
 *
 * @returns a sentence with a leading space; "" = the command removes nothing of another role
 */
function whyWithheld(state: ClusterState, operation: OperationRecord): string {
  const { removes = [], role } = operation.procedure!;
  const own = role ?? state.tables.resources.get(createdBy(state, operation) ?? "")?.group;
  const [other] = removes.flatMap((place) => otherOwnerOf(state, own, place) ?? []);
  return other === undefined ? "" : ` Its files must stay, because ${other.problem}.`;
}

/** For an operation that was interrupted: the shell command that resolves that. */
export function recoveryOf(state: ClusterState, operation: OperationRecord): string {
  const { id, procedure, activity } = operation;
  const { role = "" } = procedure!;
  const recovery =
    activity === undefined
      ? procedure!.recovery!
      : recoveryOfActivity(withNames(state, activity), activity.subject?.name);
  // By its id, because a later role may have its name.
  const deletion = state.tables.groups.has(role) ? [muster`role delete ${role} --force`] : [];
  const repair = whyWithheld(state, operation) === "" ? [recovery] : [];
  return [...repair, ...deletion, muster`operation dismiss ${id}`].join(" && ");
}

/**
 * The commands that the orderer must send for interrupted procedures: it marks them as failed, and dismisses those that
 * cannot be half done.
 *
 * @param all every operation of the state
 */
export function procedureDuties(state: ClusterState, all: readonly OperationRecord[]): Command[] {
  return all.flatMap((operation): Command[] => {
    const { id, node, status, procedure } = operation;
    if (procedure === undefined) return [];
    if (procedure.isInterrupted === true)
      return mayBeHalfDone(state, operation) ? [] : [{ verb: "operation.dismiss", operation: String(id) }];
    if (status !== "running" || incarnationOf(state, node) === procedure.incarnation) return [];
    const result = `${node} went down or was restarted meanwhile.`;
    return [{ verb: "operation.finish", id, status: "failed", result, isInterrupted: true }];
  });
}

/** One line for each procedure that may have left its work half done. @param all every operation of the state */
export function interruptedProcedures(state: ClusterState, all: readonly OperationRecord[]): HealthLine[] {
  return all
    .filter((operation) => operation.procedure?.isInterrupted === true && mayBeHalfDone(state, operation))
    .map((operation) => ({
      text:
        `Operation ${operation.id} (${titleOfOperation(state, operation)}) may be half done. ${operation.result}` +
        whyWithheld(state, operation),
      command: recoveryOf(state, operation),
    }));
}
