import type { ReplicaChange } from "../replicas/ledger.ts";
import { command } from "./declaration.ts";
import { data, name, optional, text } from "./field.ts";

const group = name("the role");

/** The members of a replicated role are the possible owners of its server, so `resource.set` changes them. */
export const replicaCommands = {
  /** `muster replica promote` first works out what would be lost. */
  "replica.choose": command({
    names: [],
    api: null,
    lock: "running",
    description: "Declare the copy of one member the valid one; commits that only others have are lost",
    fields: {
      group,
      node: name("that member"),
      source: optional(text("if it has no data: the directory that it takes over, or nothing to create them", 4_096)),
    },
  }),
  "replica.rebuild": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Replace the data of a replica with a fresh copy from the primary",
    fields: { group, node: name("the node of the replica") },
  }),
  /** `muster postgresql upgrade` first checks the nodes. */
  "replica.upgrade": command({
    names: [],
    api: null,
    lock: "configuration",
    description: "Have the primary of a replicated role upgrade its data to a new major version",
    fields: {
      group,
      version: data<number>("the new Version of its server", { type: "integer" }),
      programs: text("its new Programs", 1_024),
    },
  }),
  "replica.ledger": command({
    names: [],
    api: null,
    lock: "none",
    description: "Change what the log keeps for the members of a replicated role",
    fields: {
      id: text("of the role", 64),
      node: name("the node that asks"),
      lineage: data<number>("the forced start that its log descends from", { type: "integer" }),
      change: data<ReplicaChange>("what it asks for", { type: "object" }),
    },
  }),
};
