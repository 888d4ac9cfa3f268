import { invalid, MusterError } from "../../model/errors.ts";
import { OPERATION_KINDS, OPERATION_OUTCOMES, OPERATION_RESULT_MAX, operationKinds } from "../../model/operations.ts";
import { OPERATIONS_KEPT, OPERATIONS_RUNNING_MAX } from "../../model/operations.ts";
import type { OperationOutcome, OperationRecord } from "../../model/operations.ts";
import { allOperations, findOperation, operationTitle, runningOperations } from "../operations/steps.ts";
import { findResource, requireText } from "../state/resolve.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

export const operationsHandlers = {
  "operation.begin": (configuring, command) => {
    beginOperation(configuring, command);
    return NO_REACTION;
  },
  "operation.finish": finishOperation,
  "operation.cancel": cancelOperation,
} satisfies Partial<Handlers>;

/** @returns the new operation, or the same one if it is running already */
export function beginOperation(
  { state, stamp }: Configuring,
  command: Omit<CommandOf<"operation.begin">, "verb">,
): OperationRecord {
  const { kind } = command;
  if (!OPERATION_KINDS.includes(kind)) throw invalid("kind", `one of ${OPERATION_KINDS.join(", ")} is required`);
  const { id: resource, name } = findResource(state, command.resource);
  const node = requireText(command.node, "node");
  const running = runningOperations(state);
  const same = running.find((one) => one.kind === kind && one.resource === resource && one.node === node);
  if (same !== undefined) return same;
  if (running.length >= OPERATIONS_RUNNING_MAX)
    throw new MusterError("MUSTER_LIMIT", { what: "The number of running operations", limit: OPERATIONS_RUNNING_MAX });
  const all = allOperations(state);
  for (const { id } of all.filter(({ status }) => status !== "running").slice(0, -OPERATIONS_KEPT))
    state.tables.operations.remove(String(id));
  const operation: OperationRecord = {
    id: (all.at(-1)?.id ?? 0) + 1,
    kind,
    resource,
    node,
    title: operationTitle(kind, name, node),
    status: "running",
    beganAtWallMs: stamp.wallTimeMs,
    finishedAtWallMs: null,
    result: "",
  };
  state.tables.operations.put(String(operation.id), operation);
  return operation;
}

function finishOperation(configuring: Configuring, { id, status, result }: CommandOf<"operation.finish">): Reaction {
  if (!OPERATION_OUTCOMES.includes(status)) throw invalid("status", `one of ${OPERATION_OUTCOMES.join(", ")}`);
  const operation = Number.isSafeInteger(id) ? configuring.state.tables.operations.get(String(id)) : undefined;
  return operation?.status === "running"
    ? close(configuring, operation, status, requireText(result, "result"))
    : NO_REACTION;
}

function cancelOperation(configuring: Configuring, command: CommandOf<"operation.cancel">): Reaction {
  const operation = findOperation(configuring.state, command.operation);
  if (operation.status !== "running") throw invalid("operation", `it is not running: it has ${operation.status}`);
  if (!operationKinds[operation.kind].isCancellable)
    throw invalid("operation", "it cannot be cancelled, because the disk needs it");
  return close(configuring, operation, "cancelled", "An administrator cancelled it.");
}

function close(
  { state, stamp }: Configuring,
  operation: OperationRecord,
  status: OperationOutcome,
  text: string,
): Reaction {
  const { id, title } = operation;
  const result = text.slice(0, OPERATION_RESULT_MAX);
  state.tables.operations.put(String(id), { ...operation, status, result, finishedAtWallMs: stamp.wallTimeMs });
  if (status === "cancelled") return NO_REACTION;
  return (context) => {
    const resource = state.tables.resources.get(operation.resource)?.name ?? null;
    const about = { resource, text: `Operation ${id} (${title}) has ${status}. ${result}` };
    if (status === "succeeded") context.event("OperationSucceeded", about);
    else context.event("OperationFailed", { ...about, next: `muster operation show ${id}` });
    return null;
  };
}
