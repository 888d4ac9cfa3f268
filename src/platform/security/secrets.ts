import { createCipheriv, createDecipheriv, createHmac, hkdfSync } from "node:crypto";
import { isSealed, SEALED_PREFIX } from "../../model/secrets.ts";
import { derivedKeys } from "../key-ring.ts";
import type { KeySource } from "../key-ring.ts";

const CIPHER = "aes-256-gcm";
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/**
 * Encrypts the secrets in the Cluster Database. The key comes from the cluster's own, which only root of a node reads.
 */
export class Secrets {
  readonly #keys: () => readonly Readonly<Record<"contents" | "nonces" | "migrations" | "tunnels", Buffer>>[];

  constructor(clusterKeys: KeySource, clusterId: string) {
    this.#keys = derivedKeys(clusterKeys, (key) => {
      const derive = (use: string): Buffer =>
        Buffer.from(hkdfSync("sha256", key, clusterId, `muster secret ${use}`, KEY_BYTES));
      const migrations = derive("migrations");
      return { contents: derive("contents"), nonces: derive("nonces"), migrations, tunnels: derive("tunnels") };
    });
  }

  /** The same secret looks the same each time: to set it again changes nothing. */
  seal(secret: string): string {
    const { contents, nonces } = this.#keys()[0]!;
    const nonce = createHmac("sha256", nonces).update(secret).digest().subarray(0, NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, contents, nonce);
    const sealed = Buffer.concat([nonce, cipher.update(secret, "utf8"), cipher.final(), cipher.getAuthTag()]);
    return SEALED_PREFIX + sealed.toString("base64url");
  }

  /** @returns null for what this cluster did not encrypt */
  open(text: string): string | null {
    if (!isSealed(text)) return null;
    const sealed = Buffer.from(text.slice(SEALED_PREFIX.length), "base64url");
    if (sealed.length < NONCE_BYTES + TAG_BYTES) return null;
    for (const { contents } of this.#keys()) {
      const decipher = createDecipheriv(CIPHER, contents, sealed.subarray(0, NONCE_BYTES), {
        authTagLength: TAG_BYTES,
      });
      try {
        decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
        return decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES), undefined, "utf8") + decipher.final("utf8");
      } catch {
        // An earlier key may open it.
      }
    }
    return null;
  }

  /** The same secret under the present key. What this cluster did not encrypt is returned unchanged. */
  reseal(text: string): string {
    const opened = this.open(text);
    return opened === null ? text : this.seal(opened);
  }

  /** The TLS key of one migration, in hexadecimal. Both nodes derive it, so it is neither sent nor logged. */
  migrationKey(resource: string, attempt: number): string {
    return createHmac("sha256", this.#keys()[0]!.migrations).update(`${resource} ${attempt}`).digest("hex");
  }

  /** The key that all tunnels between the nodes share, in base64. */
  tunnelKey(): string {
    return this.#keys()[0]!.tunnels.toString("base64");
  }

  /** Values that earlier releases stored unencrypted remain readable. */
  read(text: string): string {
    return this.open(text) ?? text;
  }
}
