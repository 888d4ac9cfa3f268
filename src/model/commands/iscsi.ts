import { INITIATORS_MAX, ISCSI_NAME_LENGTH_MAX, LUN_MAX } from "../storage/share-limits.ts";
import { command } from "./declaration.ts";
import { data, flag, name, optional, paths, secret, text } from "./field.ts";

const group = name("the role of the iSCSI Target Server");
const target = name("the target");
const disk = name("the virtual disk");
const size = text("such as 20G", 32);
const initiators = (description: string) => optional(paths(description, INITIATORS_MAX, ISCSI_NAME_LENGTH_MAX));
const chap = {
  chapUser: optional(
    text("initiators log in with this name and the CHAP secret; empty = no CHAP", ISCSI_NAME_LENGTH_MAX),
  ),
  chapSecret: optional(secret(text("12 to 255 characters", 1_024))),
  mutualUser: optional(text("the target answers with this name and its secret; empty = no", ISCSI_NAME_LENGTH_MAX)),
  mutualSecret: optional(secret(text("12 to 255 characters", 1_024))),
};

/** The commands that edit the private properties of a role's iSCSI Target Server, which applies them while it runs. */
export const iscsiCommands = {
  "iscsi.target-add": command({
    names: [],
    api: "POST /groups/:group/iscsi-targets",
    lock: "configuration",
    description: "Add a target to an iSCSI Target Server",
    fields: {
      group,
      target,
      iqn: optional(text("its iSCSI name; default: made of the names of the cluster, role and target", 223)),
      initiators: initiators("the iSCSI names of the initiators that may log in"),
      ...chap,
    },
  }),
  "iscsi.target-set": command({
    names: [],
    api: "PATCH /groups/:group/iscsi-targets/:target",
    lock: "configuration",
    description: "Change who may log in to an iSCSI target",
    fields: {
      group,
      target,
      addInitiators: initiators("initiators that may log in from now on"),
      removeInitiators: initiators("initiators that lose their sessions and reservations"),
      ...chap,
    },
  }),
  "iscsi.target-remove": command({
    names: [],
    api: "DELETE /groups/:group/iscsi-targets/:target",
    lock: "configuration",
    description: "Remove an iSCSI target that has no virtual disks",
    fields: { group, target },
  }),
  "iscsi.disk-add": command({
    names: [],
    api: "POST /groups/:group/iscsi-disks",
    lock: "configuration",
    description: "Add a virtual disk to an iSCSI target. It is a file on the role's disk",
    fields: {
      group,
      disk,
      target,
      size,
      lun: optional(
        data<number>("default: the lowest that is free", { type: "integer", minimum: 0, maximum: LUN_MAX }),
      ),
      thin: optional(flag("allocate its space only when it is written")),
    },
  }),
  "iscsi.disk-grow": command({
    names: [],
    api: "PATCH /groups/:group/iscsi-disks/:disk",
    lock: "configuration",
    description: "Enlarge a virtual disk",
    fields: { group, disk, size },
  }),
  "iscsi.disk-remove": command({
    names: [],
    api: "DELETE /groups/:group/iscsi-disks/:disk",
    lock: "configuration",
    description: "Remove a virtual disk from its target. Its file is kept",
    fields: { group, disk },
  }),
};
