import { parseAddress } from "../../../model/networks/addresses.ts";
import type { Forwarding } from "../container-networks.ts";

/**
 * Connections of clients to clustered addresses, as the kernel lists them (list.bpf.c) and as nodes exchange them: a
 * node that takes an address over can then reset the connections that were lost with its last owner. The reports are
 * bounded, may be lost, and are repeated.
 */

/** Address here, address of the client, both ports, the next number to send, the next one expected. */
export const RECORD_BYTES = 44;
const KEY_BYTES = 36;
export const NEXT_AT = 36;
export const EXPECTED_AT = 40;
export const LOCAL_PORT_AT = 32;
export const REMOTE_PORT_AT = 34;

/** The first byte of such a datagram; those of the log are text. */
export const CONNECTIONS_MARK = 1;
const RECORDS_PER_DATAGRAM = 1_300;
/** Per node. */
const CONNECTIONS_MAX = 20_000;
/** This many bytes may pass before the numbers are sent again: a firewall in between takes them as belonging to it. */
const NUMBERS_STEP = 16 * 1024;
const REPORT_AGAIN_MS = 10_000;
/** More than two tellings that were lost. */
const FORGET_MS = 25_000;

interface Numbers {
  readonly next: number;
  readonly expected: number;
}

interface Reported extends Numbers {
  readonly atMs: number;
}

/** The connections that this node has reported to the others. */
export class ReportedConnections {
  readonly #reports: "changed" | "still";
  #reported = new Map<string, Reported>();

  constructor(reports: "changed" | "still") {
    this.#reports = reports;
  }

  /** @param list all of them, one record after the other @returns datagrams with what is new or was sent long ago */
  changes(list: Buffer, nowMs: number): readonly Buffer[] {
    const reported = new Map<string, Reported>();
    const changed: Buffer[] = [];
    const end = Math.min(list.length, CONNECTIONS_MAX * RECORD_BYTES);
    for (let at = 0; at + RECORD_BYTES <= end; at += RECORD_BYTES) {
      const key = list.toString("latin1", at, at + KEY_BYTES);
      const before = this.#reported.get(key);
      const now = { next: list.readUInt32LE(at + NEXT_AT), expected: list.readUInt32LE(at + EXPECTED_AT) };
      const isSame = before !== undefined && this.#isSame(before, now);
      const isKnown = isSame && nowMs - before.atMs < REPORT_AGAIN_MS;
      const isReported = !isKnown && (isSame || this.#reports === "changed");
      reported.set(key, isKnown ? before : { ...now, atMs: isReported ? nowMs : Number.NEGATIVE_INFINITY });
      if (isReported) changed.push(list.subarray(at, at + RECORD_BYTES));
    }
    this.#reported = reported;
    const datagrams: Buffer[] = [];
    for (let first = 0; first < changed.length; first += RECORDS_PER_DATAGRAM)
      datagrams.push(
        Buffer.concat([Buffer.of(CONNECTIONS_MARK), ...changed.slice(first, first + RECORDS_PER_DATAGRAM)]),
      );
    return datagrams;
  }

  #isSame(before: Numbers, now: Numbers): boolean {
    const step = this.#reports === "still" ? 1 : NUMBERS_STEP;
    // Numbers begin again at 0.
    return (now.next - before.next) >>> 0 < step && (now.expected - before.expected) >>> 0 < step;
  }
}

interface Known {
  readonly record: Buffer;
  readonly atMs: number;
}

/** The connections that other nodes have reported. */
export class KnownConnections {
  readonly #known = new Map<string, Known>();

  /** Malformed records are skipped. */
  learn(datagram: Uint8Array, nowMs: number): void {
    if ((datagram.length - 1) % RECORD_BYTES !== 0) return;
    // The bytes are the channel's.
    const bytes = Buffer.from(datagram);
    for (let at = 1; at < bytes.length; at += RECORD_BYTES) {
      const key = bytes.toString("latin1", at, at + KEY_BYTES);
      // The most recently reported come last.
      this.#known.delete(key);
      this.#known.set(key, { record: bytes.subarray(at, at + RECORD_BYTES), atMs: nowMs });
    }
    for (const [key, { atMs }] of this.#known) {
      if (this.#known.size <= CONNECTIONS_MAX && nowMs - atMs < FORGET_MS) break;
      this.#known.delete(key);
    }
  }

  /** Takes out the connections of an address, or of all, one record after the other. */
  take(address: string | null): Buffer {
    const prefix = address === null ? "" : keyOfAddress(address).toString("latin1");
    const found: Buffer[] = [];
    for (const [key, { record }] of this.#known) {
      if (!key.startsWith(prefix)) continue;
      found.push(record);
      this.#known.delete(key);
    }
    return Buffer.concat(found);
  }
}

/**
 * Gives the connections of a container the address and the port that their clients have connected to. If several lead
 * to the same socket, there is a record for each: a probe of a connection that does not exist does no harm.
 */
export function asClientsSee(list: Buffer, { addresses, ports }: Omit<Forwarding, "processId">): Buffer {
  const keys = addresses.map(({ inside, outside }) => [keyOfAddress(inside), keyOfAddress(outside)] as const);
  const found: Buffer[] = [];
  for (let at = 0; at < list.length && found.length < CONNECTIONS_MAX; at += RECORD_BYTES) {
    const record = list.subarray(at, at + RECORD_BYTES);
    // The addresses of a private network differ only in their last byte. Such a client is lost with the node.
    if (record.subarray(0, 15).equals(record.subarray(16, 31))) continue;
    for (const [, outside] of keys.filter(([inside]) => inside.equals(record.subarray(0, 16))))
      for (const { first, last, inside } of ports) {
        const port = first + record.readUInt16LE(LOCAL_PORT_AT) - inside;
        if (port < first || port > last) continue;
        const seen = Buffer.concat([outside, record.subarray(16)]);
        seen.writeUInt16LE(port, LOCAL_PORT_AT);
        found.push(seen);
      }
  }
  return Buffer.concat(found);
}

export const MAPPED = Buffer.from([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]);

/** 16 bytes, an IPv4 address as ::ffff:a.b.c.d. */
export function keyOfAddress(address: string): Buffer {
  const parsed = parseAddress(address);
  if (parsed === null) return Buffer.alloc(0);
  const bytes = Buffer.from(parsed.toByteArray());
  return bytes.length === 16 ? bytes : Buffer.concat([MAPPED, bytes]);
}
