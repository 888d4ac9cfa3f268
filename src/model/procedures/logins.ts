import { field, flag, name, optional, secret } from "../commands/field.ts";
import { PASSWORD_LENGTH_MAX, PASSWORD_LENGTH_MIN } from "../logins/identities.ts";
import { procedure } from "./declaration.ts";
import { line } from "./field.ts";

/** Passwords and realms: docs/how-to/login.md. */
export const loginProcedures = {
  "user password": procedure({
    api: "POST /users/:user/password",
    subject: null,
    description: "Set the password with which a user logs in to the console",
    fields: {
      user: name("the user"),
      password: optional(
        secret(
          field<string>(
            { type: "string", maxLength: PASSWORD_LENGTH_MAX },
            `at least ${PASSWORD_LENGTH_MIN} characters. Only its hash is stored`,
            "text",
          ),
        ),
      ),
      remove: optional(flag("remove the password instead")),
    },
  }),
  "realm test": procedure({
    api: "POST /realms/:realm/test",
    subject: null,
    description: "Check the settings of a realm from every node",
    fields: {
      realm: name("the realm"),
      account: optional(line("a login name in the directory, whose groups and rights are shown")),
    },
  }),
};
