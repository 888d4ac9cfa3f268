import type { Socket } from "node:dgram";
import { getSystemErrorName } from "node:util";
import koffi from "koffi";
import { udpSocket } from "./udp.ts";
import type { Family } from "./udp.ts";

const libc = koffi.load("libc.so.6");
const create = libc.func("int socket(int family, int type, int protocol)");
const setOption = libc.func("int setsockopt(int descriptor, int level, int name, void *value, uint32_t bytes)");
const bind = libc.func("int bind(int descriptor, void *address, uint32_t bytes)");
const close = libc.func("int close(int descriptor)");
const parse = libc.func("int inet_pton(int family, const char *text, void *address)");
const sendTo = libc.func("int sendto(int descriptor, void *data, size_t bytes, int flags, void *to, uint32_t toBytes)");

/** `struct sockaddr_in` and `struct sockaddr_in6`. */
const LAYOUT = {
  IPv4: { family: 2, addressAt: 4, bytes: 16 },
  IPv6: { family: 10, addressAt: 8, bytes: 28 },
} as const;
/** SOCK_DGRAM, SOCK_NONBLOCK, SOCK_CLOEXEC. */
const TYPE = 2 | 0o4000 | 0o2000000;
const IPPROTO_IPV6 = 41;
const IPV6_V6ONLY = 26;
/** More than all nodes have on all their links. */
const RECEIVERS_MAX = 1_024;

/**
 * A UDP port on all addresses of one family, which sends to the same port of other machines. Node receives. The kernel
 * is called directly to send, because Node's request, look-up and callback cost as much as the call itself.
 */
export class UdpPort {
  /** For its events and options. */
  readonly socket: Socket;
  readonly #family: Family;
  readonly #port: number;
  /** null = Node has to read this address. */
  readonly #receivers = new Map<string, Buffer | null>();
  #descriptor: number | null;
  /** Messages that wait in Node's queue: no later one overtakes them. */
  #queued = 0;

  /** @throws Error when the machine does not have this family, or another program has the port */
  constructor(family: Family, port: number) {
    this.#family = family;
    this.#port = port;
    const descriptor = create(LAYOUT[family].family, TYPE, 0) as number;
    if (descriptor < 0) throw lastError("socket");
    if (family === "IPv6") setOption(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, Int32Array.of(1), 4);
    const any = this.#socketAddress();
    if (bind(descriptor, any, any.length) !== 0) {
      const error = lastError("bind");
      close(descriptor);
      throw error;
    }
    this.#descriptor = descriptor;
    this.socket = udpSocket(family).bind({ fd: descriptor });
  }

  /**
   * Never waits. While the kernel has no room, Node keeps the message.
   *
   * @param onRefused called later if the machine does not send it. What gets lost on its way is not known
   */
  send(message: Uint8Array, address: string, onRefused?: () => void): void {
    if (this.#descriptor === null) return;
    const to = this.#queued === 0 ? this.#receiver(address) : null;
    if (to !== null && sendTo(this.#descriptor, message, message.length, 0, to, to.length) >= 0) return;
    this.#queued++;
    this.socket.send(message, this.#port, address, (error) => {
      this.#queued--;
      if (error !== null) onRefused?.();
    });
  }

  close(): void {
    if (this.#descriptor === null) return;
    this.#descriptor = null;
    this.socket.close();
  }

  #receiver(address: string): Buffer | null {
    const known = this.#receivers.get(address);
    if (known !== undefined) return known;
    const { family, addressAt } = LAYOUT[this.#family];
    const bytes = this.#socketAddress();
    const receiver = parse(family, address, bytes.subarray(addressAt)) === 1 ? bytes : null;
    if (this.#receivers.size >= RECEIVERS_MAX) this.#receivers.clear();
    this.#receivers.set(address, receiver);
    return receiver;
  }

  #socketAddress(): Buffer {
    const { family, bytes } = LAYOUT[this.#family];
    const address = Buffer.from(new ArrayBuffer(bytes));
    // Every processor that Muster runs on is little-endian.
    address.writeUInt16LE(family);
    address.writeUInt16BE(this.#port, 2);
    return address;
  }
}

function lastError(call: string): Error {
  return new Error(`${call} ${getSystemErrorName(-koffi.errno())}`);
}
