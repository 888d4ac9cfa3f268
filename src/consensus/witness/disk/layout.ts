import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import { WITNESS_SIGNATURE } from "../../../drivers/storage/content.ts";
import { BLOCK_BYTES } from "../../../drivers/storage/direct-io.ts";

/** The layout of the disk of a witness: a label, two slots for the records, and two for the database. No I/O. */

const MIB = 1_048_576;
export const DISK_BYTES_MIN = 64 * MIB;

export interface Area {
  readonly offsets: readonly [number, number];
  readonly slotBytes: number;
}

export const RECORDS: Area = { offsets: [BLOCK_BYTES, BLOCK_BYTES + MIB / 4], slotBytes: MIB / 4 };
export const DATABASE: Area = { offsets: [4 * MIB, 32 * MIB], slotBytes: 28 * MIB };
/** The label and the records are read together. */
export const HEAD_BYTES = RECORDS.offsets[1] + RECORDS.slotBytes;

const LENGTH_BYTES = 4;
const TEXT_BYTES_MAX = 256 * MIB;
const LABEL = new RegExp(`^${WITNESS_SIGNATURE} 1 ([!-~]+)\\n`);

/** The label is written once, and fits into one sector. */
export function encodeLabel(clusterId: string): Buffer {
  return padded(Buffer.from(`${WITNESS_SIGNATURE} 1 ${clusterId}\n`));
}

/** The id of the cluster whose witness the disk is; null = it has no label. */
export function decodeLabel(head: Buffer): string | null {
  return LABEL.exec(head.toString("latin1", 0, BLOCK_BYTES))?.[1] ?? null;
}

export interface Slot<Value> {
  readonly clusterId: string;
  /** Of two slots, the one with the higher version is the newer. Compared number by number. */
  readonly version: readonly number[];
  readonly value: Value;
}

/** A length, then JSON in gzip's format, whose checksum exposes a torn write. @throws Error if it does not fit */
export async function encodeSlot<Value>(slot: Slot<Value>, { slotBytes }: Area): Promise<Buffer> {
  const packed = await promisify(gzip)(JSON.stringify(slot));
  if (LENGTH_BYTES + packed.length > slotBytes) throw new Error(`it needs more than ${slotBytes / MIB} MiB`);
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(packed.length);
  return padded(Buffer.concat([length, packed]));
}

/** How much of a slot must be read, given its first block. */
export function usedBytes(first: Buffer, { slotBytes }: Area): number {
  return Math.min(slotBytes, wholeBlocks(LENGTH_BYTES + first.readUInt32BE()));
}

/** @returns null if it was never written, is damaged, or was left by another cluster */
export async function decodeSlot<Value>(bytes: Buffer, clusterId: string): Promise<Slot<Value> | null> {
  try {
    const packed = bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + bytes.readUInt32BE());
    const text = await promisify(gunzip)(packed, { maxOutputLength: TEXT_BYTES_MAX });
    const slot = JSON.parse(text.toString()) as Slot<Value>;
    return slot.clusterId === clusterId && Array.isArray(slot.version) ? slot : null;
  } catch {
    return null;
  }
}

export function isNewer(version: readonly number[], other: readonly number[]): boolean {
  const differs = version.findIndex((number, position) => number !== other[position]);
  return differs >= 0 && version[differs]! > (other[differs] ?? -1);
}

/** The newest of two slots, and their offsets in the order in which they may be overwritten: the newest last. */
export function newestOf<Value>([first, second]: readonly (Slot<Value> | null)[], { offsets }: Area) {
  const isFirst = first != null && (second == null || isNewer(first.version, second.version));
  return { newest: (isFirst ? first : second) ?? null, offsets: isFirst ? offsets.toReversed() : offsets };
}

function wholeBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

function padded(bytes: Buffer): Buffer {
  return Buffer.concat([bytes], wholeBlocks(bytes.length));
}
