import { createHash } from "node:crypto";
import type { Claimant } from "../../contract.ts";

/** Reservation keys, and what a node does about those that it finds on a disk. No I/O. */

export type Key = bigint;

/** Write Exclusive, Registrants Only: every registered path may write, so the owner can use all of its paths. */
export const REGISTRANTS_ONLY = 5;
/** Write Exclusive: only the path that holds the reservation may write. */
export const WRITE_EXCLUSIVE = 1;

export interface Reservation {
  /** 0 for the types in which all registrants are holders. */
  readonly key: Key;
  readonly isRegistrantsOnly: boolean;
}

/** The registrations that a disk reports. */
export interface Registrations {
  readonly keys: readonly Key[];
  readonly holder: Reservation | null;
}

/** A generation is a safe integer. The other 11 bits of a key mark the cluster. */
const GENERATION_BITS = 53n;
const MARKS = 2 ** 11;

/** The mark is never all zeros or all ones, like the keys that people type and that fence_scsi makes. */
export function keyOf({ clusterId, generation }: Pick<Claimant, "clusterId" | "generation">): Key {
  const mark = 1 + (createHash("sha256").update(clusterId).digest().readUInt32BE() % (MARKS - 2));
  return (BigInt(mark) << GENERATION_BITS) | BigInt(generation);
}

/** As sg_persist prints and reads it. */
export function printKey(key: Key): string {
  return `0x${key.toString(16)}`;
}

/** Whether two keys have the same mark. */
export function isOfCluster(key: Key, own: Key): boolean {
  return key >> GENERATION_BITS === own >> GENERATION_BITS;
}

function kindOf(key: Key, own: Key): "own" | "older" | "newer" | "stranger" {
  if (!isOfCluster(key, own)) return "stranger";
  if (key === own) return "own";
  return key < own ? "older" : "newer";
}

export type Step =
  | { readonly kind: "refuse"; readonly key: Key; readonly whose: "newer" | "stranger" }
  | { readonly kind: "preempt"; readonly key: Key }
  | { readonly kind: "reserve" | "done" };

/**
 * The next step in taking a disk. A preemption names a key that was seen. If a newer owner has come in between, that
 * key or this node's own is gone and the disk refuses the command, so the decision cannot be out of date.
 *
 * @param mayTakeOver an administrator allows taking the disk from any holder
 */
export function nextStep({ keys, holder }: Registrations, own: Key, mayTakeOver: boolean): Step {
  const others = [...(holder === null ? [] : [holder.key]), ...keys].filter((key) => key !== own);
  const newer = others.find((key) => kindOf(key, own) === "newer");
  // A stranger that has registered on a disk which this cluster holds must not be able to block a failover.
  const isClusters = holder !== null && kindOf(holder.key, own) !== "stranger";
  const stranger = isClusters ? undefined : others.find((key) => kindOf(key, own) === "stranger");
  if (!mayTakeOver && newer !== undefined) return { kind: "refuse", key: newer, whose: "newer" };
  if (!mayTakeOver && stranger !== undefined) return { kind: "refuse", key: stranger, whose: "stranger" };
  if (holder === null) return { kind: "reserve" };
  if (others[0] !== undefined) return { kind: "preempt", key: others[0] };
  // Preempting the own key changes the type.
  return holder.isRegistrantsOnly ? { kind: "done" } : { kind: "preempt", key: own };
}

/** The keys that the holder removes, because their nodes could write. A newer one is about to take the disk. */
export function intruders(keys: readonly Key[], own: Key): Key[] {
  return [...new Set(keys)].filter((key) => ["older", "stranger"].includes(kindOf(key, own)));
}

/** Why the disk is no longer this node's, as a clause; null = it is. */
export function whyLost(holder: Reservation | null, own: Key): string | null {
  if (holder === null) return "its reservation is gone: it was cleared, or the storage has restarted and forgotten it";
  if (holder.key === own) return null;
  const who = kindOf(holder.key, own) === "stranger" ? "a machine outside this cluster" : "another node";
  return `${who} has taken its reservation (key ${printKey(holder.key)})`;
}

/** @throws Error unless it is the output of `sg_persist --read-keys` */
export function parseKeys(output: string): Key[] {
  const count = /(\d+|NO) registered reservation key/.exec(output)?.[1];
  const keys = [...output.matchAll(/^\s+(0x[\da-f]+)$/gm)].map(([, key]) => BigInt(key!));
  if (keys.length !== (count === "NO" ? 0 : Number(count))) throw unexpected(output);
  return keys;
}

/** @throws Error unless it is the output of `sg_persist --read-reservation` */
export function parseReservation(output: string): Reservation | null {
  if (output.includes("there is NO reservation held")) return null;
  const key = /^\s+Key=(0x[\da-f]+)$/m.exec(output)?.[1];
  if (key === undefined) throw unexpected(output);
  return { key: BigInt(key), isRegistrantsOnly: output.includes("Write Exclusive, registrants only") };
}

function unexpected(output: string): Error {
  return new Error(`the output of sg_persist is not understood: ${JSON.stringify(output.slice(0, 200))}`);
}
