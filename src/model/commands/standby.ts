import type { StandbyReport, Turn } from "../standby/pairing.ts";
import type { PairingChange } from "../standby/shapes.ts";
import { command } from "./declaration.ts";
import { choice, data, name, optional, secret, text } from "./field.ts";

const change = data<PairingChange>("the other site, and settings", { type: "object" });
const sharedSecret = secret(text("the secret of the link", 1_024));

/** The procedures of `muster standby` send these, and so does the link between the sites. */
export const standbyCommands = {
  "standby.open": command({
    names: [],
    api: null,
    lock: "none",
    description: "Begin a pairing, or replace its token",
    fields: {
      id: text("the id of the pairing", 64),
      side: choice("the part of this cluster", ["active", "standby"] as const),
      secret: sharedSecret,
      change,
    },
  }),
  "standby.set": command({
    names: [],
    api: null,
    lock: "none",
    description: "Change the settings of the pairing, or what is known of the other site",
    fields: { change, secret: optional(sharedSecret) },
  }),
  "standby.note": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record the progress of the standby",
    fields: {
      term: data<number>("the term in which it was found", { type: "integer" }),
      change: data<Partial<StandbyReport>>("the findings", { type: "object" }),
    },
  }),
  "standby.turn": command({
    names: [],
    api: null,
    lock: "none",
    description: "Change which site serves",
    fields: { turn: data<Turn>("what has happened", { type: "object" }) },
  }),
  "standby.choose": command({
    names: [],
    api: null,
    lock: "none",
    description: "Promote a copy of a database that still follows the other site",
    fields: { group: name("the role"), node: name("the node with the newest copy") },
  }),
  "standby.backup": command({
    names: [],
    api: null,
    lock: "none",
    description: "Make the backups for the standby now",
    fields: { attempt: optional(data<number>("the switchover whose last backups they are", { type: "integer" })) },
  }),
  "standby.close": command({ names: [], api: null, lock: "none", description: "Stop the pairing", fields: {} }),
};
