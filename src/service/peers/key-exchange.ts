import { get } from "node:http";
import type { IncomingMessage } from "node:http";
import { hangSignal } from "../../platform/clock.ts";
import type { KeyPair } from "../../platform/security/certificates.ts";
import type { KeySet } from "../../platform/security/key-set.ts";
import { connectPinned } from "../../platform/security/pinned.ts";
import type { KnownMember } from "../directory/cluster-files.ts";
import { hostPort } from "./joining.ts";

/**
 * How a node asks another one for the cluster's keys: over the port of the API, which needs neither corosync nor a
 * shared secret. In the TLS handshake each side proves that it has the key that the configuration records for it.
 */

export const SHARED_KEYS_PATH = "/v1/shared-keys";
const ANSWER_BYTES_MAX = 64 * 1024;

export interface KeyOffer {
  /** The keys in use; null = the first keys of the cluster, which every node has. */
  readonly current: KeySet | null;
  /** The new keys of a rotation in progress. */
  readonly next: KeySet | null;
}

/** "refused" = the asking machine is not a node there; null = no answer. */
export type KeyAnswer = KeyOffer | "refused" | null;

/** Asks at all addresses of the node at once. Never throws. */
export function askForKeys(peer: KnownMember, port: number, identity: KeyPair, limitMs: number): Promise<KeyAnswer> {
  const { machine: fingerprint, addresses } = peer;
  if (fingerprint === undefined) return Promise.resolve(null);
  const ask = async (address: string): Promise<KeyAnswer> => {
    const signal = hangSignal(limitMs);
    const host = hostPort(address, port);
    const socket = await connectPinned(new URL(`https://${host}`), { key: fingerprint }, limitMs, identity);
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        get({ path: SHARED_KEYS_PATH, headers: { host }, createConnection: () => socket, signal }, resolve).on(
          "error",
          reject,
        );
      });
      return response.statusCode === 401 ? "refused" : await readOffer(response);
    } finally {
      socket.destroy();
    }
  };
  return Promise.any(addresses.map(ask)).catch(() => null);
}

async function readOffer(response: IncomingMessage): Promise<KeyOffer> {
  let text = "";
  for await (const part of response.setEncoding("utf8") as AsyncIterable<string>) {
    text += part;
    if (text.length > ANSWER_BYTES_MAX) throw new Error("the answer is too long");
  }
  const offer = JSON.parse(text) as KeyOffer;
  const isSet = (keys: KeySet | null): boolean =>
    keys === null || (Number.isSafeInteger(keys.generation) && [keys.formerKeys, keys.machines].every(Array.isArray));
  if (response.statusCode !== 200 || !isSet(offer.current) || !isSet(offer.next)) throw new Error("it offers no keys");
  return offer;
}
