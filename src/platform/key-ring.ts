import { createHash } from "node:crypto";
import type { KeyObject } from "node:crypto";

/**
 * One fixed key, or the keys that are valid now: the first one encrypts or signs, and all are accepted. The function
 * returns the same array until the keys change.
 */
export type KeySource = Buffer | (() => readonly Buffer[]);

/** Applies `derive` to each key of the source, in order. It is computed again when the keys change. */
export function derivedKeys<Derived>(source: KeySource, derive: (key: Buffer) => Derived): () => readonly Derived[] {
  const fixed = typeof source === "function" ? [] : [source];
  let keys: readonly Buffer[] | null = null;
  let derived: readonly Derived[] = [];
  return () => {
    const now = typeof source === "function" ? source() : fixed;
    if (now !== keys) {
      keys = now;
      derived = now.map((key) => derive(key));
    }
    return derived;
  };
}

/** Identifies a machine, whichever certificate it shows: SHA-256 of its public key in PEM, in hexadecimal. */
export function fingerprintOfPublicKey(key: KeyObject): string {
  return createHash("sha256")
    .update(key.export({ type: "spki", format: "pem" }))
    .digest("hex");
}
