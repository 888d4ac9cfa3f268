import { readFileSync } from "node:fs";

/** Machines beside the cluster's own that an adapter reaches: its gateway, and those that it spoke with lately. */

/** This machine's neighbors; none when the kernel does not show them. */
export function hostNeighbours(adapter: string, by: "gateway" | "neighbour"): readonly string[] {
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
  return [...new Set([...gateways, ...others])];
}

/** The kernel writes it as a number in the order of its processor, which is that of all machines Node runs on. */
function addressFrom(hexadecimal: string): string {
  return Buffer.from(hexadecimal.padStart(8, "0"), "hex").reverse().join(".");
}

/**
 * Asks for these addresses over an adapter.
 *
 * @returns those that have answered within the limit; none if this machine cannot send there
 */
export async function askNeighbours(adapter: string, addresses: readonly string[], limitMs: number): Promise<string[]> {
  try {
    const own = readFileSync(`/sys/class/net/${adapter}/address`, "utf8").trim();
    // The kernel's bindings are loaded when they are needed.
    const { whoAnswers } = await import("./neighbours.ts");
    return await whoAnswers(adapter, own, addresses, limitMs);
  } catch {
    return [];
  }
}
