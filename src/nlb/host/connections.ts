import { endianness } from "node:os";
import { addressBytes, normalizeAddress } from "../../model/networks/addresses.ts";
import { bucketOf } from "../core/hash.ts";
import type { ClusterParameters, PortRule } from "../core/parameters.ts";
import { ruleKey, ruleSeed, virtualAddresses } from "../core/parameters.ts";
import type { TrackedConnection } from "../filter/xdp-connections.ts";

/** Parses the kernel's lists of open TCP connections to virtual addresses. Pure. */

/** Sockets that wait for no more data do not count. */
const OVER = { listen: "0A", timeWait: "06", close: "07" } as const;
/** States of a tracked connection that both sides have closed. */
export const ENDED: readonly string[] = ["LAST_ACK", "TIME_WAIT", "CLOSE"];
/** Traffic that no rule covers. */
export const DEFAULT_RULE_KEY = "default";

export interface OpenConnection {
  readonly client: string;
  readonly clientPort: number;
  /** Virtual. */
  readonly address: string;
  readonly port: number;
  /** Where it is passed on to, such as a container; null = a program of this host has it. */
  readonly forwardedTo: string | null;
}

/**
 * `/proc/net/tcp` or `/proc/net/tcp6` as text; only what is for these addresses is parsed, as there may be many others.
 */
export function parseSockets(text: string, virtual: readonly string[]): OpenConnection[] {
  const byHex = new Map(virtual.flatMap((address) => hexOf(address).map((hex) => [hex, address] as const)));
  // Left out by the pattern, because a busy host has tens of thousands of them.
  const over = Object.values(OVER).join("|");
  const pattern = new RegExp(
    `^ *\\d+: (${[...byHex.keys()].join("|")}):([0-9A-F]{4}) ([0-9A-F]+):([0-9A-F]{4}) (?!${over})`,
    "gm",
  );
  return [...text.matchAll(pattern)].map(([, address = "", port = "", client = "", clientPort = ""]) => ({
    client: addressOf(client),
    clientPort: Number.parseInt(clientPort, 16),
    address: byHex.get(address)!,
    port: Number.parseInt(port, 16),
    forwardedTo: null,
  }));
}

/** Forwarded connections have no socket on this host. */
export function forwarded(tracked: readonly TrackedConnection[]): OpenConnection[] {
  return tracked
    .filter(({ server, answersFrom, state }) => answersFrom !== server && !ENDED.includes(state))
    .map(({ client, clientPort, server, serverPort, answersFrom }) => ({
      client,
      clientPort,
      address: server,
      port: serverPort,
      forwardedTo: answersFrom,
    }));
}

/** By rule key, and {@link DEFAULT_RULE_KEY}. */
export function countByRule(
  connections: readonly OpenConnection[],
  cluster: ClusterParameters,
): Record<string, number> {
  const counts: Record<string, number> = { [DEFAULT_RULE_KEY]: 0 };
  for (const rule of cluster.rules) counts[ruleKey(rule)] = 0;
  const virtual = new Set(virtualAddresses(cluster));
  for (const connection of connections) if (virtual.has(connection.address)) counts[keyOf(connection, cluster)]! += 1;
  return counts;
}

/** By the key of each rule that hosts share: the buckets of its connections, each once. */
export function bucketsByRule(
  connections: readonly OpenConnection[],
  cluster: ClusterParameters,
): Record<string, number[]> {
  const shared = new Map(
    cluster.rules
      .filter(({ mode }) => mode === "multiple")
      .map((rule) => [ruleKey(rule), { affinity: rule.affinity, seed: ruleSeed(rule), buckets: new Set<number>() }]),
  );
  for (const connection of connections) {
    const rule = shared.get(keyOf(connection, cluster));
    rule?.buckets.add(bucketOf(addressBytes(connection.client), connection.clientPort, rule.affinity, rule.seed));
  }
  return Object.fromEntries([...shared].map(([key, { buckets }]) => [key, [...buckets]]));
}

/** Key of the rule that covers a connection, or {@link DEFAULT_RULE_KEY}. */
export function keyOf({ address, port }: OpenConnection, { rules }: ClusterParameters): string {
  const covers = (rule: PortRule): boolean => rule.protocol !== "udp" && rule.startPort <= port && port <= rule.endPort;
  const rule =
    rules.find((one) => one.virtualAddress === address && covers(one)) ??
    rules.find((one) => one.virtualAddress === null && covers(one));
  return rule === undefined ? DEFAULT_RULE_KEY : ruleKey(rule);
}

/** As the kernel writes it: words of 32 bits as the machine has them. A socket of IPv6 may have one of IPv4. */
function hexOf(address: string): string[] {
  const bytes = addressBytes(address);
  return bytes.length === 4 ? [hex(bytes), `${MAPPED}${hex(bytes)}`] : [hex(bytes)];
}

const MAPPED = "0000000000000000FFFF0000";

function hex(bytes: Uint8Array): string {
  return swapped(Buffer.from(bytes)).toString("hex").toUpperCase();
}

function addressOf(text: string): string {
  const bytes = swapped(
    Buffer.from(text.startsWith(MAPPED) && text.length === 32 ? text.slice(MAPPED.length) : text, "hex"),
  );
  return bytes.length === 4
    ? bytes.join(".")
    : normalizeAddress([0, 2, 4, 6, 8, 10, 12, 14].map((at) => bytes.readUInt16BE(at).toString(16)).join(":"));
}

function swapped(bytes: Buffer): Buffer {
  return endianness() === "LE" ? bytes.swap32() : bytes;
}
