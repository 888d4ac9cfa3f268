import { createSocket } from "node:dgram";
import type { Socket } from "node:dgram";

export const FAMILIES = ["IPv4", "IPv6"] as const;
export type Family = (typeof FAMILIES)[number];

/** @param address is known to be one */
export function familyOf(address: string): Family {
  return address.includes(":") ? "IPv6" : "IPv4";
}

/** A socket for one family that sends to addresses, never to names: Node would look up each of them each time. */
export function udpSocket(family: Family, { reuseAddr = false } = {}): Socket {
  const number = family === "IPv4" ? 4 : 6;
  return createSocket({
    type: `udp${number}`,
    reuseAddr,
    ipv6Only: number === 6,
    lookup: (address, _options, done) => done(null, address, number),
  });
}
