import { createCipheriv, createDecipheriv, createSecretKey, hkdfSync, randomBytes } from "node:crypto";
import type { KeyObject } from "node:crypto";
import type { Member, NodeId } from "../../../model/identifiers.ts";
import { derivedKeys } from "../../../platform/key-ring.ts";
import type { KeySource } from "../../../platform/key-ring.ts";
import { hasAt, readNumber, writeNumber } from "../../../platform/wire.ts";

/** How datagrams are encrypted and made authentic, and how a recorded one that is sent again is detected. */

interface Sender {
  readonly incarnation: number;
  readonly salt: Buffer;
  readonly keys: () => readonly KeyObject[];
  /**
   * The newest number read of each remainder by {@link WINDOW}: an equal or a lower one was read before, or is very
   * late.
   */
  readonly read: Float64Array;
}

/** So many may overtake one. */
const WINDOW = 256;
const CIPHER = "aes-256-gcm";
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const SALT_BYTES = 16;
const NUMBER_BYTES = 8;
const INCARNATION_AT = 2;
const SALT_AT = INCARNATION_AT + NUMBER_BYTES;
const NUMBER_AT = SALT_AT + SALT_BYTES;
/** Node, incarnation, salt of the sender's incarnation, number of the message. */
const HEADER_BYTES = NUMBER_AT + NUMBER_BYTES;
/** Encryption overhead per message. */
export const SEAL_BYTES = HEADER_BYTES + TAG_BYTES;

export class DatagramCipher {
  readonly #clusterId: string;
  readonly #clusterKey: KeySource;
  readonly #own: Sender;
  readonly #senders = new Map<NodeId, Sender>();
  /** Only the number differs from one message to the next. */
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #number = 0;

  /** @param clusterKey from which each incarnation of a node makes the key it encrypts with */
  constructor(clusterId: string, self: Member, clusterKey: KeySource) {
    this.#clusterId = clusterId;
    this.#clusterKey = clusterKey;
    // The salt keeps two incarnations apart should they have one incarnation: no key is used for the same number twice.
    const salt = randomBytes(SALT_BYTES);
    this.#own = this.#sender(self, salt);
    this.#header.writeUInt16BE(self.node, 0);
    writeNumber(this.#header, INCARNATION_AT, self.incarnation);
    salt.copy(this.#header, SALT_AT);
  }

  seal(payload: Uint8Array): Buffer {
    const header = this.#header;
    writeNumber(header, NUMBER_AT, ++this.#number);
    const cipher = createCipheriv(CIPHER, this.#own.keys()[0]!, nonceOf(header)).setAAD(header);
    return Buffer.concat([header, cipher.update(payload), cipher.final(), cipher.getAuthTag()]);
  }

  /** The claimed sender; `open` verifies it. */
  senderOf(message: Buffer, members: readonly Member[]): Member | null {
    if (message.length < SEAL_BYTES) return null;
    const node = message.readUInt16BE(0);
    const incarnation = readNumber(message, INCARNATION_AT);
    return members.find((member) => member.node === node && member.incarnation === incarnation) ?? null;
  }

  /** @returns null for what this member did not encrypt, and for what was read before */
  open(from: Member, message: Buffer): Buffer | null {
    const known = this.#senders.get(from.node);
    const isKnown =
      known !== undefined && known.incarnation === from.incarnation && hasAt(message, SALT_AT, known.salt);
    const sender = isKnown ? known : this.#sender(from, Buffer.from(message.subarray(SALT_AT, NUMBER_AT)));
    const number = readNumber(message, NUMBER_AT);
    const place = number % WINDOW;
    if (number <= sender.read[place]!) return null;
    let payload: Buffer | null = null;
    for (const key of sender.keys()) payload ??= decrypt(key, message);
    if (payload === null) return null;
    // Not before it has proved to be the sender's.
    this.#senders.set(from.node, sender);
    sender.read[place] = number;
    return payload;
  }

  #sender({ node, incarnation }: Member, salt: Buffer): Sender {
    const purpose = `muster datagram ${this.#clusterId} ${node} ${incarnation}`;
    const keys = derivedKeys(this.#clusterKey, (key) =>
      createSecretKey(Buffer.from(hkdfSync("sha256", key, salt, purpose, KEY_BYTES))),
    );
    return { incarnation, salt, keys, read: new Float64Array(WINDOW) };
  }
}

/** @returns the payload; null = the message was changed, or sealed with another key */
function decrypt(key: KeyObject, message: Buffer): Buffer | null {
  if (message.length < SEAL_BYTES) return null;
  const decipher = createDecipheriv(CIPHER, key, nonceOf(message), { authTagLength: TAG_BYTES });
  decipher.setAAD(message.subarray(0, HEADER_BYTES)).setAuthTag(message.subarray(-TAG_BYTES));
  try {
    return Buffer.concat([decipher.update(message.subarray(HEADER_BYTES, -TAG_BYTES)), decipher.final()]);
  } catch {
    return null;
  }
}

/** A cipher copies it when it is made. */
const nonce = Buffer.alloc(NONCE_BYTES);

/** The number of the message: each key is one incarnation's, which counts. */
function nonceOf(header: Buffer): Buffer {
  for (let back = 1; back <= NUMBER_BYTES; back++) nonce[NONCE_BYTES - back] = header[HEADER_BYTES - back]!;
  return nonce;
}
