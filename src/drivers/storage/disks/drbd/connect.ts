import { DRBD_PING } from "../../../../model/fault-times.ts";
import { addressBytes } from "../../../../model/networks/addresses.ts";
import { i32, putU16, putU32, u16 } from "../../../../platform/network/native-numbers.ts";
import { attribute, attributesOf, Flag, message } from "../../../../platform/network/netlink-messages.ts";
import { errorName, Family, KernelSocket, SocketType } from "../../../../platform/network/sockets.ts";
import { writeByTool } from "../../../../platform/run.ts";
import type { Endpoints } from "./device.ts";
import type { DrbdNames } from "./status.ts";

/**
 * Connects a copy through the kernel's generic netlink interface of DRBD (linux/drbd_genl.h). `drbdsetup connect` takes
 * the shared secret only as an argument, which every local user can read.
 */

const LIMIT_MS = 30_000;
const NETLINK_GENERIC = 16;
const NETLINK_ERROR = 2;
const NESTED = 0x8000;
/** The headers of netlink and of generic netlink. DRBD's own follows: a minor number, and a result. */
const HEADER_BYTES = 16;
const BODY_AT = HEADER_BYTES + 4;
const RESULT_AT = BODY_AT + 4;
const NO_MINOR = 0xff_ff_ff_ff;

const Controller = { family: 16, getFamily: 3, familyId: 1, familyName: 2 } as const;
const CONNECT = 10;
const Part = { context: 2, net: 5 } as const;
const Context = { resource: 2, local: 3, remote: 4 } as const;
const Net = {
  sharedSecret: 1,
  cramHmacAlg: 2,
  verifyAlg: 4,
  csumsAlg: 5,
  protocol: 6,
  connectInt: 7,
  timeout: 8,
  pingInt: 9,
  pingTimeout: 10,
  koCount: 13,
  discardMyData: 25,
} as const;
const PROTOCOL_C = 3;

/** A silent peer is given up after 3 s, and so is one whose disk hangs. Timeouts are in tenths of a second. */
const NET_OPTIONS = [
  attribute(Net.protocol, word(PROTOCOL_C)),
  attribute(Net.pingInt, word(DRBD_PING.intervalMs / 1_000)),
  attribute(Net.pingTimeout, word(DRBD_PING.timeoutMs / 100)),
  attribute(Net.timeout, word(15)),
  attribute(Net.connectInt, word(2)),
  attribute(Net.koCount, word(2)),
  attribute(Net.verifyAlg, text("sha256")),
  attribute(Net.cramHmacAlg, text("sha256")),
];

/** A request succeeds with NO_ERROR, or with the result of a change of state that is not negative. */
const NO_ERROR = 101;
const STATE_RESULT_MAX = 100;
/** From linux/drbd.h. */
const REFUSALS: Readonly<Record<number, string>> = {
  102: "another DRBD resource has this node's address and port",
  103: "another DRBD resource has the other node's address and port",
  120: "the kernel has no hmac(sha256)",
  123: "a Primary cannot discard its data",
  125: "it has a connection already",
  158: "its DRBD resource does not exist",
};

/**
 * @param discards if both copies have changed, this one is overwritten
 * @param isThin a resynchronization compares checksums and writes only what differs, so empty blocks stay unallocated.
 *   DRBD's own option for that does not work on thin volumes (findings/drbd-thin-resync-disabled.sh)
 * @throws Error, as a clause
 */
export async function connect(
  { resource }: DrbdNames,
  { local, remote }: Endpoints,
  secret: string,
  discards: boolean,
  isThin = false,
): Promise<void> {
  const context = [
    attribute(Context.resource, text(resource)),
    attribute(Context.local, socketAddress(local)),
    attribute(Context.remote, socketAddress(remote)),
  ];
  const net = [
    ...NET_OPTIONS,
    ...(isThin ? [attribute(Net.csumsAlg, text("sha256"))] : []),
    attribute(Net.sharedSecret, text(secret)),
    attribute(Net.discardMyData, Buffer.of(Number(discards))),
  ];
  const parts = [word(NO_MINOR), word(0), nested(Part.context, context), nested(Part.net, net)];
  const socket = new KernelSocket(Family.netlink, SocketType.raw, NETLINK_GENERIC);
  try {
    // The kernel does the work in the sender's system call, and may wait there for a promotion. That waits in turn for
    // a verdict from this process.
    const { code, errors } = await writeByTool(socket.descriptor, request(familyOf(socket), CONNECT, parts), LIMIT_MS);
    if (code !== 0) throw new Error(errors);
    const result = i32(answerOf(socket), RESULT_AT);
    if (result !== NO_ERROR && (result <= 0 || result > STATE_RESULT_MAX))
      throw new Error(REFUSALS[result] ?? `it has answered with code ${result}. See: dmesg`);
  } catch (error) {
    throw new Error(`DRBD does not connect: ${(error as Error).message}`, { cause: error });
  } finally {
    socket.close();
  }
}

function familyOf(socket: KernelSocket): number {
  socket.send(request(Controller.family, Controller.getFamily, [attribute(Controller.familyName, text("drbd"))]));
  return u16(attributesOf(answerOf(socket).subarray(BODY_AT)).get(Controller.familyId)!, 0);
}

function request(family: number, command: number, parts: readonly Buffer[]): Buffer {
  const version = 1;
  return message(family, Flag.request, 1, Buffer.concat([Buffer.of(command, version, 0, 0), ...parts]));
}

/** The kernel's answer. It is there as soon as the request has been written. */
function answerOf(socket: KernelSocket): Buffer {
  const answer = socket.receive();
  if (answer === null) throw new Error("the kernel has not answered");
  if (u16(answer, 4) === NETLINK_ERROR)
    throw new Error(`the kernel refuses it (${errorName(-i32(answer, HEADER_BYTES))})`);
  return answer;
}

/** A `sockaddr_in` or `sockaddr_in6`. DRBD compares its bytes with those of later requests of drbdsetup. */
function socketAddress(endpoint: string): Buffer {
  const [, address = "", port] = /^ipv[46]:\[?(.+?)\]?:(\d+)$/.exec(endpoint) ?? [];
  const bytes = addressBytes(address);
  const [family, length, addressAt] = bytes.length === 4 ? [Family.ipv4, 16, 4] : [Family.ipv6, 28, 8];
  const structure = Buffer.alloc(length);
  putU16(structure, family, 0);
  structure.writeUInt16BE(Number(port), 2);
  structure.set(bytes, addressAt);
  return structure;
}

function nested(type: number, parts: readonly Buffer[]): Buffer {
  return attribute(type | NESTED, Buffer.concat(parts));
}

function word(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  putU32(bytes, value, 0);
  return bytes;
}

function text(value: string): Buffer {
  return Buffer.from(`${value}\0`);
}
