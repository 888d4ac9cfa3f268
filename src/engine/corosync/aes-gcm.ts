import koffi from "koffi";

/**
 * AES-256-GCM of the OpenSSL that Node brings. `node:crypto` looks the cipher up, expands the key and makes a stream
 * for every message, which costs several times as much as to encrypt a small one. Here a key keeps its context.
 */

export const KEY_BYTES = 32;
export const NONCE_BYTES = 12;
export const TAG_BYTES = 16;

/** evp.h */
const GET_TAG = 0x10;
const SET_TAG = 0x11;
const DONE = 1;
const ENCRYPT = 1;
const DECRYPT = 0;

const own = koffi.load(null);
const algorithm = own.func("void *EVP_aes_256_gcm()");
const create = own.func("void *EVP_CIPHER_CTX_new()");
const free = own.func("void EVP_CIPHER_CTX_free(void *context)");
const begin = own.func(
  "int EVP_CipherInit_ex(void *context, void *cipher, void *engine, void *key, void *nonce, int encrypts)",
);
const update = own.func("int EVP_CipherUpdate(void *context, void *target, void *written, void *source, int bytes)");
const finish = own.func("int EVP_CipherFinal_ex(void *context, void *target, void *written)");
const control = own.func("int EVP_CIPHER_CTX_ctrl(void *context, int what, int bytes, void *tag)");
const clearErrors = own.func("void ERR_clear_error()");

/** Always as many bytes as were read: nobody looks at it. */
const written = new Int32Array(new ArrayBuffer(4));

/** Messages are a header, which is authentic but readable, the encrypted payload, and the tag. */
export class AesGcm {
  #context: unknown = null;

  /** It must be closed. @throws Error when OpenSSL refuses it */
  constructor(key: Uint8Array) {
    if (key.length !== KEY_BYTES) throw new RangeError(`a key has ${KEY_BYTES} bytes`);
    this.#context = create();
    if (this.#context === null || begin(this.#context, algorithm(), null, key, null, ENCRYPT) !== DONE)
      throw new Error("OpenSSL has no AES-256-GCM");
  }

  /** @param nonce never the same twice @throws Error when it is closed */
  seal(nonce: Uint8Array, header: Uint8Array, payload: Uint8Array): Buffer {
    const message = Buffer.allocUnsafe(header.length + payload.length + TAG_BYTES);
    message.set(header);
    const tag = message.subarray(-TAG_BYTES);
    const isDone =
      this.#begin(ENCRYPT, nonce, header, header.length) &&
      update(this.#context, message.subarray(header.length), written, payload, payload.length) === DONE &&
      finish(this.#context, tag, written) === DONE &&
      control(this.#context, GET_TAG, TAG_BYTES, tag) === DONE;
    if (!isDone) throw new Error("a message could not be encrypted");
    return message;
  }

  /** @returns the payload; null = it was not sealed with this key and nonce, or was changed */
  open(nonce: Uint8Array, headerBytes: number, message: Buffer): Buffer | null {
    const bytes = message.length - headerBytes - TAG_BYTES;
    if (bytes < 0) return null;
    const payload = Buffer.allocUnsafe(bytes);
    const tag = message.subarray(-TAG_BYTES);
    const isAuthentic =
      this.#begin(DECRYPT, nonce, message, headerBytes) &&
      update(this.#context, payload, written, message.subarray(headerBytes), bytes) === DONE &&
      control(this.#context, SET_TAG, TAG_BYTES, tag) === DONE &&
      finish(this.#context, tag, written) === DONE;
    if (isAuthentic) return payload;
    // Node would take them for errors of its next connection.
    clearErrors();
    return null;
  }

  close(): void {
    free(this.#context);
    this.#context = null;
  }

  #begin(direction: number, nonce: Uint8Array, header: Uint8Array, headerBytes: number): boolean {
    return (
      this.#context !== null &&
      nonce.length === NONCE_BYTES &&
      begin(this.#context, null, null, null, nonce, direction) === DONE &&
      update(this.#context, null, written, header, headerBytes) === DONE
    );
  }
}
