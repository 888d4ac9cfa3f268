import { isVersion6 } from "../../model/networks/addresses.ts";
import { TUNNEL_PREFIX } from "../../model/networks/tunnels.ts";
import { gateTable } from "./gate-rules.ts";
import { chain, hook, quotable } from "./ruleset-text.ts";

/**
 * The port filter as nftables text (docs/how-to/firewall.md): pure. It keeps all but the nodes from the ports of
 * storage and migrations. What it accepts still has to pass the administrator's own tables.
 */

/** One way in which other nodes reach this one. */
export interface Route {
  /** Of this node. */
  readonly address: string;
  /** The addresses that may send to it. */
  readonly peers: readonly string[];
  /** The adapters of this node in the network of `address`. Empty = it is on none that leads to another machine. */
  readonly adapters: readonly string[];
  /** Those of `peers` whose packets must pass a tunnel, in both directions. */
  readonly tunnelled?: readonly string[];
  /** Peers whose packets arrive on another adapter, for as long as their first network has failed. */
  readonly rerouted?: readonly { readonly peer: string; readonly adapter: string }[];
}

export type FilteredPort =
  /** The socket of VXLAN listens on all addresses, and serves all segments. `route` null = no node may send. */
  | { readonly kind: "vxlan"; readonly port: number; readonly vni: number; readonly route: Route | null }
  /** A TCP port that only root or the kernel of a node connects to. */
  | { readonly kind: "privileged"; readonly port: number; readonly route: Route }
  /** TCP ports that outgoing connections use too, so only requests for a connection are filtered. */
  | { readonly kind: "ephemeral"; readonly ports: readonly number[]; readonly route: Route };

/** The kernel has this chain for as long as it has the table. */
export const PORT_FILTER_CHAIN = "input";
/** Before the usual filters (0), so that their connection tracking confirms nothing that is dropped here. */
const PRIORITY = -10;
const CONNECTS = "tcp flags & (syn | ack) == syn";
/** After the 8 bytes of UDP and 4 of VXLAN's flags. */
const VNI = "@th,96,24";
const TUNNELS = `"${TUNNEL_PREFIX}*"`;

/** The name of a cluster's table, in the family `inet`. */
export function portFilterTable(cluster: string): string {
  return `${gateTable(cluster)}_ports`;
}

/** Replaces the table in one transaction. Without ports, it only removes it. */
export function portFilterText(table: string, ports: readonly FilteredPort[]): string {
  const removal = [`add table inet ${table}`, `delete table inet ${table}`];
  if (ports.length === 0) return removal.join("\n");
  const rules = ports.map((port, at) => rulesOf(port, `route${at}`));
  const all = (kind: keyof Rules): string[] => [...new Set(rules.flatMap((one) => one[kind]))];
  return [
    ...removal,
    `table inet ${table} {`,
    ...ports.flatMap(({ route }, at) => (route === null ? [] : chain(`route${at}`, routeRules(route)))),
    // Several entries may have one port, so none drops before all could accept.
    ...hook(PORT_FILTER_CHAIN, PRIORITY, [...all("admitted"), ...all("refused").map(dropping)]),
    ...hook("output", PRIORITY, all("sent").map(dropping)),
    ...hook("forward", PRIORITY, all("forwarded").map(dropping)),
    "}",
  ].join("\n");
}

interface Rules {
  readonly admitted: readonly string[];
  /** The other three are matches for packets that are dropped. */
  readonly refused: readonly string[];
  readonly sent: readonly string[];
  readonly forwarded: readonly string[];
}

function rulesOf(one: FilteredPort, routeChain: string): Rules {
  const admit = (match: string): string => `${match} jump ${routeChain}`;
  if (one.kind === "vxlan") {
    const port = `udp dport ${one.port}`;
    if (one.route === null) return { admitted: [], refused: [port], sent: [], forwarded: [] };
    const admitted = [admit(`${port} ${VNI} ${one.vni} ${destination(one.route)}`)];
    return { admitted, refused: [port], ...impostors(port, one.route, [port]) };
  }
  const to = destination(one.route);
  if (one.kind === "ephemeral") {
    const refused = one.ports.length === 0 ? [] : [`tcp dport ${setOf(one.ports)} ${to} ${CONNECTS}`];
    return { admitted: refused.map(admit), refused, sent: [], forwarded: [] };
  }
  const connects = `tcp dport ${one.port} ${CONNECTS}`;
  const from = `${headerOf(one.route)} saddr ${setOf(nodesOf(one.route))}`;
  // Other packets of strangers are left to TCP: they may answer a program that got this port for a connection.
  const ends = ["dport", "sport"].map((end) => `tcp ${end} ${one.port}`);
  const refused = [`${connects} ${to}`, ...ends.map((end) => `${end} ${to} ${from}`)];
  return { admitted: refused.map(admit), refused, ...impostors(connects, one.route, ends) };
}

/**
 * The other nodes trust this node's address. Its local users have that too, and so has what it masquerades.
 *
 * @param all matches every packet of the port
 */
function impostors(match: string, route: Route, all: readonly string[]): Pick<Rules, "sent" | "forwarded"> {
  const header = headerOf(route);
  const nodes = setOf(nodesOf(route));
  const toNode = `${match} ${header} daddr ${nodes}`;
  const sent = [`${toNode} meta skuid != 0`, ...all.flatMap((one) => leaks(one, route))];
  return { sent, forwarded: [`${toNode} ${header} saddr != ${nodes}`] };
}

/** Packets that would leave unencrypted, because their tunnel or its rule is missing. */
function leaks(match: string, route: Route): string[] {
  const { address, tunnelled = [], rerouted = [] } = route;
  const peers = tunnelled.filter((one) => !rerouted.some(({ peer }) => peer === one));
  const header = headerOf(route);
  const ends = `${header} saddr ${address} ${header} daddr ${setOf(peers)}`;
  return peers.length === 0 ? [] : [`${match} ${ends} oifname != ${TUNNELS}`];
}

function routeRules(route: Route): string[] {
  const from = `${headerOf(route)} saddr ${setOf(nodesOf(route).filter((one) => !route.tunnelled?.includes(one)))}`;
  const named = quotable(route.adapters);
  const routes = [
    // The adapter that has the address now, even if the cluster has not yet heard that it has moved to a bridge.
    "fib daddr . iif type local",
    ...(named.length === 0 ? [] : [`iifname ${setOf(named)}`]),
    // An address on a loopback or dummy adapter is reached over whichever adapter leads back to the sender.
    ...(route.adapters.length === 0 ? ["fib saddr . iif oif exists"] : []),
  ];
  const rerouted = (route.rerouted ?? []).flatMap(({ peer, adapter }) =>
    quotable([adapter]).map((name) => `${headerOf(route)} saddr ${peer} iifname ${name} accept`),
  );
  // WireGuard has checked that the source belongs to the node whose key it has.
  const tunnel = `${headerOf(route)} saddr ${setOf(nodesOf(route))} iifname ${TUNNELS} accept`;
  return ['iif "lo" accept', tunnel, ...routes.map((path) => `${from} ${path} accept`), ...rerouted];
}

function nodesOf({ address, peers }: Route): string[] {
  return [address, ...peers.filter((peer) => isVersion6(peer) === isVersion6(address))];
}

function headerOf({ address }: Route): string {
  return isVersion6(address) ? "ip6" : "ip";
}

function destination(route: Route): string {
  return `${headerOf(route)} daddr ${route.address}`;
}

function dropping(match: string): string {
  return `${match} counter drop`;
}

function setOf(elements: readonly (string | number)[]): string {
  return `{ ${[...new Set(elements)].join(", ")} }`;
}
