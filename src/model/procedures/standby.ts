import { as, field, flag, name, optional, secret, text } from "../commands/field.ts";
import type { RehearsedRole } from "../standby/rehearsal.ts";
import { answer, procedure } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { integer, line, repeated, shownAs } from "./field.ts";
import type { TokenOutcome } from "./tokens.ts";

export interface StandbyTestOutcome extends ProcedureOutcome {
  /** Empty in a dry run. */
  readonly roles: readonly RehearsedRole[];
}

const MINUTE_MS = 60_000;
const maxAge = { type: "integer", minimum: MINUTE_MS, maximum: 31 * 24 * 60 * MINUTE_MS };

export const standbyProcedures = {
  "standby token": procedure({
    api: "POST /standby-tokens",
    subject: null,
    description: "Create the token with which another cluster becomes the standby of this one",
    fields: {
      target: optional(shownAs("target", name("a backup target that both sites reach; default: the only one"))),
    },
    answers: answer<TokenOutcome>(),
    help: "The newest token is valid for one hour and one standby, which gets all data and secrets of this cluster.",
  }),
  "standby pair": procedure({
    api: "POST /standby-pairings",
    subject: null,
    description: "Make this cluster the standby of another, or change the settings of a standby",
    arguments: ["token"],
    fields: {
      token: optional(shownAs("token", secret(text("from 'standby token' at the first site", 16_384)))),
      map: optional(
        repeated(shownAs("old=new", line("the addresses that the roles get here, such as 10.0.0.0/24=10.9.0.0/24"))),
      ),
      maxAgeMs: optional(as("max-age", field<number>(maxAge, "older data are an alert; default: 20m", "length"))),
      testDays: optional(
        shownAs("days", integer("run 'standby test' this often; default: 0 = never", { minimum: 0, maximum: 366 })),
      ),
      keepIn: optional(
        shownAs("target", name("a backup target of this site for earlier states; default with one node: its own disk")),
      ),
      target: optional(shownAs("target", name("a backup target of this site that leads to the first site's backups"))),
    },
    help: `Without a token, it also makes a first site that has returned after a promotion the standby. Examples:
  muster standby pair TOKEN --map 10.0.0.0/24=10.9.0.0/24
  muster standby pair --test-days 7`,
  }),
  "standby test": procedure({
    api: "POST /standby-tests",
    subject: null,
    description: "Start copies of all roles in an isolated network, check them as a client would, and remove them",
    fields: {},
    answers: answer<StandbyTestOutcome>(),
    help: "Run it at the standby. For a schedule: muster standby pair --test-days 7",
  }),
  "standby promote": procedure({
    api: "POST /standby-promotions",
    subject: null,
    description: "Start the roles at this standby, because the first site is lost",
    fields: { force: optional(flag("do it. Without this, it only states what would be lost")) },
    waits: true,
    help: "If the first site still answers, use 'standby switchover', which loses nothing.",
  }),
  "standby switchover": procedure({
    api: "POST /standby-switchovers",
    subject: null,
    description: "Move all roles to this standby without loss, and make the other site the standby",
    fields: { force: optional(flag("continue although a role could not start here. Its data still come along")) },
    waits: true,
    help: "Run it at the site that is to serve. It is also the way back.",
  }),
  "standby unpair": procedure({
    api: "DELETE /standby-pairings",
    subject: null,
    description: "Stop the pairing. The standby keeps its roles and their data, stopped",
    fields: {},
  }),
};
