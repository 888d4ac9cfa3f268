import { addressBytes, isVersion6 } from "../../model/networks/addresses.ts";
import { u16 } from "./native-numbers.ts";
import { attribute, Flag, message } from "./netlink-messages.ts";
import { decodeNextHop, RouteType } from "./source-routes.ts";

/**
 * Fallback routes as commands of ip(8) and netlink queries: pure. Policy rules select them by port, so heartbeats stay
 * on their own link, and show when it works again.
 */

/** Sends one kind of traffic between two addresses over another network. */
export interface FallbackRoute {
  readonly local: string;
  readonly peer: string;
  readonly protocol: "tcp" | "udp";
  /** Of whichever side listens. */
  readonly port: number;
  /** The peer's address in the other network, and this node's adapter there. */
  readonly gateway: string;
  readonly adapter: string;
}

/** Marks the rules and routes, so that those of an earlier run are found. Addresses have 77 and 78. */
const PROTOCOL = 79;
/** Before the main table (32766). */
const PRIORITY = 3_343;
/** Each gateway has a table. */
const FIRST_TABLE = 3_343_000;
/** Behind the kernel's own entry of the same address. */
const METRIC = 3_343;

/** A shell script that prints what is installed: `FAMILY rule|route DESCRIPTION`. A kernel may lack IPv6. */
export const LIST_SCRIPT = `
for family in -4 -6; do
  ip $family -Numeric -details rule show priority ${PRIORITY} 2> /dev/null |
    sed -n "/ proto ${PROTOCOL}/s/^/$family rule /p"
  ip $family -Numeric route show table all protocol ${PROTOCOL} 2> /dev/null | sed "s/^/$family route /"
done`;

export type Family = "-4" | "-6";

/** The commands that remove what {@link LIST_SCRIPT} has printed. */
export function removalCommands(listing: string, family: Family): string[] {
  return listing.split("\n").flatMap((line) => {
    if (line.startsWith(`${family} rule `)) return [`rule delete priority ${PRIORITY} protocol ${PROTOCOL}`];
    if (!line.startsWith(`${family} route `)) return [];
    const [, table] = / default .* table (\d+)/.exec(line) ?? [];
    return [`route delete ${table === undefined ? localRoute(line.split(" ")[3]!) : `default table ${table}`}`];
  });
}

/** The commands that install the routes of one IP version. */
export function routeCommands(all: readonly FallbackRoute[], family: Family): string[] {
  const routes = all.filter(({ local }) => isVersion6(local) === (family === "-6"));
  const gateways = [...new Set(routes.map(({ gateway }) => gateway))];
  const commands = routes.flatMap(({ local, peer, protocol, port, gateway, adapter }) => {
    const table = `table ${FIRST_TABLE + gateways.indexOf(gateway)} protocol ${PROTOCOL}`;
    const rule = `rule add priority ${PRIORITY} from ${local} to ${peer} ipproto ${protocol}`;
    return [
      // NetworkManager and systemd-networkd remove the addresses of an adapter that has lost its carrier.
      `route replace ${localRoute(local)}`,
      `route replace default via ${gateway} dev ${adapter} ${table}`,
      // VXLAN never sends from its port, but rp_filter looks up the route of an answer.
      ...["dport", "sport"].map((end) => `${rule} ${end} ${port} ${table}`),
    ];
  });
  return [...new Set(commands)];
}

function localRoute(address: string): string {
  return `local ${address} dev lo table local metric ${METRIC} protocol ${PROTOCOL}`;
}

const Lookup = { destination: 1, source: 2, protocol: 27, destinationPort: 29 } as const;
const IP_PROTOCOLS = { tcp: 6, udp: 17 } as const;
const NETLINK_HEADER_BYTES = 16;

/** Asks the kernel where it sends the route's packets now. */
export function lookupRequest({ local, peer, protocol, port }: FallbackRoute): Buffer {
  const [family, bits] = isVersion6(local) ? [10, 128] : [2, 32];
  const body = Buffer.concat([
    Buffer.of(family, bits, bits, 0, 0, 0, 0, 0, 0, 0, 0, 0),
    attribute(Lookup.destination, addressBytes(peer)),
    attribute(Lookup.source, addressBytes(local)),
    attribute(Lookup.protocol, Buffer.of(IP_PROTOCOLS[protocol])),
    attribute(Lookup.destinationPort, Buffer.of(port >> 8, port & 0xff)),
  ]);
  return message(RouteType.get, Flag.request, 1, body);
}

/** Whether the answer to {@link lookupRequest} names the route's gateway. */
export function confirms(answer: Buffer | null, { gateway }: FallbackRoute): boolean {
  if (answer === null || u16(answer, 4) !== RouteType.new) return false;
  const found = decodeNextHop(answer.subarray(NETLINK_HEADER_BYTES))?.gateway;
  return found != null && Buffer.compare(found, addressBytes(gateway)) === 0;
}
