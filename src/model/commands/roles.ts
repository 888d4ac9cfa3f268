import { NODES_MAX } from "../identifiers.ts";
import { MIGRATION_KINDS } from "../vms/migrations.ts";
import { command } from "./declaration.ts";
import { as, asStored, choice, countOrAll, data, flag, name, names, optional, properties } from "./field.ts";

const role = name("the role");
const preferredOwners = optional(names("nodes, best first; none = no preference", 64));

const instances = optional(countOrAll("number of nodes to run on, or all", NODES_MAX));

/** Roles (Windows: groups): what they are, and where they run. */
export const roleCommands = {
  "group.create": command({
    names: [{ name: "role create", doneMessage: "Created role '{name}'." }],
    api: "POST /groups",
    lock: "configuration",
    description: "Create a role",
    fields: {
      name: role,
      properties: optional(properties("group")),
      preferredOwners,
      instances,
      asStored,
      isPrepared: optional(
        data<boolean>("until its first start, another service may have its addresses and units", { type: "boolean" }),
      ),
    },
  }),
  "group.set": command({
    names: [{ name: "role set", doneMessage: "Changed role '{group}'." }],
    api: "PATCH /groups/:group",
    lock: "configuration",
    description: "Set properties, preferred owners, start order or instances",
    fields: {
      group: role,
      properties: optional(properties("group")),
      preferredOwners,
      instances,
      startsAfter: optional(names("roles and orders that must be ready first; none = it waits for nothing", 64)),
      name: optional(as("rename", name("the new name"))),
    },
  }),
  "group.delete": command({
    names: [{ name: "role delete", doneMessage: "Deleted role '{group}'." }],
    api: "DELETE /groups/:group",
    lock: "configuration",
    description: "Delete a role and its resources",
    fields: { group: role, force: optional(flag("even if it is online")) },
  }),
  "group.move": command({
    names: [{ name: "role move", doneMessage: "Moved role '{group}'." }],
    api: "POST /groups/:group/move",
    lock: "running",
    description: "Move a role to another node",
    fields: {
      group: role,
      node: optional(as("to", name("the target node; default: the best other node"))),
      queue: optional(flag("if the role is locked, wait until it is unlocked")),
      ignoreLocked: optional(flag("also stop locked resources")),
      returnToSource: optional(as("return-on-error", flag("move back if the role fails to start on the target"))),
      highPriorityStart: optional(flag("start it there ahead of others")),
      ignoreAffinity: optional(flag("ignore affinity rules")),
      loseSlots: optional(flag("accept that replication slots of a PostgreSQL role do not follow it")),
      migration: optional(choice("how a virtual machine moves; without it, live or else quick", MIGRATION_KINDS)),
    },
    settles: "moved",
    isOpenToOperators: true,
  }),
  "group.cancel": command({
    names: [{ name: "role cancel", doneMessage: "Canceled the move of role '{group}'." }],
    api: "POST /groups/:group/cancel",
    lock: "running",
    description: "Cancel a move that is queued or under way",
    fields: { group: role },
    isOpenToOperators: true,
  }),
};
