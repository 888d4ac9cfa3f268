import type { Socket } from "node:net";
import { getSystemErrorName } from "node:util";
import koffi from "koffi";

/** SCM_RIGHTS, which Node offers only between its own processes. */

const SOL_SOCKET = 1;
const SCM_RIGHTS = 1;
const MSG_DONTWAIT = 0x40;
const MSG_NOSIGNAL = 0x4000;
/** Sizes on 64-bit Linux: `struct cmsghdr`, and that with one descriptor and its padding. */
const HEADER_BYTES = 16;
const CONTROL_BYTES = 24;

type Send = (socket: number, message: object, flags: number) => number | bigint;
let sendMessage: Send | null = null;

function load(): Send {
  const vector = koffi.struct({ base: "const void *", bytes: "size_t" });
  const message = koffi.struct({
    name: "void *",
    nameBytes: "uint32_t",
    vectors: koffi.pointer(vector),
    vectorCount: "size_t",
    control: "const void *",
    controlBytes: "size_t",
    flags: "int",
  });
  return koffi.load("libc.so.6").func("sendmsg", "long", ["int", koffi.pointer(message), "int"]) as Send;
}

/**
 * Passes an open file to the peer of a Unix socket, together with one byte.
 *
 * @throws Error if the socket is closed or full
 */
export function sendDescriptor(socket: Socket, descriptor: number, byte: string): void {
  const own = (socket as unknown as { _handle?: { fd?: number } })["_handle"]?.fd ?? -1;
  // The byte must not land in the middle of a message that is partly sent.
  if (socket.writableLength > 0) throw new Error("a file cannot be passed, because its receiver does not read");
  const control = Buffer.alloc(CONTROL_BYTES);
  control.writeBigUInt64LE(BigInt(HEADER_BYTES + 4), 0);
  control.writeInt32LE(SOL_SOCKET, 8);
  control.writeInt32LE(SCM_RIGHTS, 12);
  control.writeInt32LE(descriptor, HEADER_BYTES);
  const vectors = { base: Buffer.from(byte), bytes: 1 };
  const message = { name: null, nameBytes: 0, vectors, vectorCount: 1, control, controlBytes: CONTROL_BYTES, flags: 0 };
  if (Number((sendMessage ??= load())(own, message, MSG_DONTWAIT | MSG_NOSIGNAL)) !== 1)
    throw new Error(`a file cannot be passed: ${getSystemErrorName(-koffi.errno())}`);
}
