import { SocketAddress } from "node:net";
import { addressBytes, isVersion6 } from "../../model/networks/addresses.ts";
import { u16 } from "./native-numbers.ts";
import { attribute, Flag, message } from "./netlink-messages.ts";
import { decodeNextHop, RouteType } from "./source-routes.ts";

/**
 * The routes into tunnels and over fallback networks, as commands of ip(8) and netlink queries: pure. Policy rules
 * select them by port, so heartbeats stay on their own link, and show when it works again.
 */

/** Sends one kind of traffic between two addresses through a tunnel, over another network, or both. */
export interface FallbackRoute {
  readonly local: string;
  readonly peer: string;
  readonly protocol: "tcp" | "udp";
  /** Of whichever side listens. */
  readonly port: number;
  /** The peer's address in the network that carries it, and the adapter that it leaves by. */
  readonly gateway: string;
  readonly adapter: string;
  /** The port of this node's tunnel device, which is `adapter`; absent = the packets are plain. */
  readonly tunnel?: number;
}

/** Marks the rules and routes, so that those of an earlier run are found. Addresses have 77 and 78. */
const PROTOCOL = 79;
/** Before the main table (32766). */
const PRIORITY = 3_343;
/** Each gateway has a table, and so has each tunnel device. */
const FIRST_TABLE = 3_343_000;
const FIRST_TUNNEL_TABLE = 3_340_000;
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

export function tunnelTable(port: number): number {
  return FIRST_TUNNEL_TABLE + port;
}

/** Rules and routes of one IP version. Each is the arguments that add it, by a key that a listing has too. */
export type Entries = ReadonlyMap<string, string>;
type Entry = readonly [key: string, command: string];

const RULE = /^\S+ rule .*\sfrom (\S+) to (\S+) ipproto (\S+) ([sd]port) (\d+)\S* lookup (\d+)/;

/** What {@link LIST_SCRIPT} has printed. */
export function listedEntries(listing: string, family: Family): Entries {
  const entries = listing.split("\n").flatMap((line): Entry[] => {
    if (!line.startsWith(family)) return [];
    const [, from, to, protocol, end, port, table] = RULE.exec(line) ?? [];
    if (from !== undefined)
      return [ruleEntry(from, to!, Number(protocol!.replace(/\D/g, "")), `${end} ${port}`, table!)];
    const [, routed] = / default .* table (\d+)/.exec(line) ?? [];
    if (routed !== undefined) return [[`route default table ${routed}`, ""]];
    return line.includes(" route ") ? [localEntry(line.split(" ")[3]!)] : [];
  });
  return new Map(entries);
}

export function entriesOf(all: readonly FallbackRoute[], family: Family): Entries {
  const routes = all.filter(({ local }) => isVersion6(local) === (family === "-6"));
  const gateways = [...new Set(routes.flatMap(({ gateway, tunnel }) => (tunnel === undefined ? gateway : [])))];
  const entries = routes.flatMap(({ local, peer, protocol, port, gateway, adapter, tunnel }) => {
    const table = tunnel === undefined ? FIRST_TABLE + gateways.indexOf(gateway) : tunnelTable(tunnel);
    const route = `route replace default via ${gateway} dev ${adapter} table ${table} protocol ${PROTOCOL}`;
    return [
      // NetworkManager and systemd-networkd remove the addresses of an adapter that has lost its carrier.
      ...(gateway === peer ? [] : [localEntry(local)]),
      // The route of a tunnel is made with its device.
      ...(tunnel === undefined ? [[`route default table ${table}`, route] as const] : []),
      // VXLAN never sends from its port, but rp_filter looks up the route of an answer.
      ...["dport", "sport"].map((end) => ruleEntry(local, peer, IP_PROTOCOLS[protocol], `${end} ${port}`, table)),
    ];
  });
  return new Map(entries);
}

/** The new entries come first, and what stays is not touched, so no packet is ever without its rule. */
export function changeCommands(before: Entries, after: Entries): string[] {
  const added = [...after].flatMap(([key, command]) => (before.get(key) === command ? [] : command));
  const removed = [...before.keys()].filter((key) => !after.has(key));
  return [...added, ...removed.map((key) => key.replace(" ", " delete "))];
}

function ruleEntry(from: string, to: string, protocol: number, port: string, table: number | string): Entry {
  const selectors = `from ${canonicalAddress(from)} to ${canonicalAddress(to)} ipproto ${protocol} ${port}`;
  const rule = `priority ${PRIORITY} ${selectors} table ${table} protocol ${PROTOCOL}`;
  return [`rule ${rule}`, `rule add ${rule}`];
}

function localEntry(address: string): Entry {
  const route = `local ${canonicalAddress(address)} dev lo table local metric ${METRIC} protocol ${PROTOCOL}`;
  return [`route ${route}`, `route replace ${route}`];
}

/** One spelling for both the log's addresses and those that ip(8) prints. */
function canonicalAddress(address: string): string {
  return isVersion6(address) ? new SocketAddress({ address, family: "ipv6" }).address : address;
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

/**
 * Whether the answer to {@link lookupRequest} names the route's gateway, or its tunnel.
 *
 * @param adapterIndex of the route's adapter
 */
export function confirms(answer: Buffer | null, { gateway, tunnel }: FallbackRoute, adapterIndex: number): boolean {
  if (answer === null || u16(answer, 4) !== RouteType.new) return false;
  const found = decodeNextHop(answer.subarray(NETLINK_HEADER_BYTES));
  if (tunnel !== undefined) return found?.link === adapterIndex;
  return found?.gateway != null && Buffer.compare(found.gateway, addressBytes(gateway)) === 0;
}
