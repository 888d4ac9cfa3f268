import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";

/** In /proc/net/tcp. A socket that was closed is in another state, and can be listed as root's. */
const ESTABLISHED = "01";
const USER_COLUMN = 7;

/**
 * The owner of the other end of a TCP connection within 127.0.0.1, for which SO_PEERCRED has no answer.
 *
 * @returns null if that end has been closed
 */
export async function loopbackPeerUserId({ localPort, remotePort, remoteAddress }: Socket): Promise<number | null> {
  if (remoteAddress !== "127.0.0.1") return null;
  // The kernel prints addresses as numbers in the byte order of the processor. Java connects from IPv6 sockets.
  const hex = (value: number, digits: number): string => value.toString(16).toUpperCase().padStart(digits, "0");
  const word = (...bytes: number[]): string => hex(new Uint32Array(Uint8Array.from(bytes).buffer)[0]!, 8);
  const loopback = word(127, 0, 0, 1);
  const tables = { tcp: loopback, tcp6: `${"0".repeat(16)}${word(0, 0, 255, 255)}${loopback}` };
  for (const [table, address] of Object.entries(tables)) {
    const text = await readFile(`/proc/self/net/${table}`, "latin1").catch(() => "");
    const ends = ` ${address}:${hex(remotePort!, 4)} ${address}:${hex(localPort!, 4)} ${ESTABLISHED} `;
    const line = text.split("\n").find((one) => one.includes(ends));
    if (line !== undefined) return Number(line.trim().split(/\s+/)[USER_COLUMN]);
  }
  return null;
}
