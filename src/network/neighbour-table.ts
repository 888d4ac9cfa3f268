import { readFileSync } from "node:fs";

/** Machines beside the cluster's own that an adapter reaches: its gateway, and those that it spoke with lately. */

/** So many are asked at once. */
const NEIGHBOURS_MAX = 4;

/** This machine's neighbors; none when the kernel does not show them. */
export function machineNeighbours(adapter: string, by: "gateway" | "neighbour"): readonly string[] {
  try {
    const table = by === "gateway" ? "" : readFileSync("/proc/net/arp", "utf8");
    return neighboursOf(adapter, readFileSync("/proc/net/route", "utf8"), table);
  } catch {
    return [];
  }
}

/** IPv4 addresses to ask over each adapter, gateways first, from the text of /proc/net/route and /proc/net/arp. */
export function neighboursOf(adapter: string, routes: string, table: string): readonly string[] {
  const USES_GATEWAY = 2;
  const IS_KNOWN = 2;
  const rowsOf = (text: string): string[][] =>
    text
      .split("\n")
      .slice(1)
      .map((line) => line.trim().split(/\s+/));
  const gateways = rowsOf(routes)
    .filter(([name, , , flags]) => name === adapter && (Number.parseInt(flags ?? "0", 16) & USES_GATEWAY) !== 0)
    .map(([, , gateway = ""]) => addressFrom(gateway));
  const others = rowsOf(table)
    .filter(([, , flags, , , name]) => name === adapter && (Number.parseInt(flags ?? "0", 16) & IS_KNOWN) !== 0)
    .map(([address = ""]) => address);
  return [...new Set([...gateways, ...others])].slice(0, NEIGHBOURS_MAX);
}

/** The kernel writes it as a number in the order of its processor, which is that of all machines Node runs on. */
function addressFrom(hexadecimal: string): string {
  return Buffer.from(hexadecimal.padStart(8, "0"), "hex").reverse().join(".");
}
