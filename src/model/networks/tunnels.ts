/** The WireGuard tunnels that carry replication, volumes and CTDB between the nodes (docs/design/networks.md). */

/** The functional level from which storage traffic is encrypted. */
export const TUNNEL_LEVEL = 8;

/** A node has one tunnel device for each of its addresses that carries storage traffic, and each takes one port. */
export const TUNNEL_PORTS = { first: 3_347, last: 3_354 } as const;

/** The names of the devices begin with this. */
export const TUNNEL_PREFIX = "muster-wg";

/** What WireGuard adds to a packet over IPv6. Over IPv4 it is 20 bytes less. */
export const TUNNEL_HEADER_BYTES = 80;

/** `switching` = the nodes set the tunnels up and try them, while the traffic is still plain. */
export type Protection = "plain" | "switching" | "tunnel";

/** A node's tunnel device, as the other nodes need to know it. */
export interface TunnelEnd {
  readonly address: string;
  /** UDP. */
  readonly port: number;
  /** In base64. */
  readonly publicKey: string;
}

export function tunnelDevice(port: number): string {
  return `${TUNNEL_PREFIX}${port - TUNNEL_PORTS.first}`;
}
