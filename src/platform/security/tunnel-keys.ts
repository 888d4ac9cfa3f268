import { createPrivateKey, createPublicKey, hkdfSync } from "node:crypto";
import type { Secrets } from "./secrets.ts";

const KEY_BYTES = 32;

interface KeyPair {
  readonly privateKey: string;
  readonly publicKey: string;
}

/**
 * The keys of a node's tunnels, in base64. A device's own key comes from the node's, and lasts as long. The preshared
 * key comes from the cluster's, so a rotation replaces it. Unlike a new private key, that keeps the sessions.
 */
export class TunnelKeys {
  readonly #nodeKey: () => Buffer;
  readonly #secrets: Pick<Secrets, "tunnelKey">;
  readonly #pairs = new Map<number, KeyPair>();

  /** @param nodeKey reads the node's private key */
  constructor(nodeKey: () => Buffer, secrets: Pick<Secrets, "tunnelKey">) {
    this.#nodeKey = nodeKey;
    this.#secrets = secrets;
  }

  get presharedKey(): string {
    return this.#secrets.tunnelKey();
  }

  /** Each device has its own, so that a handshake that was recorded on one network means nothing on another. */
  pairOf(port: number): KeyPair {
    return this.#pairs.getOrInsertComputed(port, () => {
      const key = Buffer.from(hkdfSync("sha256", this.#nodeKey(), "", `muster tunnel ${port}`, KEY_BYTES));
      const publicKey = createPublicKey(createPrivateKey({ key, format: "raw-private", asymmetricKeyType: "x25519" }));
      const raw = publicKey.export({ format: "raw-public" });
      return { privateKey: key.toString("base64"), publicKey: raw.toString("base64") };
    });
  }
}
