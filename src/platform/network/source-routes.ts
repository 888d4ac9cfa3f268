import { addressBytes } from "../../model/networks/addresses.ts";
import type { Subnet } from "../../model/networks/subnets.ts";
import { putU32, u32 } from "./native-numbers.ts";
import { ADDRESS_PROTOCOL, Flag, attribute, attributesOf, message } from "./netlink-messages.ts";

/** Encodes and decodes the rtnetlink messages for routes that have a role's IPv4 address as their source. No I/O. */

export const RouteType = { new: 24, get: 26 } as const;
const ROUTE_BYTES = 12;
const RouteAttribute = { destination: 1, from: 2, outgoing: 4, gateway: 5, source: 7 } as const;
const FAMILY_IPV4 = 2;
const TABLE_MAIN = 254;
const UNICAST = 1;
const Scope = { universe: 0, link: 253 } as const;

/** The adapter and the gateway that the kernel would use for a destination. */
export interface NextHop {
  readonly link: number;
  /** The next router; null = the destination is on the network of the adapter itself. */
  readonly gateway: Uint8Array | null;
}

/** Asks where packets from an address of this machine to a destination go now. The address may have its own gateway. */
export function nextHopRequest(sequence: number, source: string, { address, prefix, length }: Subnet): Buffer {
  const first = addressBytes(length === 32 ? address : prefix.split("/")[0]!);
  // The first address of a subnet may be one for broadcasts.
  if (length < 32) first[3]! += 1;
  return message(
    RouteType.get,
    Flag.request | Flag.acknowledge,
    sequence,
    Buffer.concat([
      header({ length: 32, fromLength: 32, scope: Scope.universe }),
      attribute(RouteAttribute.destination, first),
      attribute(RouteAttribute.from, addressBytes(source)),
    ]),
  );
}

/** The next hop in the kernel's answer; null = the destination has no route, or is this machine. */
export function decodeNextHop(body: Buffer): NextHop | null {
  const attributes = attributesOf(body.subarray(ROUTE_BYTES));
  const outgoing = attributes.get(RouteAttribute.outgoing);
  if (body.length < ROUTE_BYTES || body[7] !== UNICAST || outgoing?.length !== 4) return null;
  return { link: u32(outgoing, 0), gateway: attributes.get(RouteAttribute.gateway) ?? null };
}

/**
 * A route to a destination with an address of this machine as the source. The kernel takes it away with the address. It
 * goes before others to the same destination.
 */
export function sourceRouteRequest(sequence: number, source: string, to: Subnet, { link, gateway }: NextHop): Buffer {
  const outgoing = Buffer.alloc(4);
  putU32(outgoing, link, 0);
  return message(
    RouteType.new,
    Flag.request | Flag.acknowledge | Flag.create,
    sequence,
    Buffer.concat([
      header({ length: to.length, scope: gateway === null ? Scope.link : Scope.universe }),
      attribute(RouteAttribute.destination, addressBytes(to.prefix.split("/")[0]!)),
      attribute(RouteAttribute.outgoing, outgoing),
      attribute(RouteAttribute.source, addressBytes(source)),
      ...(gateway === null ? [] : [attribute(RouteAttribute.gateway, gateway)]),
    ]),
  );
}

/** The lengths are those of the prefixes of the destination and the source. */
function header({ length, fromLength = 0, scope }: { length: number; fromLength?: number; scope: number }): Buffer {
  return Buffer.from([FAMILY_IPV4, length, fromLength, 0, TABLE_MAIN, ADDRESS_PROTOCOL, scope, UNICAST, 0, 0, 0, 0]);
}
