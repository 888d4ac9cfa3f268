import { name, optional, reversible } from "../commands/field.ts";
import { shareCommands } from "../commands/shares.ts";
import { procedure, subject } from "./declaration.ts";

const role = optional(name("the file server, if there are several"));
const ofShare = { arguments: ["share"], waits: true } as const;
const ofUser = { arguments: ["user"], waits: true } as const;

/** The description and fields of the command that a procedure sends. */
function sending<Verb extends keyof typeof shareCommands>(verb: Verb) {
  const { description, fields } = shareCommands[verb];
  return { description, fields: { ...(fields as Omit<(typeof shareCommands)[Verb]["fields"], "role">), role } };
}

const set = sending("share.set");

/** Each chooses the file server, sends one command, and waits until the server has applied it. */
export const shareProcedures = {
  "share add": procedure({
    ...ofShare,
    ...sending("share.add"),
    api: "POST /shares",
    subject: subject("file server", "configuration", "role"),
    help: `Examples:
  muster share add docs --write everyone
  muster share add accounts --write @finance --read bob
  muster share add builds --protocol nfs --write 10.0.0.0/24`,
  }),
  "share set": procedure({
    ...ofShare,
    ...set,
    api: "PATCH /shares/:share",
    subject: subject("file server", "configuration", "role"),
    fields: { ...set.fields, rootAccess: reversible("no-root-access", set.fields.rootAccess) },
  }),
  "share rename": procedure({
    ...ofShare,
    ...sending("share.rename"),
    arguments: ["share", "name"],
    api: "POST /shares/:share/rename",
    subject: subject("file server", "configuration", "role"),
  }),
  "share remove": procedure({
    ...ofShare,
    ...sending("share.remove"),
    api: "DELETE /shares/:share",
    subject: subject("file server", "configuration", "role"),
  }),
  "share user add": procedure({
    ...ofUser,
    ...sending("share.user-add"),
    api: "POST /share-users",
    subject: subject("file server", "configuration", "role"),
  }),
  "share user set": procedure({
    ...ofUser,
    ...sending("share.user-set"),
    api: "PATCH /share-users/:user",
    subject: subject("file server", "configuration", "role"),
  }),
  "share user remove": procedure({
    ...ofUser,
    ...sending("share.user-remove"),
    api: "DELETE /share-users/:user",
    subject: subject("file server", "configuration", "role"),
  }),
};
