import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import { CHECKPOINT_BYTES_MAX } from "../../model/checkpoints.ts";
import type { FileSet, FollowedFile } from "../../model/checkpoints.ts";
import { derivedKeys } from "../../platform/key-ring.ts";
import type { KeySource } from "../../platform/key-ring.ts";
import { contentOf } from "./files.ts";

const CIPHER = "aes-256-gcm";
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** Names, owners and base64 come on top of the contents. */
const TEXT_BYTES_MAX = 4 * CHECKPOINT_BYTES_MAX;

/**
 * All checkpointed files are encrypted in the same way wherever they are stored outside their original paths, so there
 * is no need to know which are secret. The key is derived from the cluster key, which only root on a node can read.
 */
export class Sealing {
  readonly #keys: () => readonly { readonly contents: Buffer; readonly digests: Buffer }[];

  constructor(clusterKeys: KeySource, clusterId: string) {
    this.#keys = derivedKeys(clusterKeys, (key) => {
      const derive = (use: string): Buffer =>
        Buffer.from(hkdfSync("sha256", key, clusterId, `muster checkpoint ${use}`, KEY_BYTES));
      return { contents: derive("contents"), digests: derive("digests") };
    });
  }

  /** The same for the same files, and without the key it reveals nothing about them. */
  digest(files: FileSet): string {
    return hash(this.#keys()[0]!.digests, JSON.stringify(files));
  }

  /** The digest of the content only. */
  digestOfContent(file: FollowedFile): string {
    return hash(this.#keys()[0]!.digests, contentOf(file));
  }

  /** Whether {@link digestOfContent} gave this digest for the file, with the present key or an earlier one. */
  hasContent(file: FollowedFile, digest: string | undefined): boolean {
    return digest !== undefined && this.#keys().some(({ digests }) => hash(digests, contentOf(file)) === digest);
  }

  /** @param digest is required for decryption, so that no other files can take their place */
  async seal(files: FileSet, digest: string): Promise<Buffer> {
    return this.#encrypt(await promisify(gzip)(JSON.stringify(files)), digest);
  }

  /** @returns null for what this cluster did not encrypt under this digest */
  async open(sealed: Buffer, digest: string): Promise<FileSet | null> {
    const opened = this.#decrypt(sealed, digest);
    if (opened === null) return null;
    try {
      const files = await promisify(gunzip)(opened.text, { maxOutputLength: TEXT_BYTES_MAX });
      return JSON.parse(files.toString()) as FileSet;
    } catch {
      return null;
    }
  }

  /** The same contents under the present key: `sealed` itself if it uses that key, null if no key opens it. */
  reseal(sealed: Buffer, digest: string): Buffer | null {
    const opened = this.#decrypt(sealed, digest);
    return opened === null ? null : opened.isPresentKey ? sealed : this.#encrypt(opened.text, digest);
  }

  #encrypt(text: Buffer, digest: string): Buffer {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, this.#keys()[0]!.contents, nonce).setAAD(Buffer.from(digest));
    return Buffer.concat([nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]);
  }

  #decrypt(sealed: Buffer, digest: string): { readonly text: Buffer; readonly isPresentKey: boolean } | null {
    if (sealed.length < NONCE_BYTES + TAG_BYTES) return null;
    for (const [place, { contents }] of this.#keys().entries()) {
      const decipher = createDecipheriv(CIPHER, contents, sealed.subarray(0, NONCE_BYTES), {
        authTagLength: TAG_BYTES,
      });
      try {
        decipher.setAAD(Buffer.from(digest)).setAuthTag(sealed.subarray(-TAG_BYTES));
        const text = Buffer.concat([decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]);
        return { text, isPresentKey: place === 0 };
      } catch {
        // An earlier key may open it.
      }
    }
    return null;
  }
}

function hash(key: Buffer, text: string): string {
  return createHmac("sha256", key).update(text).digest("hex");
}
