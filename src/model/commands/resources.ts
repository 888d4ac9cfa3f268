import { CHECKPOINT_KEPT_MAX, CHECKPOINT_PATH_LENGTH_MAX, CHECKPOINT_PATHS_MAX } from "../checkpoints.ts";
import type { SavedFiles } from "../checkpoints.ts";
import type { NodeId } from "../identifiers.ts";
import type { ResourceTypeRecord } from "../objects.ts";
import { command } from "./declaration.ts";
import {
  as,
  asStored,
  count,
  data,
  dependency,
  flag,
  name,
  names,
  optional,
  orNone,
  paths,
  properties,
  text,
} from "./field.ts";

export interface Restored {
  readonly kept: readonly string[];
  /** Absent in logs of earlier releases. */
  readonly digest?: string;
}

const resource = name("the resource");
const needs = dependency("the resources it needs, comma-separated, or an expression such as '[a] and ([b] or [c])'");

const primary = optional(flag("in a role with several instances, run it only on the primary"));

const checkpoints = optional(
  paths("files and directories that follow it; none to clear", CHECKPOINT_PATHS_MAX, CHECKPOINT_PATH_LENGTH_MAX),
);

/** Resources: the parts that a role is made of, and their types. */
export const resourceCommands = {
  "resource.create": command({
    names: [{ name: "resource create", doneMessage: "Created resource '{name}'." }],
    api: "POST /resources",
    lock: "configuration",
    description: "Create a resource in a role",
    fields: {
      name: resource,
      group: name("the role"),
      primary,
      type: text("the type; see: muster resource-type list", 64),
      properties: optional(properties("resource")),
      privateProperties: optional(properties("private")),
      dependency: optional(as("needs", needs)),
      possibleOwners: optional(names("nodes that may run it; without it, every node", 64)),
      checkpoints,
      force: optional(flag("even if no node can run it")),
      incomplete: optional(flag("even without required properties; it cannot start until they are set")),
      start: optional({ ...flag("start it if its role is set to online"), opposite: "offline" }),
      replaces: optional(
        data<string>("a stopped container of the role, which is deleted. Its dependents get the new resource", {
          type: "string",
        }),
      ),
      asStored,
    },
  }),
  "resource.set": command({
    names: [{ name: "resource set", doneMessage: "Changed resource '{resource}'." }],
    api: "PATCH /resources/:resource",
    lock: "configuration",
    description: "Set properties, possible owners or checkpoints",
    fields: {
      resource,
      properties: optional(properties("resource")),
      privateProperties: optional(properties("private")),
      possibleOwners: optional(orNone(names("nodes that may run it; all = every node", 64))),
      checkpoints,
      name: optional(as("rename", name("the new name"))),
      force: optional(flag("even if no node can run it then")),
      dataMoved: optional(flag("you have moved the data to the place that the new values name")),
    },
  }),
  "resource.depend": command({
    names: [{ name: "resource depend", doneMessage: "Changed what resource '{resource}' needs." }],
    api: "PUT /resources/:resource/dependency",
    lock: "configuration",
    description: "Set the dependencies of a resource",
    fields: { resource, dependency: as("needs", needs) },
  }),
  "resource.delete": command({
    names: [{ name: "resource delete", doneMessage: "Deleted resource '{resource}'." }],
    api: "DELETE /resources/:resource",
    lock: "configuration",
    description: "Delete a resource",
    fields: { resource, force: optional(flag("even if it is online")) },
  }),
  "resource.move": command({
    names: [{ name: "resource move", doneMessage: "Resource '{resource}' is in role '{group}' now." }],
    api: "POST /resources/:resource/move",
    lock: "configuration",
    description: "Move an offline resource, with its dependencies and dependents, to another role",
    fields: { resource, group: as("to-role", name("the role")), primary },
  }),
  /** The owner of a resource reports the state of its checkpoints. */
  "checkpoint.record": command({
    names: [],
    api: null,
    lock: "none",
    description: "Note what became of the files that follow a resource",
    fields: {
      resource,
      node: data<NodeId>("the reporting node", { type: "integer", minimum: 1 }),
      generation: data<number>("of the role on that node", { type: "integer", minimum: 0 }),
      saved: optional(data<Pick<SavedFiles, "digest" | "files" | "bytes">>("what was saved", { type: "object" })),
      isSeed: optional(data<true>("what was saved comes from a backup, and is on no node yet", { const: true })),
      restored: optional(
        data<Restored>("the files with this digest are there now; local ones were kept beside them", {
          type: "object",
          properties: { kept: { type: "array", maxItems: CHECKPOINT_KEPT_MAX, items: { type: "string" } } },
        }),
      ),
      problem: optional(text("why they are not saved", 1_000)),
      worked: optional(text("the digest of the files with which the resource has started and stayed online", 64)),
    },
  }),
  "resource.rollback": command({
    names: [{ name: "resource rollback", doneMessage: "Rolled back the files of '{resource}'." }],
    api: "POST /resources/:resource/rollback",
    lock: "configuration",
    description: "Go back to an earlier version of the files that follow a resource, and restart it",
    fields: {
      resource,
      version: optional(as("to", count("a version that 'resource show' lists; default: the last that worked"))),
    },
    settles: "online",
  }),
  /** Makes a type known or replaces its description; services send it for modules they find. */
  "type.register": command({
    names: [],
    api: null,
    lock: "none",
    description: "Make a resource type known",
    fields: { type: data<ResourceTypeRecord>("the type", { type: "object" }) },
  }),
};
