import { DISK_OPERATION_KINDS, OPERATION_OUTCOMES, OPERATION_RESULT_MAX } from "../operations.ts";
import { command } from "./declaration.ts";
import { choice, data, name, optional, text } from "./field.ts";

export const operationCommands = {
  "operation.cancel": command({
    names: [{ name: "operation cancel", said: "Operation {operation} is cancelled." }],
    api: "POST /operations/:operation/cancel",
    words: "Cancel a running operation",
    fields: { operation: name("the operation") },
  }),
  "operation.begin": command({
    names: [],
    api: null,
    words: "Record that an operation has begun, unless the same one is running",
    fields: {
      kind: choice("what it does", DISK_OPERATION_KINDS),
      resource: name("what it works on"),
      node: name("where the work is done"),
    },
  }),
  "migration.record": command({
    names: [],
    api: null,
    words: "Record that a live migration has begun, or its outcome",
    fields: {
      resource: name("the virtual machine"),
      attempt: data<number>("which of its migrations", { type: "integer" }),
      from: name("the source"),
      to: name("the target"),
      status: optional(choice("its outcome; without it, it is running", OPERATION_OUTCOMES)),
      result: optional(text("what came of it", OPERATION_RESULT_MAX)),
    },
  }),
  "operation.finish": command({
    names: [],
    api: null,
    words: "Record the outcome of an operation, unless it has one",
    fields: {
      id: data<number>("of the operation", { type: "integer" }),
      status: choice("its outcome", OPERATION_OUTCOMES),
      result: text("what came of it", OPERATION_RESULT_MAX),
    },
  }),
};
