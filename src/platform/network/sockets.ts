import { closeSync, openSync } from "node:fs";
import koffi from "koffi";
import { MusterError } from "../../model/errors.ts";
import { watchDescriptor } from "../native-callbacks.ts";
import type { DescriptorWatch } from "../native-callbacks.ts";

/**
 * Sockets that Node does not have (netlink, packets, raw ICMPv6), without blocking: the kernel's own calls, and Node's
 * loop to be notified when there is something to read.
 */

export const Family = { ipv4: 2, ipv6: 10, netlink: 16, packet: 17 } as const;
export const SocketType = { stream: 1, datagram: 2, raw: 3 } as const;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
const CLONE_NEWNET = 0x4000_0000;
export const SOL_SOCKET = 1;
const SO_ATTACH_FILTER = 26;
const FILTER_INSTRUCTION_BYTES = 8;
/** Messages that are read before other work of the loop has its turn. */
const MESSAGES_AT_ONCE = 64;
const MESSAGE_BYTES_MAX = 64 * 1024;

const ERRNO: Readonly<Record<number, string>> = Object.fromEntries(
  Object.entries(koffi.os.errno).map(([name, number]) => [number, name]),
);

/** `EPERM` and the like. */
export function errorName(errno: number): string {
  return ERRNO[errno] ?? `error ${errno}`;
}

/** A call of the kernel failed. */
export class SystemCallError extends Error {
  override readonly name = "SystemCallError";
  /** `EPERM` and the like. */
  readonly code: string;

  constructor(call: string, errno: number) {
    const code = errorName(errno);
    super(`${call}: ${code}`);
    this.code = code;
  }
}

interface Call {
  (...values: unknown[]): number;
  /** The same in one of koffi's threads. */
  readonly async: (...values: unknown[]) => void;
}

interface Calls {
  readonly socket: Call;
  readonly bind: Call;
  readonly setsockopt: Call;
  readonly setFilter: Call;
  readonly getsockopt: Call;
  readonly connect: Call;
  readonly sendto: Call;
  readonly recv: Call;
  readonly close: Call;
  readonly if_nametoindex: Call;
  readonly setns: Call;
}

let calls: Calls | null = null;
const FILTER_PROGRAM = koffi.struct({ length: "uint16_t", instructions: "const void *" });

function kernel(): Calls {
  if (calls !== null) return calls;
  const libc = koffi.load("libc.so.6");
  const call = (declaration: string): Call => libc.func(declaration) as unknown as Call;
  calls = {
    socket: call("int socket(int family, int type, int protocol)"),
    bind: call("int bind(int descriptor, const void *address, uint32_t bytes)"),
    setsockopt: call("int setsockopt(int descriptor, int level, int name, const void *value, uint32_t bytes)"),
    setFilter: libc.func("setsockopt", "int", [
      "int",
      "int",
      "int",
      koffi.pointer(FILTER_PROGRAM),
      "uint32_t",
    ]) as unknown as Call,
    getsockopt: call("int getsockopt(int descriptor, int level, int name, void *value, _Inout_ uint32_t *bytes)"),
    connect: call("int connect(int descriptor, const void *address, uint32_t bytes)"),
    sendto: call(
      "intptr_t sendto(int descriptor, const void *data, size_t bytes, int flags, " +
        "const void *address, uint32_t addressBytes)",
    ),
    recv: call("intptr_t recv(int descriptor, _Out_ uint8_t *data, size_t bytes, int flags)"),
    close: call("int close(int descriptor)"),
    if_nametoindex: call("unsigned int if_nametoindex(const char *name)"),
    setns: call("int setns(int descriptor, int kind)"),
  };
  return calls;
}

/** The kernel's number of an adapter. @throws MusterError when there is none of that name */
export function adapterIndex(name: string): number {
  const index = kernel().if_nametoindex(name);
  if (index === 0)
    throw new MusterError("MUSTER_ADDRESS_LOST", { address: "An address", problem: `the adapter ${name} is gone` });
  return index;
}

/**
 * Only this thread changes its namespace, and only until `action` returns.
 *
 * @param namespace a descriptor @throws SystemCallError
 */
export function inNetworkNamespace<Value>(namespace: number, action: () => Value): Value {
  const enter = (descriptor: number): void => {
    if (kernel().setns(descriptor, CLONE_NEWNET) !== 0) throw new SystemCallError("setns", koffi.errno());
  };
  const own = openSync("/proc/thread-self/ns/net", "r");
  try {
    enter(namespace);
    try {
      return action();
    } finally {
      enter(own);
    }
  } finally {
    closeSync(own);
  }
}

/** A socket that calls back. It must be closed before its thread exits. */
export class KernelSocket {
  readonly #descriptor: number;
  /** Made at the first read: many sockets are never read. */
  #buffer: Buffer | null = null;
  #poll: DescriptorWatch | null = null;
  readonly #isBorrowed: boolean;
  #isClosed = false;

  /** @param borrowed the descriptor of such a socket, which its owner closes @throws SystemCallError */
  constructor(family: number, type: number, protocol: number, borrowed?: number) {
    this.#isBorrowed = borrowed !== undefined;
    this.#descriptor = borrowed ?? kernel().socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
    if (this.#descriptor < 0) throw new SystemCallError("socket", koffi.errno());
  }

  /** For a child process that is to use the socket. */
  get descriptor(): number {
    return this.#descriptor;
  }

  /** @param address as the kernel lays it out @throws SystemCallError */
  bind(address: Uint8Array): void {
    if (kernel().bind(this.#descriptor, address, address.length) !== 0)
      throw new SystemCallError("bind", koffi.errno());
  }

  /** @throws SystemCallError */
  setOption(level: number, name: number, value: Uint8Array): void {
    if (kernel().setsockopt(this.#descriptor, level, name, value, value.length) !== 0)
      throw new SystemCallError("setsockopt", koffi.errno());
  }

  /** @throws SystemCallError */
  option(level: number, name: number, bytes: number): Buffer {
    const value = Buffer.alloc(bytes);
    if (kernel().getsockopt(this.#descriptor, level, name, value, [bytes]) !== 0)
      throw new SystemCallError("getsockopt", koffi.errno());
    return value;
  }

  /** @param instructions a program in classic BPF, which decides on each packet @throws SystemCallError */
  setFilter(instructions: Uint8Array): void {
    const program = { length: instructions.length / FILTER_INSTRUCTION_BYTES, instructions };
    if (kernel().setFilter(this.#descriptor, SOL_SOCKET, SO_ATTACH_FILTER, program, koffi.sizeof(FILTER_PROGRAM)) !== 0)
      throw new SystemCallError("setsockopt", koffi.errno());
  }

  /** Only begins the handshake. @param address as the kernel lays it out @throws SystemCallError */
  connect(address: Uint8Array): void {
    if (kernel().connect(this.#descriptor, address, address.length) === 0) return;
    const errno = koffi.errno();
    if (errorName(errno) !== "EINPROGRESS") throw new SystemCallError("connect", errno);
  }

  /**
   * @param address of the receiver; none = the kernel itself @throws SystemCallError, also when the kernel has no space
   *   at the moment
   */
  send(data: Uint8Array, address: Uint8Array = new Uint8Array(0)): void {
    // After a close, the descriptor's number may already belong to another file.
    if (this.#isClosed) throw new SystemCallError("send", koffi.os.errno["EBADF"]!);
    const sent = kernel().sendto(
      this.#descriptor,
      data,
      data.length,
      0,
      address.length === 0 ? null : address,
      address.length,
    );
    if (sent < 0) throw new SystemCallError("send", koffi.errno());
  }

  /**
   * @param onMessage one message; its bytes are used again when it returns
   * @param onError ENOBUFS: messages were lost; the socket continues. Others: it is no longer of any use
   */
  listen(onMessage: (bytes: Buffer) => void, onError: (error: SystemCallError) => void): void {
    this.#poll = watchDescriptor(this.#descriptor, { readable: true }, () => this.#read(onMessage, onError));
    // Code that waits for a message keeps the process alive. The poll alone must not.
    this.#poll.unref();
  }

  /**
   * For requests that are answered at once: null = there is nothing (more). The bytes are used again. @throws
   * SystemCallError
   */
  receive(): Buffer | null {
    this.#buffer ??= Buffer.alloc(MESSAGE_BYTES_MAX);
    const bytes = kernel().recv(this.#descriptor, this.#buffer, this.#buffer.length, 0);
    if (bytes >= 0) return this.#buffer.subarray(0, bytes);
    const errno = koffi.errno();
    if (["EAGAIN", "EWOULDBLOCK", "EINTR"].includes(errorName(errno))) return null;
    throw new SystemCallError("receive", errno);
  }

  #read(onMessage: (bytes: Buffer) => void, onError: (error: SystemCallError) => void): void {
    for (let count = 0; count < MESSAGES_AT_ONCE && !this.#isClosed; count++) {
      let message: Buffer | null;
      try {
        message = this.receive();
      } catch (error) {
        if (!(error instanceof SystemCallError)) throw error;
        return onError(error);
      }
      if (message === null) return;
      onMessage(message);
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#poll?.close();
    if (!this.#isBorrowed) kernel().close(this.#descriptor);
  }

  /**
   * Closes it in a thread of its own: for a packet socket the kernel takes some 15 ms, until no processor still uses
   * it. Nothing is called back from now on.
   */
  closeAside(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#poll?.close();
    kernel().close.async(this.#descriptor, () => undefined);
  }
}
