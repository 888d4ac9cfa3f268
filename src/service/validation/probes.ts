import { createServer } from "node:net";
import koffi from "koffi";
import { addressBytes, isVersion6 } from "../../model/networks/addresses.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { putU16, putU32 } from "../../platform/network/native-numbers.ts";
import { Family, KernelSocket, SocketType, SystemCallError } from "../../platform/network/sockets.ts";
import { probeTcp } from "../../platform/tcp-probe.ts";
import { PROBES_PER_PORT } from "./rules/facts.ts";
import type { Fact } from "./rules/facts.ts";

/**
 * Test packets between machines. Datagrams go to Muster's real ports, whose owners discard them as they do everything
 * that is not authenticated. A raw socket counts them: it gets a copy of each datagram that has passed the firewall,
 * whether or not the port is in use. It never answers.
 */

const MAGIC = Buffer.from("MVAL");
const UDP = 17;
const UDP_HEADER_BYTES = 8;
const IP_HEADER_BYTES = { ipv4: 20, ipv6: 40 };
const PACKET_BYTES_MAX = 65_535;
const SOL_SOCKET = 1;
const SO_ATTACH_FILTER = 26;
const SO_RCVBUFFORCE = 33;
const RECEIVE_BUFFER_BYTES = 8 * 1_048_576;
/** Level and name of IP_MTU_DISCOVER and IPV6_MTU_DISCOVER. */
const MTU_DISCOVER = { ipv4: [0, 10], ipv6: [41, 23] } as const;
/** Do not fragment, and ignore what is known of the path. */
const PMTUDISC_PROBE = 3;
const FULL_PROBES_PER_PORT = 3;
const ROUND_MS = 50;
const CONNECTIONS = 3;
/** A time above this may be that of a busy process and not of the link, so it is measured for {@link RETRY_MS}. */
const DOUBTFUL_MS = 20;
const RETRY_MS = 3_000;
/** Long enough for two retransmissions of the SYN. */
const CONNECT_LIMIT_MS = 3_500;

type Version = "ipv4" | "ipv6";
const versionOf = (address: string): Version => (isVersion6(address) ? "ipv6" : "ipv4");

function integer(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  putU32(bytes, value, 0);
  return bytes;
}

/** `sockaddr_in` or `sockaddr_in6`. */
function socketAddress(address: string, port: number): Buffer {
  const bytes = Buffer.alloc(isVersion6(address) ? 28 : 16);
  putU16(bytes, Family[versionOf(address)], 0);
  bytes.writeUInt16BE(port, 2);
  bytes.set(addressBytes(address), isVersion6(address) ? 8 : 4);
  return bytes;
}

/** Has the kernel drop all other UDP traffic of the machine. A raw socket of IPv6 does not see the IP header. */
function acceptOnlyProbes(socket: KernelSocket, version: Version): void {
  const program = [
    version === "ipv4" ? [0xb1, 0, 0, 0] : [0x01, 0, 0, 0], // x = length of the IP header
    [0x40, 0, 0, UDP_HEADER_BYTES], // a = first word of the payload
    [0x15, 0, 1, MAGIC.readUInt32BE()], // if a is not the magic, skip one
    [0x06, 0, 0, PACKET_BYTES_MAX], // accept
    [0x06, 0, 0, 0], // drop
  ] as const;
  // One buffer for `sock_fprog` and the code that it points to, so that the code lives as long as the call.
  const memory = Buffer.alloc(16 + 8 * program.length);
  const description = memory.subarray(0, 16);
  const code = memory.subarray(16);
  program.forEach(([operation, ifTrue, ifFalse, operand], at) => {
    putU16(code, operation!, 8 * at);
    code.set([ifTrue!, ifFalse!], 8 * at + 2);
    putU32(code, operand!, 8 * at + 4);
  });
  putU16(description, program.length, 0);
  description.writeBigUInt64LE(BigInt(koffi.address(code)), 8);
  socket.setOption(SOL_SOCKET, SO_ATTACH_FILTER, description);
}

/** The content of a probe, apart from its run. */
export function probeLabel(sender: number, link: number, port: number, size: "small" | "full"): string {
  return `${sender} ${link} ${port} ${size}`;
}

/**
 * Counts the probes of one run that reach these addresses.
 *
 * @param counts has a key for each label that is expected; others are ignored
 * @returns a function that stops counting
 * @throws Error without CAP_NET_RAW
 */
export function countProbes(run: string, addresses: readonly string[], counts: Map<string, number>): () => void {
  const sockets: KernelSocket[] = [];
  const close = (): void => sockets.forEach((socket) => socket.close());
  try {
    for (const version of new Set(addresses.map(versionOf))) {
      const socket = new KernelSocket(Family[version], SocketType.raw, UDP);
      sockets.push(socket);
      acceptOnlyProbes(socket, version);
      ignoreRefusal(() => socket.setOption(SOL_SOCKET, SO_RCVBUFFORCE, integer(RECEIVE_BUFFER_BYTES)));
      const onPacket = (packet: Buffer): void => {
        const at = (version === "ipv4" ? 4 * (packet[0]! & 0x0f) : 0) + UDP_HEADER_BYTES + MAGIC.length;
        const [ofRun, label = ""] = packet.toString("latin1", at, at + 128).split("\n");
        if (ofRun === run && counts.has(label)) counts.set(label, counts.get(label)! + 1);
      };
      socket.listen(onPacket, () => undefined);
    }
  } catch (error) {
    close();
    throw error instanceof SystemCallError && error.code === "EPERM" ? new Error("receiving probes needs root") : error;
  }
  return close;
}

function ignoreRefusal(call: () => void): void {
  try {
    call();
  } catch (error) {
    if (!(error instanceof SystemCallError)) throw error;
  }
}

export interface Direction {
  readonly run: string;
  readonly sender: number;
  readonly link: number;
  readonly from: string;
  readonly to: string;
  readonly mtu: number;
}

/** Sends small and full-size probes to each port. One that this machine refuses to send is lost like any other. */
export async function sendProbes(direction: Direction, ports: readonly number[]): Promise<void> {
  const { run, sender, link, from, to, mtu } = direction;
  const version = versionOf(from);
  const socket = new KernelSocket(Family[version], SocketType.datagram, 0);
  const send = (port: number, size: "small" | "full"): void => {
    const text = Buffer.from(`${MAGIC.toString()}${run}\n${probeLabel(sender, link, port, size)}\n`);
    const fullBytes = Math.min(mtu, PACKET_BYTES_MAX) - IP_HEADER_BYTES[version] - UDP_HEADER_BYTES;
    const payload = size === "small" ? text : Buffer.concat([text], fullBytes);
    ignoreRefusal(() => socket.send(payload, socketAddress(to, port)));
  };
  try {
    socket.bind(socketAddress(from, 0));
    const [level, name] = MTU_DISCOVER[version];
    socket.setOption(level, name, integer(PMTUDISC_PROBE));
    for (let round = 0; round < PROBES_PER_PORT; round++) {
      for (const port of ports) send(port, "small");
      if (round >= PROBES_PER_PORT - FULL_PROBES_PER_PORT) for (const port of ports) send(port, "full");
      await sleepMs(ROUND_MS);
    }
  } finally {
    socket.close();
  }
}

/** The time of the fastest of a few TCP connections, or why the first one failed. Nothing is sent over them. */
export async function timeConnections(from: string, to: string, port: number): Promise<Fact<number>> {
  const times: number[] = [];
  const untilMs = monotonicMs() + RETRY_MS;
  while (times.length < CONNECTIONS || (Math.min(...times) > DOUBTFUL_MS && monotonicMs() < untilMs)) {
    const result = await timeConnection(from, to, port);
    if ("value" in result) times.push(result.value);
    else if (times.length === 0) return result;
    else break;
  }
  return { value: Math.min(...times) };
}

async function timeConnection(localAddress: string, host: string, port: number): Promise<Fact<number>> {
  const begunMs = monotonicMs();
  const problem = await probeTcp({ host, port, localAddress, limitMs: CONNECT_LIMIT_MS });
  return problem === null ? { value: monotonicMs() - begunMs } : { problem };
}

/**
 * Stands in for the service on a machine that is not a node: accepts connections and closes them unread. A port that is
 * taken already answers by itself.
 *
 * @returns a function that stops listening
 */
export function acceptConnections(address: string, port: number): Promise<() => void> {
  const server = createServer({ pauseOnConnect: true }, (socket) => socket.destroy());
  return new Promise((resolve) => {
    server.on("error", () => resolve(() => undefined));
    server.listen({ host: address, port }, () => resolve(() => void server.close()));
  });
}
