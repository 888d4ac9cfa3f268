import { as, field, name, optional } from "../commands/field.ts";
import { answer, procedure } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { shownAs } from "./field.ts";

export interface TokenOutcome extends ProcedureOutcome {
  /** The token. It is shown only once. Empty in a dry run. */
  readonly token: string;
  readonly expiresAtWallMs: number;
}

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const validMs = (description: string, maximum: number) =>
  optional(as("valid", field<number>({ type: "integer", minimum: MINUTE_MS, maximum }, description, "length")));

export const tokenProcedures = {
  "user token": procedure({
    api: "POST /users/:user/token",
    subject: null,
    description: "Create a token for a user, and revoke the previous one",
    fields: {
      user: shownAs("user", name("its name or id")),
      validMs: validMs("how long it is valid, such as 12h; default: 90d", 366 * DAY_MS),
    },
    answers: answer<TokenOutcome>(),
  }),
  "node token": procedure({
    api: "POST /join-tokens",
    subject: null,
    description: "Create a token with which one host can join. Install the same version of Muster there first",
    fields: { validMs: validMs("how long it is valid, such as 30m; default: 1h", 7 * DAY_MS) },
    answers: answer<TokenOutcome>(),
  }),
};
