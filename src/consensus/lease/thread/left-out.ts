import { readNumber, writeNumber } from "../../../platform/wire.ts";
import type { LeftOut } from "../rules/steps.ts";
import { markOf } from "./release.ts";

/** LEFT OUT as bytes. It travels where the ticks travel. */

const MARK = 0x4d4c4f31;
const NODE_AT = 4 + 8;
const LEFT_OUT_BYTES = NODE_AT + 1 + 2 * 8;

export function encodeLeftOut(clusterId: string, { member, epoch }: LeftOut): Buffer {
  const bytes = Buffer.alloc(LEFT_OUT_BYTES);
  markOf(clusterId).copy(bytes, bytes.writeUInt32BE(MARK, 0));
  writeNumber(bytes, writeNumber(bytes, bytes.writeUInt8(member.node, NODE_AT), member.incarnation), epoch);
  return bytes;
}

/** The decoded notice; null = it is another message, or one of another cluster. */
export function decodeLeftOut(clusterId: string, data: Uint8Array): LeftOut | null {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  if (bytes.length !== LEFT_OUT_BYTES || bytes.readUInt32BE(0) !== MARK) return null;
  if (!bytes.subarray(4, NODE_AT).equals(markOf(clusterId))) return null;
  const member = { node: bytes.readUInt8(NODE_AT), incarnation: readNumber(bytes, NODE_AT + 1) };
  const epoch = readNumber(bytes, NODE_AT + 9);
  return Number.isSafeInteger(member.incarnation) && Number.isSafeInteger(epoch) ? { member, epoch } : null;
}
