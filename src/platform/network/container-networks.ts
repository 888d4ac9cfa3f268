/**
 * The names by which the rest of a node recognizes the private networks of containers, which src/drivers/containers
 * creates.
 */

/** In memory. It has a directory for each network that exists now, and the links that claim their numbers. */
export const CONTAINERS_DIRECTORY = "/run/muster-containers";
/** The name of a bridge is this and the number of its network. */
export const BRIDGES = "muster-c";

export const FORWARDS_4 = "/proc/sys/net/ipv4/ip_forward";
/** Exists if the node did not forward IPv4 before it had containers. It outlasts them, as forwarding does. */
export const WAS_NO_ROUTER = "/run/muster-was-no-router";

export function isContainerBridge(adapter: string): boolean {
  return adapter.startsWith(BRIDGES) && /^\d+$/.test(adapter.slice(BRIDGES.length));
}

/** The file in the directory of a container that has its {@link Forwarding} as JSON. */
export const FORWARDING_FILE = "forwarding.json";
export const FORWARDING_FILES = `${CONTAINERS_DIRECTORY}/*/members/*/${FORWARDING_FILE}`;

/** How TCP connections to the addresses of a role reach a container. */
export interface Forwarding {
  /** A process in its network namespace. */
  readonly processId: number;
  /** Each address of the role, and the private one that it is translated to. */
  readonly addresses: readonly { readonly outside: string; readonly inside: string }[];
  /** The published ports from `first` to `last` lead to those from `inside` on. */
  readonly ports: readonly { readonly first: number; readonly last: number; readonly inside: number }[];
}
