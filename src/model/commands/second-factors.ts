import { ACCOUNT_LENGTH_MAX, RECOVERY_CODES } from "../logins/second-factors.ts";
import { command } from "./declaration.ts";
import { data, optional, secret, text } from "./field.ts";

const user = text("the user, such as ada or alice@corp", ACCOUNT_LENGTH_MAX);
const owner = data<string>("the owner of the second factor", { type: "string", maxLength: ACCOUNT_LENGTH_MAX });
const HASH = { type: "string", pattern: "^[0-9a-f]{64}$" } as const;
const step = data<number>("the number of a period of 30 seconds since 1970", { type: "integer", minimum: 0 });
const revision = data<string>("the revision of the stored second factor", { type: "string", maxLength: 64 });

/** Users set up a second factor in the console. Administrators reset it, or restore it from a backup. */
export const secondFactorCommands = {
  "second-factor.reset": command({
    names: [
      {
        name: "second-factor reset",
        doneMessage: "User '{user}' now logs in with the password alone, and can then set up a new second factor.",
      },
    ],
    api: "DELETE /second-factors/:user",
    lock: "none",
    description: "Remove the second factor of a user who has lost it",
    fields: { user },
  }),
  "second-factor.set": command({
    names: [],
    api: "POST /second-factors",
    lock: "none",
    description: "Store the second factor of a user, as a restore does",
    fields: {
      user,
      secret: secret(data<string>("the secret of the authenticator app", { type: "string", maxLength: 512 })),
      recoveryHashes: data<readonly string[]>("the SHA-256 of each recovery code", {
        type: "array",
        items: HASH,
        maxItems: RECOVERY_CODES,
      }),
      entryId: optional(data<string>("the id of the user in a directory", { type: "string", maxLength: 128 })),
      lastStep: optional(step),
      replaces: optional(revision),
    },
  }),
  "second-factor.move": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record the new name of a directory's user",
    fields: { owner, revision, user },
  }),
  "second-factor.use": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record that a code was used",
    fields: {
      owner,
      revision,
      user: optional(user),
      step: optional(step),
      recoveryHash: optional(data<string>("the SHA-256 of a recovery code", HASH)),
    },
  }),
};
