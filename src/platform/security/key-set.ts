import { createHash, randomBytes } from "node:crypto";
import { createAuthority } from "./certificates.ts";
import { ENGINE_KEY_BYTES } from "./key-checks.ts";

/** The secrets that all nodes of a cluster share. A rotation replaces them together. */
export interface KeySet {
  /** 0 when the cluster is created; each rotation has a higher one. */
  readonly generation: number;
  /** The cluster key, hexadecimal. */
  readonly key: string;
  /** Earlier cluster keys, newest first. They only decrypt what was stored with them, such as a backup. */
  readonly formerKeys: readonly string[];
  readonly token: string;
  /** corosync's key, base64. */
  readonly engineKey: string;
  /** PEM. */
  readonly authority: string;
  readonly authorityKey: string;
  /** Fingerprints of the keys of the nodes that the set was made for. */
  readonly machines: readonly string[];
}

/** Also the number of rotations that a node may miss. */
const FORMER_KEYS_MAX = 64;

/**
 * @param rotation absent = the first keys of a cluster
 * @throws MusterError of {@link createAuthority}
 */
export async function createKeySet(
  clusterId: string,
  rotation?: Pick<KeySet, "generation" | "machines"> & { readonly before: KeySet },
): Promise<KeySet> {
  const authority = await createAuthority(clusterId);
  return {
    generation: rotation?.generation ?? 0,
    key: randomBytes(32).toString("hex"),
    formerKeys: rotation === undefined ? [] : clusterKeysOf(rotation.before).slice(0, FORMER_KEYS_MAX),
    token: randomBytes(24).toString("base64url"),
    engineKey: randomBytes(ENGINE_KEY_BYTES).toString("base64"),
    authority: authority.certificate,
    authorityKey: authority.key,
    machines: rotation?.machines ?? [],
  };
}

/** The cluster key and the earlier ones, newest first. */
export function clusterKeysOf({ key, formerKeys }: KeySet): string[] {
  return [key, ...formerKeys];
}

/** Names a set in the log and reveals nothing of it: SHA-256, hexadecimal. */
export function idOfKeys(keys: KeySet): string {
  const { generation, token, engineKey, authority, authorityKey, machines: fingerprints } = keys;
  const all = [generation, clusterKeysOf(keys), token, engineKey, authority, authorityKey, fingerprints];
  return createHash("sha256").update(JSON.stringify(all)).digest("hex");
}

/**
 * Which of the sets that other nodes use a node should take. A newer set lists the cluster keys before it, and a
 * removed node cannot list one that it never had.
 *
 * @returns null = none is newer; "conflict" = two are newer and neither follows the other, so one is not the cluster's
 */
export function chooseKeys(own: KeySet, offered: readonly KeySet[]): KeySet | null | "conflict" {
  const follows = (one: KeySet, other: KeySet): boolean => clusterKeysOf(one).includes(other.key);
  const newer = offered.filter((one) => one.generation > own.generation && follows(one, own));
  if (newer.length === 0) return null;
  return newer.find((one) => newer.every((other) => follows(one, other))) ?? "conflict";
}
