/**
 * The rules that all replicated data share, whether DRBD copies a disk (disk-ledger.ts) or a server copies its own data
 * (replica-ledger.ts): the log lists the copies that have every acknowledged write, and only those may be promoted.
 * A copy is named `NODE:ID`, so that one that was replaced or emptied is no longer on the list.
 */

export interface CopyList {
  /** Rises with every change, so that an observation that is out of date is refused. */
  readonly version: number;
  /** The copies that have every acknowledged write. Empty = not known, after a forced start or a restore. */
  readonly complete: readonly string[];
  /** The forced start that the log descended from when a node last confirmed the list; null = none has yet. */
  readonly lineage: number | null;
}

export interface LedgerSender {
  readonly node: string;
  /** The forced start that its log descends from; 0 = none. */
  readonly lineage: number;
}

export function nodeOfCopy(copy: string): string {
  return copy.slice(0, Math.max(0, copy.indexOf(":")));
}

/** The node's copy among `copies`; undefined = it has none. */
export function copyOn(copies: readonly string[], node: string): string | undefined {
  return copies.find((copy) => nodeOfCopy(copy) === node);
}

/** false = a forced start may have lost the entry that struck a copy from the list. */
export function isTrusted(list: CopyList, lineage: number): boolean {
  return list.lineage === null || list.lineage === lineage;
}

/** Why a request that is based on this version is refused, as a clause; null = it is not. */
export function whyOutdated(list: CopyList, version: number): string | null {
  return version === list.version ? null : "the list of complete copies has changed meanwhile";
}

/** Why this copy must not be promoted, or strike others, as a clause; null = it may. */
export function whyNotComplete(list: CopyList, copy: string): string | null {
  return list.complete.includes(copy) ? null : `the copy on ${nodeOfCopy(copy)} is not known to be complete`;
}
