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
