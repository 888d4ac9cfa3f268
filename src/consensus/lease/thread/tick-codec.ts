import { createHash } from "node:crypto";
import { NODES_MAX } from "../../../model/identifiers.ts";
import type { NodeId } from "../../../model/identifiers.ts";
import { hasAt, readNumber, writeNumber } from "../../../platform/wire.ts";
import type { LeaseTick } from "../rules/steps.ts";

/**
 * A tick as bytes: a mark, eight bytes that stand for the cluster, then fixed fields in network order. Anything else is
 * rejected: a lease must not rest on a message that was guessed.
 */
const MARK = 0x4d4c5431;
const CLUSTER_BYTES = 8;
const NODE_AT = 4 + CLUSTER_BYTES;
const COUNT_AT = NODE_AT + 1 + 4 * 8;
const HEADER_BYTES = COUNT_AT + 1;
const ECHO_BYTES = 1 + 8;
export const TICK_BYTES_MAX = HEADER_BYTES + NODES_MAX * ECHO_BYTES;

/** `foreign`: of another cluster, or another protocol altogether. `malformed`: claims to be ours, and is not. */
export type DecodedTick =
  | { readonly kind: "tick"; readonly tick: LeaseTick }
  | { readonly kind: "foreign" }
  | { readonly kind: "malformed" };

export class TickCodec {
  readonly #cluster: Buffer;

  constructor(clusterId: string) {
    this.#cluster = createHash("sha256").update(clusterId).digest().subarray(0, CLUSTER_BYTES);
  }

  encode(tick: LeaseTick): Buffer {
    const { from, epoch, weights, number, heard } = tick;
    const bytes = Buffer.allocUnsafe(HEADER_BYTES + heard.length * ECHO_BYTES);
    bytes.set(this.#cluster, bytes.writeUInt32BE(MARK, 0));
    let at = bytes.writeUInt8(from.node, NODE_AT);
    for (const value of [from.incarnation, epoch, weights, number]) at = writeNumber(bytes, at, value);
    at = bytes.writeUInt8(heard.length, at);
    for (const [node, newest] of heard) {
      at = bytes.writeUInt8(node, at);
      at = writeNumber(bytes, at, newest);
    }
    return bytes;
  }

  decode(data: Uint8Array): DecodedTick {
    const bytes = Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
    if (bytes.length < HEADER_BYTES || bytes.readUInt32BE(0) !== MARK || !hasAt(bytes, 4, this.#cluster))
      return { kind: "foreign" };
    const count = bytes.readUInt8(COUNT_AT);
    if (count > NODES_MAX || bytes.length !== HEADER_BYTES + count * ECHO_BYTES) return { kind: "malformed" };
    const node = bytes.readUInt8(NODE_AT);
    const incarnation = readNumber(bytes, NODE_AT + 1);
    const epoch = readNumber(bytes, NODE_AT + 9);
    const weights = readNumber(bytes, NODE_AT + 17);
    const number = readNumber(bytes, NODE_AT + 25);
    if (!isNode(node) || Math.max(incarnation, epoch, weights, number) > Number.MAX_SAFE_INTEGER)
      return { kind: "malformed" };
    const heard: (readonly [NodeId, number])[] = [];
    for (let at = HEADER_BYTES, before = 0; at < bytes.length; at += ECHO_BYTES) {
      const of = bytes.readUInt8(at);
      const newest = readNumber(bytes, at + 1);
      if (!isNode(of) || of <= before || newest > Number.MAX_SAFE_INTEGER) return { kind: "malformed" };
      heard.push([of, newest]);
      before = of;
    }
    return { kind: "tick", tick: { from: { node, incarnation }, epoch, weights, number, heard } };
  }
}

function isNode(value: number): boolean {
  return value >= 1 && value <= NODES_MAX;
}
