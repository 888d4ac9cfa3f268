import type { ErrorDefinition } from "./definition.ts";

/** Logins and realms. */
export const loginErrors = {
  MUSTER_LOGIN_REFUSED: {
    httpStatus: 401,
    exitCode: 77,
    message: "The login was refused: {problem}.",
    next: "Try again. An administrator finds the reason with: muster audit",
  },
  MUSTER_LOGIN_LIMIT: {
    httpStatus: 429,
    exitCode: 77,
    message: "Too many logins have failed.",
    next: "Wait five minutes. Root on a node gets a login link with: muster console",
  },
  MUSTER_LOGOUT_INCOMPLETE: {
    httpStatus: 503,
    exitCode: 75,
    message:
      "You are logged out at {node}, but it could not notify the other nodes. " +
      "They accept a copy of this session until it can, which takes a quorum.",
    next: "The node keeps trying while it runs. If it restarts first, a new password or token revokes the session.",
  },
  MUSTER_CODE_REQUIRED: {
    httpStatus: 401,
    exitCode: 77,
    message: "This user has a second factor, so the login needs a code.",
    next: "Enter the code from the authenticator app, or a recovery code.",
  },
  MUSTER_CODE_REFUSED: {
    httpStatus: 401,
    exitCode: 77,
    message: "The code is wrong, or has been used already. Try the next one, and check the clock of your device.",
    next: "Without the device, use a recovery code. Root on a node can run: muster second-factor reset USER",
  },
  MUSTER_CODES_LOCKED: {
    httpStatus: 429,
    exitCode: 77,
    message: "Too many wrong codes were entered with this password. Wait {wait}, or use a recovery code.",
    next: "If you did not enter them, another person knows the password. Change it.",
  },
  MUSTER_SECOND_FACTOR_NOT_FOUND: {
    httpStatus: 404,
    exitCode: 105,
    message: "There is no second factor for a user named '{name}'.",
    next: "Users who have one: muster second-factor list",
  },
  MUSTER_REALM_NOT_FOUND: {
    httpStatus: 404,
    exitCode: 105,
    message: "There is no realm named '{name}'.",
    next: "Realms: muster realm list",
  },
  MUSTER_REALM_FAILED: {
    httpStatus: 502,
    exitCode: 69,
    message: "Realm '{name}' does not work: {problem}.",
    next: "Check its server, and its settings in: muster realm list --json",
  },
} as const satisfies Record<string, ErrorDefinition>;
