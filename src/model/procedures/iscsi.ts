import { flag, name, optional, reversible } from "../commands/field.ts";
import { iscsiCommands } from "../commands/iscsi.ts";
import { LUN_MAX } from "../storage/share-limits.ts";
import { answer, procedure, subject } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { integer } from "./field.ts";

const group = optional(name("the role of the iSCSI Target Server, if there are several"));
const ofTarget = { arguments: ["target"], waits: true } as const;
const ofDisk = { arguments: ["disk"], waits: true } as const;

/** The description and fields of the command that a procedure sends. */
function sending<Verb extends keyof typeof iscsiCommands>(verb: Verb) {
  const { description, fields } = iscsiCommands[verb];
  return {
    description,
    fields: { ...(fields as Omit<(typeof iscsiCommands)[Verb]["fields"], "group">), group },
  };
}

export interface IscsiTargetOutcome extends ProcedureOutcome {
  /** The CHAP secret, if it was generated. It is never shown again. */
  readonly chapSecret?: string;
  /** With that secret: the commands with which open-iscsi logs in. */
  readonly loginCommands?: readonly string[];
}

const addTarget = sending("iscsi.target-add");
const setTarget = sending("iscsi.target-set");
const chap = (description: string) => optional(reversible("no-chap", flag(description)));
const addDisk = sending("iscsi.disk-add");
const lun = optional(integer("default: the lowest that is free", { minimum: 0, maximum: LUN_MAX }));

/** Each chooses the server, sends one command, waits until the server has applied it, and undoes what it rejects. */
export const iscsiProcedures = {
  "iscsi target add": procedure({
    ...ofTarget,
    fields: { ...addTarget.fields, chap: chap("require CHAP, with a generated secret unless one is given (default)") },
    answers: answer<IscsiTargetOutcome>(),
    api: "POST /iscsi-targets",
    subject: subject("iSCSI server", "configuration", "group"),
    description: "Add a target to a role that was created with the template iscsi-target",
  }),
  "iscsi target set": procedure({
    ...ofTarget,
    ...setTarget,
    fields: { ...setTarget.fields, chap: chap("require CHAP, with a new generated secret unless one is given") },
    answers: answer<IscsiTargetOutcome>(),
    api: "PATCH /iscsi-targets/:target",
    subject: subject("iSCSI server", "configuration", "group"),
  }),
  "iscsi target remove": procedure({
    ...ofTarget,
    ...sending("iscsi.target-remove"),
    api: "DELETE /iscsi-targets/:target",
    subject: subject("iSCSI server", "configuration", "group"),
  }),
  "iscsi disk add": procedure({
    ...ofDisk,
    api: "POST /iscsi-disks",
    subject: subject("iSCSI server", "configuration", "group"),
    description: "Add a virtual disk to a target. If its file exists on the role's disk, its data is kept",
    fields: { ...addDisk.fields, lun },
  }),
  "iscsi disk grow": procedure({
    ...ofDisk,
    ...sending("iscsi.disk-grow"),
    api: "POST /iscsi-disks/:disk/grow",
    subject: subject("iSCSI server", "configuration", "group"),
    description: "Enlarge a virtual disk while it is in use",
  }),
  "iscsi disk remove": procedure({
    ...ofDisk,
    ...sending("iscsi.disk-remove"),
    api: "DELETE /iscsi-disks/:disk",
    subject: subject("iSCSI server", "configuration", "group"),
  }),
};
