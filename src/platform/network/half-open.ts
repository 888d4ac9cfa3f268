import { setTimeout as sleep } from "node:timers/promises";
import { addressBytes } from "../../model/networks/addresses.ts";
import type { Endpoint, ProbeOutcome } from "../../model/status/client-checks.ts";
import { putU16, putU32, u32 } from "./native-numbers.ts";
import { errorName, Family, KernelSocket, SocketType, SOL_SOCKET, SystemCallError } from "./sockets.ts";

/**
 * Finds out whether a TCP port accepts connections, without completing one. Servers log a client that connects and
 * leaves, and MariaDB blocks its host in the end.
 *
 * The kernel sends an ordinary SYN, so routes and firewalls treat it as a client's. A filter on the socket drops the
 * SYN-ACK, and the socket's count of dropped packets shows that it came. The handshake therefore never completes,
 * however late this process runs, and the server's program sees nothing.
 */

/** When the sockets are read. The kernel repeats a SYN after one second, so one lost packet is not a failure. */
const PAUSES_MS = [50, 450, 1_500];
const SO_ERROR = 4;
const SO_MEMINFO = 55;
/** SK_MEMINFO_DROPS, the ninth number. */
const DROPS_AT = 32;

/** Classic BPF, on the TCP header: only a reset passes. Each row is code, jump if true, jump if false, constant. */
const ONLY_RESETS = [
  [0x30, 0, 0, 13], // load the flags
  [0x45, 0, 1, 0x04], // RST?
  [0x06, 0, 0, 0xffff], // pass
  [0x06, 0, 0, 0], // drop
] as const;

const FILTER = Buffer.concat(
  ONLY_RESETS.map(([code, ifTrue, ifFalse, constant]) => {
    const instruction = Buffer.of(0, 0, ifTrue, ifFalse, 0, 0, 0, 0);
    putU16(instruction, code, 0);
    putU32(instruction, constant, 4);
    return instruction;
  }),
);

/**
 * Probes all at once, within two seconds.
 *
 * @throws SystemCallError if this process has run out of sockets, which reveals nothing about an endpoint
 */
export async function probeHalfOpen(endpoints: readonly Endpoint[], signal?: AbortSignal): Promise<ProbeOutcome[]> {
  const outcomes = endpoints.map((): ProbeOutcome => "silent");
  const waiting = new Map<number, KernelSocket>();
  const finish = (index: number, outcome: ProbeOutcome | null): void => {
    if (outcome === null) return;
    outcomes[index] = outcome;
    waiting.get(index)!.close();
    waiting.delete(index);
  };
  try {
    for (const [index, endpoint] of endpoints.entries()) {
      const { family, receiver } = receiverOf(endpoint);
      const socket = socketFor(family);
      if (socket === null) {
        outcomes[index] = "unsent";
        continue;
      }
      waiting.set(index, socket);
      finish(index, begin(socket, receiver));
    }
    for (const pauseMs of PAUSES_MS) {
      if (waiting.size === 0) break;
      await sleep(pauseMs, undefined, { signal });
      for (const [index, socket] of waiting) finish(index, outcomeOf(socket));
    }
    return outcomes;
  } finally {
    for (const socket of waiting.values()) socket.close();
  }
}

/** @returns null if this node lacks that version of IP, as with ipv6.disable=1 */
function socketFor(family: number): KernelSocket | null {
  try {
    return new KernelSocket(family, SocketType.stream, 0);
  } catch (error) {
    if (error instanceof SystemCallError && error.code === "EAFNOSUPPORT") return null;
    throw error;
  }
}

/** @returns null if the SYN is on its way */
function begin(socket: KernelSocket, receiver: Buffer): ProbeOutcome | null {
  try {
    // Since commit 5d39580f68e6, Linux refuses a filter on a TCP socket to a process without CAP_NET_ADMIN.
    socket.setFilter(FILTER);
    socket.connect(receiver);
    return null;
  } catch (error) {
    if (error instanceof SystemCallError) return "unsent";
    throw error;
  }
}

/** @returns null if nothing has come yet */
function outcomeOf(socket: KernelSocket): ProbeOutcome | null {
  if (u32(socket.option(SOL_SOCKET, SO_MEMINFO, DROPS_AT + 4), DROPS_AT) > 0) return "open";
  const errno = u32(socket.option(SOL_SOCKET, SO_ERROR, 4), 0);
  // Other errors come from ICMP or from ARP, and the path is as dead as without them.
  return errno === 0 ? null : errorName(errno) === "ECONNREFUSED" ? "refused" : "silent";
}

/** The endpoint as the kernel lays it out. */
function receiverOf({ address, port }: Endpoint): { readonly family: number; readonly receiver: Buffer } {
  const bytes = addressBytes(address);
  const [family, size, addressAt] = bytes.length === 4 ? [Family.ipv4, 16, 4] : [Family.ipv6, 28, 8];
  const receiver = Buffer.alloc(size);
  putU16(receiver, family, 0);
  receiver.writeUInt16BE(port, 2);
  receiver.set(bytes, addressAt);
  return { family, receiver };
}
