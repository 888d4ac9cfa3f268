import type { ErrorDefinition } from "./definition.ts";

/** Network load balancing (Windows' return codes: src/nlb/core/states.ts). */
export const nlbErrors = {
  MUSTER_NLB_RULE_OVERLAP: {
    httpStatus: 409,
    exitCode: 65,
    message: "{field}: port rule '{rule}' overlaps with '{other}': they share the address, a port and a protocol.",
    next: "Change the ports, the protocol or the address of one of them.",
  },
  MUSTER_NLB_NO_HOST: {
    httpStatus: 409,
    exitCode: 78,
    message: "This machine is not a host of a load balancing cluster: {path} has no configuration.",
    next:
      "Create a cluster: muster nlb create --adapter NAME --address ADDRESS/LENGTH. Or join one: muster nlb " +
      "join TOKEN --adapter NAME",
  },
  MUSTER_NLB_HOST_EXISTS: {
    httpStatus: 409,
    exitCode: 73,
    message: "This machine is already a host of a load balancing cluster: {path}.",
    next: "Remove it first: muster nlb host remove. Or choose another directory: --directory PATH",
  },
  MUSTER_NLB_HOST_UNKNOWN: {
    httpStatus: 404,
    exitCode: 105,
    message: "Host '{host}' does not respond.",
    next: "Hosts: muster nlb host list",
  },
  MUSTER_NLB_HOST_SILENT: {
    httpStatus: 503,
    exitCode: 102,
    message: "Host {host} does not answer: {problem}.",
    next: "On that machine, start it: muster nlb host start",
  },
  MUSTER_NLB_STILL: {
    httpStatus: 504,
    exitCode: 124,
    message: "Host {host} accepted the command, but is still {state}. {reason}",
    next: "See: muster nlb why {host}. To wait longer, add --timeout 10m.",
  },
  MUSTER_NLB_STOPPED: {
    httpStatus: 409,
    exitCode: 113,
    message: "Load balancing is stopped on host {host}.",
    next: "Start it: muster nlb host start {host}",
  },
  MUSTER_NLB_SUSPENDED: {
    httpStatus: 409,
    exitCode: 113,
    message: "Load balancing is suspended on host {host}. Until it is resumed, it accepts no other command.",
    next: "Resume it: muster nlb host resume {host}",
  },
  MUSTER_NLB_SERVES: {
    httpStatus: 409,
    exitCode: 113,
    message: "Load balancing cluster {cluster} serves {addresses} on hosts {hosts}.",
    next: "For a preview, add --dry-run. To delete the cluster and close all connections, add --force.",
  },
  MUSTER_NLB_DRAINING: {
    httpStatus: 409,
    exitCode: 113,
    message: "Host {host} is draining: its port rules cannot be changed one by one.",
    next: "Start it again (muster nlb host start {host}), or wait until it has stopped.",
  },
} as const satisfies Record<string, ErrorDefinition>;
