import type { Activity } from "../activities.ts";
import { LOCK_STRENGTHS } from "../locks.ts";
import type { LockSubject } from "../locks.ts";
import { DISK_OPERATION_KINDS, OPERATION_OUTCOMES, OPERATION_RESULT_MAX, RECOVERY_LENGTH_MAX } from "../operations.ts";
import { command } from "./declaration.ts";
import { choice, data, flag, name, optional, text } from "./field.ts";

export const operationCommands = {
  "operation.cancel": command({
    names: [{ name: "operation cancel", doneMessage: "Operation {operation} is cancelled." }],
    api: "POST /operations/:operation/cancel",
    lock: "none",
    description: "Cancel a running operation",
    fields: { operation: name("the operation") },
  }),
  "operation.dismiss": command({
    names: [{ name: "operation dismiss", doneMessage: "Operation {operation} is no longer reported." }],
    api: "POST /operations/:operation/dismiss",
    lock: "none",
    description: "Stop reporting an interrupted operation whose work you have finished or removed",
    fields: { operation: name("the operation") },
  }),
  "procedure.begin": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record that a procedure is about to make its first change",
    fields: {
      activity: optional(data<Activity<string>>("what it does", { type: "object" })),
      title: optional(text("at level 7: what it does", OPERATION_RESULT_MAX)),
      node: name("where it runs"),
      incarnation: data<number>("of that node", { type: "integer" }),
      token: name("identifies this run"),
      subject: optional(name("at level 7: the role or resource that it changes")),
      creates: optional(name("at level 7: the resource that its last step creates")),
      withValue: optional(text("what a private property of that resource contains then", RECOVERY_LENGTH_MAX)),
      role: optional(name("the id of a role that it has created")),
      recovery: optional(text("at level 7: the command that finishes or removes its work", RECOVERY_LENGTH_MAX)),
      removes: optional(
        data<readonly string[]>("the files and images that the recovery removes", {
          type: "array",
          items: { type: "string" },
        }),
      ),
      isCancellable: optional(flag("its steps can be undone")),
    },
  }),
  "lock.take": command({
    names: [],
    api: null,
    lock: "none",
    description: "Lock roles for a procedure, or change the strength of its lock",
    fields: {
      token: name("identifies this run"),
      procedure: name("its name"),
      node: name("where it runs"),
      incarnation: data<number>("of that node", { type: "integer" }),
      subjects: data<readonly LockSubject[]>("what it locks", { type: "array", items: { type: "object" } }),
      strength: choice("what others may not change", LOCK_STRENGTHS),
    },
  }),
  "lock.release": command({
    names: [],
    api: null,
    lock: "none",
    description: "Release the locks of a procedure",
    fields: { token: name("identifies its run") },
  }),
  "operation.begin": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record that an operation has begun, unless the same one is running",
    fields: {
      kind: choice("what it does", DISK_OPERATION_KINDS),
      resource: name("what it works on"),
      node: name("where the work is done"),
    },
  }),
  "diskmove.record": command({
    names: [],
    api: null,
    lock: "none",
    description: "Decide which file a guest's disk has after a move, or ask its node to give the move up",
    fields: {
      resource: name("the virtual machine"),
      id: text("of the move; for any other, nothing changes", 8),
      action: choice("commit = the new file, abort = the old one", ["commit", "abort", "cancel"]),
      reason: optional(text("why it is aborted", OPERATION_RESULT_MAX)),
    },
  }),
  "migration.record": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record that a live migration has begun, or its outcome",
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
    lock: "none",
    description: "Record the outcome of an operation, unless it has one",
    fields: {
      id: data<number>("of the operation", { type: "integer" }),
      status: choice("its outcome", OPERATION_OUTCOMES),
      result: text("what came of it", OPERATION_RESULT_MAX),
      isInterrupted: optional(flag("a procedure may have left its work half done")),
    },
  }),
};
