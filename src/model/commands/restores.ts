import { FORMER_PHASES } from "../backups/former-data.ts";
import type { Exchange } from "../backups/former-data.ts";
import type { Measure } from "../backups/replacements.ts";
import type { RestoredFrom } from "../objects.ts";
import { command } from "./declaration.ts";
import { choice, data, flag, name, optional, text } from "./field.ts";

const id = text("the id of the former data", 8);

/** Restores send these, and so do the nodes that have former data. */
export const restoreCommands = {
  "restore.link": command({
    names: [],
    api: "POST /restored-roles",
    lock: "configuration",
    description: "Record that a restored role continues another, and has its backups",
    fields: {
      group: name("the restored role"),
      roleId: text("the lasting id of the role that it continues", 256),
      backup: optional(text("the id of the backup that its data came from", 8)),
    },
  }),
  "restore.origin": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Record which cluster this one was restored from",
    fields: { origin: data<RestoredFrom>("that cluster and its backup", { type: "object" }) },
  }),
  "restore.generations": command({
    names: [],
    api: "POST /restored-generations",
    lock: "none",
    description: "Continue the generations of roles above those of the cluster that a backup is from",
    fields: { above: optional(data<number>("its generation at the backup", { type: "integer", minimum: 0 })) },
  }),
  "formerdata.create": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Record what a restore is about to replace",
    fields: {
      id,
      group: name("the role"),
      node: name("the node that has its data"),
      operation: data<number>("the id of the restore's operation", { type: "integer" }),
      exchange: data<Exchange>("what it exchanges", { type: "object" }),
    },
  }),
  "formerdata.set": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Record the progress of a restore, or the size of its former data",
    fields: {
      id,
      phase: optional(choice("how far it is", FORMER_PHASES)),
      isFinished: optional(flag("the restore has succeeded, so the time for which they are kept begins")),
      measures: optional(data<readonly (Measure | null)[]>("their sizes", { type: "array" })),
      isSpaceShort: optional(flag("whether their storage is nearly full")),
      orphanedDirectory: optional(data<string>("the directory of a deleted guest that has them", { type: "string" })),
    },
  }),
  "formerdata.delete": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Forget discarded former data",
    fields: { id },
  }),
};
