import type { ErrorDefinition } from "./definition.ts";

/** Active Directory. */
export const domainErrors = {
  MUSTER_DOMAIN_UNREACHABLE: {
    httpStatus: 503,
    exitCode: 69,
    message: "No controller of the domain {domain} can be reached: {problem}.",
    next: "The name servers of each node must resolve the domain. Check with: dig SRV _ldap._tcp.dc._msdcs.{domain}",
  },
  MUSTER_DOMAIN_LOGON: {
    httpStatus: 409,
    exitCode: 77,
    message: "The domain {domain} refuses the logon of {user}: {problem}.",
    next: "Check the user, the password and the clock of this node with: kinit {principal}",
  },
  MUSTER_DOMAIN_RIGHT_MISSING: {
    httpStatus: 409,
    exitCode: 77,
    message: "{user} lacks the right {right} on {object}.",
    next: "Grant that right, or prestage the computer {name}: create it disabled, and give {user} full control of it.",
  },
  MUSTER_DOMAIN_NAME_IN_USE: {
    httpStatus: 409,
    exitCode: 65,
    message: "The name {name} is in use in the domain: {holder}.",
    next: "Choose another name. If this one is no longer used, {remedy}.",
  },
  MUSTER_DOMAIN_REFUSED: {
    httpStatus: 409,
    exitCode: 1,
    message: "The domain controller {controller} did not {action}: {problem}.",
    next: "See the log of the controller, and: muster cluster domain",
  },
  MUSTER_DOMAIN_NOT_JOINED: {
    httpStatus: 409,
    exitCode: 113,
    message: "{what} is not in a domain.",
    next: "To join one: muster cluster join-domain DOMAIN --user USER",
  },
  MUSTER_DOMAIN_CHANGED: {
    httpStatus: 409,
    exitCode: 113,
    message: "The cluster's domain account was changed by another request.",
    next: "See: muster cluster domain. Then repeat the command.",
  },
} as const satisfies Record<string, ErrorDefinition>;
