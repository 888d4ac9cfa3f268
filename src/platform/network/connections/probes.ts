import { setImmediate as afterOthers } from "node:timers/promises";
import { putU16 } from "../native-numbers.ts";
import { Family, KernelSocket, SocketType, SystemCallError } from "../sockets.ts";
import { EXPECTED_AT, LOCAL_PORT_AT, MAPPED, NEXT_AT, RECORD_BYTES, REMOTE_PORT_AT } from "./records.ts";

/**
 * A client that waits for an answer never learns that the machine it waits for is gone.
 *
 * - probe: one bare acknowledgement from the address, like a probe of keep-alive, makes it answer; this node knows no
 *   such connection and resets it. A connection that lives is not harmed by it.
 * - reset: closes it now, if the numbers are still right. For addresses that several hosts share: the client's answer
 *   would reach none that resets it.
 */
export type PacketKind = "probe" | "reset";

const IPPROTO_RAW = 255;
const IPPROTO_TCP = 6;
const HOPS = 64;
const FLAGS: Readonly<Record<PacketKind, number>> = { probe: 0x10, reset: 0x04 };
const WINDOW = 1_024;
const TCP_BYTES = 20;
/**
 * Packets for clients that are gone wait in the socket for their hardware address, and fill it after some 256. The loop
 * has its turn in between.
 */
const PER_SOCKET = 50;

/** @returns how many were sent; none when the gate is closed: then the address is not this node's */
export async function send(kind: PacketKind, records: Buffer, isWanted: () => boolean): Promise<number> {
  let sent = 0;
  for (let first = 0; first < records.length && isWanted(); first += PER_SOCKET * RECORD_BYTES) {
    const sockets = new Map<number, KernelSocket>();
    try {
      const end = Math.min(records.length, first + PER_SOCKET * RECORD_BYTES);
      for (let at = first; at < end; at += RECORD_BYTES) {
        const { family, packet, receiver } = packetOf(kind, records.subarray(at, at + RECORD_BYTES));
        const socket = sockets.get(family) ?? new KernelSocket(family, SocketType.raw, IPPROTO_RAW);
        sockets.set(family, socket);
        try {
          socket.send(packet, receiver);
          sent++;
        } catch (error) {
          if (error instanceof SystemCallError && error.code === "EPERM") return sent;
          // No way to that client, or no space: it is asked again.
        }
      }
    } finally {
      for (const socket of sockets.values()) socket.close();
    }
    await afterOthers();
  }
  return sent;
}

interface Packet {
  readonly family: number;
  readonly packet: Buffer;
  readonly receiver: Buffer;
}

/** The packet with its headers, and where it goes as the kernel lays it out. */
export function packetOf(kind: PacketKind, record: Buffer): Packet {
  const isFour = record.subarray(0, MAPPED.length).equals(MAPPED);
  const from = record.subarray(isFour ? 12 : 0, 16);
  const to = record.subarray(isFour ? 28 : 16, 32);
  const tcp = Buffer.alloc(TCP_BYTES);
  tcp.writeUInt16BE(record.readUInt16LE(LOCAL_PORT_AT), 0);
  tcp.writeUInt16BE(record.readUInt16LE(REMOTE_PORT_AT), 2);
  const next = record.readUInt32LE(NEXT_AT);
  tcp.writeUInt32BE(kind === "probe" ? (next - 1) >>> 0 : next, 4);
  if (kind === "probe") tcp.writeUInt32BE(record.readUInt32LE(EXPECTED_AT), 8);
  tcp[12] = (TCP_BYTES / 4) << 4;
  tcp[13] = FLAGS[kind];
  tcp.writeUInt16BE(WINDOW, 14);
  tcp.writeUInt16BE(checksum(Buffer.concat([from, to, Buffer.of(0, IPPROTO_TCP, 0, TCP_BYTES), tcp])), 16);
  return isFour
    ? { family: Family.ipv4, packet: Buffer.concat([headerFour(from, to), tcp]), receiver: receiverFour(to) }
    : { family: Family.ipv6, packet: Buffer.concat([headerSix(from, to), tcp]), receiver: receiverSix(to) };
}

function headerFour(from: Buffer, to: Buffer): Buffer {
  const header = Buffer.alloc(12);
  header[0] = 0x45;
  header.writeUInt16BE(20 + TCP_BYTES, 2);
  header[8] = HOPS;
  header[9] = IPPROTO_TCP;
  // The kernel fills in the checksum of this header.
  return Buffer.concat([header, from, to]);
}

function headerSix(from: Buffer, to: Buffer): Buffer {
  const header = Buffer.alloc(8);
  header[0] = 0x60;
  header.writeUInt16BE(TCP_BYTES, 4);
  header[6] = IPPROTO_TCP;
  header[7] = HOPS;
  return Buffer.concat([header, from, to]);
}

function receiverFour(to: Buffer): Buffer {
  const address = Buffer.alloc(16);
  putU16(address, Family.ipv4, 0);
  to.copy(address, 4);
  return address;
}

function receiverSix(to: Buffer): Buffer {
  const address = Buffer.alloc(28);
  putU16(address, Family.ipv6, 0);
  to.copy(address, 8);
  return address;
}

/** The Internet checksum: the complement of the sum of 16-bit words. */
function checksum(bytes: Buffer): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}
