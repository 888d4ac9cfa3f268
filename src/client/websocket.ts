import { createHash, randomBytes } from "node:crypto";
import { Duplex } from "node:stream";

/**
 * A WebSocket (RFC 6455) as a stream of bytes, for both ends. Message boundaries are dropped, as noVNC and terminals
 * expect, so no message is ever held whole and a frame of any length needs no memory.
 */

const ACCEPT_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const Opcode = { Continuation: 0, Text: 1, Binary: 2, Close: 8, Ping: 9, Pong: 10 } as const;
const CONTROL_BYTES_MAX = 125;
const NORMAL_CLOSURE = Buffer.from([0x03, 0xe8]);
/** Both ends ping. A peer that has lost its power would otherwise hold a console for ever. */
const PING_MS = 10_000;
const SILENCE_MS = 3 * PING_MS;

/** The value of Sec-WebSocket-Accept for a Sec-WebSocket-Key. */
export function acceptOf(key: string): string {
  return createHash("sha1").update(`${key}${ACCEPT_GUID}`).digest("base64");
}

function applyMask(payload: Buffer, mask: Buffer | null, offset = 0): Buffer {
  return mask === null ? payload : (payload.map((byte, at) => byte ^ mask[(offset + at) % 4]!) as Buffer);
}

function frameOf(opcode: number, payload: Buffer, mask: Buffer | null): Buffer {
  const { length } = payload;
  const head = Buffer.alloc(length < 126 ? 2 : length < 65_536 ? 4 : 10);
  head[0] = 0x80 | opcode;
  head[1] = (mask === null ? 0 : 0x80) | (head.length === 2 ? length : head.length === 4 ? 126 : 127);
  if (head.length === 4) head.writeUInt16BE(length, 2);
  if (head.length === 10) head.writeBigUInt64BE(BigInt(length), 2);
  return Buffer.concat([head, ...(mask === null ? [] : [mask]), applyMask(payload, mask)]);
}

interface Frame {
  readonly opcode: number;
  readonly mask: Buffer | null;
  readonly length: number;
  done: number;
}

/** A protocol error or a silent peer destroys it. Destroying it closes the socket. */
export class WebSocketStream extends Duplex {
  readonly #socket: Duplex;
  readonly #isClient: boolean;
  readonly #ping: NodeJS.Timeout;
  readonly #silence: NodeJS.Timeout;
  #unread: Buffer = Buffer.alloc(0);
  #frame: Frame | null = null;

  /** @param socket after the handshake */
  constructor(socket: Duplex, side: "client" | "server") {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#isClient = side === "client";
    this.#ping = setInterval(() => this.#control(Opcode.Ping, Buffer.alloc(0)), PING_MS).unref();
    this.#silence = setTimeout(() => this.destroy(new Error("the other side is silent")), SILENCE_MS).unref();
    socket.on("data", (data: Buffer) => this.#receive(data));
    socket.on("error", (error) => this.destroy(error));
    for (const event of ["end", "close"]) socket.on(event, () => this.push(null));
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(data: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#socket.write(this.#framed(Opcode.Binary, data), done);
  }

  override _final(done: () => void): void {
    if (!this.#socket.writable) return done();
    this.#socket.end(this.#framed(Opcode.Close, NORMAL_CLOSURE), () => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearInterval(this.#ping);
    clearTimeout(this.#silence);
    this.#socket.destroy();
    done(error);
  }

  #framed(opcode: number, payload: Buffer): Buffer {
    return frameOf(opcode, payload, this.#isClient ? randomBytes(4) : null);
  }

  /** Skipped while the peer does not read, so that its pings cannot fill the memory. */
  #control(opcode: number, payload: Buffer): void {
    if (this.#socket.writable && !this.#socket.writableNeedDrain) this.#socket.write(this.#framed(opcode, payload));
  }

  #receive(data: Buffer): void {
    this.#silence.refresh();
    this.#unread = Buffer.concat([this.#unread, data]);
    while (!this.destroyed && (this.#frame ??= this.#readHead()) !== null) {
      const frame = this.#frame;
      const isControl = frame.opcode >= Opcode.Close;
      if (isControl && this.#unread.length < frame.length) return;
      const payload = applyMask(this.#take(frame.length - frame.done), frame.mask, frame.done);
      frame.done += payload.length;
      if (frame.opcode === Opcode.Close) {
        this.#socket.removeAllListeners("data");
        return void this.push(null);
      }
      if (frame.opcode === Opcode.Ping) this.#control(Opcode.Pong, payload);
      if (!isControl && payload.length > 0 && !this.push(payload)) this.#socket.pause();
      if (frame.done < frame.length) return;
      this.#frame = null;
    }
  }

  #take(most: number): Buffer {
    const taken = this.#unread.subarray(0, most);
    this.#unread = this.#unread.subarray(taken.length);
    return taken;
  }

  /** @returns null if it is not complete yet, or invalid */
  #readHead(): Frame | null {
    if (this.#unread.length < 2) return null;
    const first = this.#unread[0]!;
    const second = this.#unread[1]!;
    const opcode = first & 0x7f;
    const isMasked = second >= 0x80;
    const short = second & 0x7f;
    const isValid =
      Object.values<number>(Opcode).includes(opcode) &&
      isMasked !== this.#isClient &&
      (opcode < Opcode.Close || (first >= 0x80 && short <= CONTROL_BYTES_MAX));
    if (!isValid) return (this.destroy(new Error("an invalid WebSocket frame")), null);
    const maskAt = short === 127 ? 10 : short === 126 ? 4 : 2;
    const headBytes = maskAt + (isMasked ? 4 : 0);
    if (this.#unread.length < headBytes) return null;
    const head = this.#take(headBytes);
    const length = short === 127 ? Number(head.readBigUInt64BE(2)) : short === 126 ? head.readUInt16BE(2) : short;
    return { opcode, length, mask: isMasked ? head.subarray(maskAt) : null, done: 0 };
  }
}
