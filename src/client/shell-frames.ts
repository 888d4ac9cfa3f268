import type { Readable, Writable } from "node:stream";

/**
 * The bytes of the WebSocket of `role shell`. Each frame is a channel (1 byte), a length (2 bytes, big-endian), and
 * that many bytes.
 */

/** An empty frame of `Input` closes the input. `Exit` has one byte, the exit code, and is the last frame. */
export const Channel = { Input: 0, Output: 1, Errors: 2, Exit: 3 } as const;

const HEAD_BYTES = 3;
const PAYLOAD_MAX = 65_535;

export function shellFrame(channel: number, payload: Uint8Array = new Uint8Array()): Buffer {
  return Buffer.concat([Uint8Array.of(channel, payload.length >> 8, payload.length & 0xff), payload]);
}

/** Resolves when the data are written, or cannot be. */
export function written(stream: Writable, data: Uint8Array): Promise<unknown> {
  return new Promise((resolve) => stream.write(data, resolve));
}

/** Sends all that the source has. Never throws. */
export async function sendFrames(source: Readable, channel: number, peer: Writable): Promise<void> {
  try {
    for await (const data of source as AsyncIterable<Buffer>)
      for (let at = 0; at < data.length; at += PAYLOAD_MAX)
        await written(peer, shellFrame(channel, data.subarray(at, at + PAYLOAD_MAX)));
  } catch {
    // The source was closed.
  }
}

/** The frames of a peer, until the connection is closed or lost. */
export async function* readFrames(peer: Readable): AsyncGenerator<readonly [channel: number, payload: Buffer]> {
  let unread = Buffer.alloc(0);
  try {
    for await (const data of peer as AsyncIterable<Buffer>) {
      unread = Buffer.concat([unread, data]);
      while (unread.length >= HEAD_BYTES) {
        const end = HEAD_BYTES + unread.readUInt16BE(1);
        if (unread.length < end) break;
        yield [unread[0]!, unread.subarray(HEAD_BYTES, end)];
        unread = unread.subarray(end);
      }
    }
  } catch {
    // The caller notices that no frame of `Exit` has come.
  }
}
