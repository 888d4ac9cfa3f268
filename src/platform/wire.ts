/** Fields of messages that are sent all the time: without big integers, and without calls into Node. */

/** A whole number below 2^53 in eight bytes, in network order. @returns where the next field begins */
export function writeNumber(bytes: Buffer, at: number, number: number): number {
  bytes.writeUInt32BE(Math.floor(number / 2 ** 32), at);
  return bytes.writeUInt32BE(number % 2 ** 32, at + 4);
}

/** One of 2^53 or more is rounded, and never to a safe integer. */
export function readNumber(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);
}

/** Whether these few bytes are there. Not for secrets: the time that it takes reveals where they differ. */
export function hasAt(bytes: Uint8Array, at: number, expected: Uint8Array): boolean {
  for (let place = 0; place < expected.length; place++) if (bytes[at + place] !== expected[place]) return false;
  return true;
}
