/** Node number, 1 to 64. */
export type NodeId = number;

/**
 * One incarnation of a node's Cluster Service: a node that was left out of a view may come back only with a new one.
 */
export interface Member {
  readonly node: NodeId;
  readonly incarnation: number;
}

/** The recipients of a datagram. With neither field, all members get it at once. */
export interface Recipients {
  /** No other member gets it. */
  readonly only?: readonly NodeId[];
  /**
   * For a message that contains all earlier ones of its kind: the nodes that wait for it. Of a stream of them, the
   * others may get only the first and the last.
   */
  readonly awaitedBy?: readonly NodeId[];
}

/** Groups and resources are named by a short id that never changes, and by a unique name that may. */
export type GroupId = string;
export type ResourceId = string;

/** Counts ownership changes of a group over all epochs: a later owner always has a higher one. */
export type Generation = number;

/**
 * Largest index of an entry inside one epoch; the orderer closes the epoch before it is passed. Forced epochs are 64
 * times the minutes since 2020 (docs/proofs/log.md, "Forced start"): with 22 bits for the index a generation stays a
 * safe integer until the year 2083.
 */
export const INDEX_MAX = 2 ** 22 - 1;
export const NODES_MAX = 64;
/** Addresses of a node in separate networks: as many links as corosync has. */
export const LINKS_MAX = 8;

/** The first epoch of a forced start in this minute. Epochs that rise by one never reach it. */
export function epochAtTime(wallTimeMs: number): number {
  return NODES_MAX * Math.max(0, Math.floor((wallTimeMs - Date.UTC(2020, 0, 1)) / 60_000));
}

/** The position of an entry in the history of the cluster as one number: epochs order first, then indices. */
export function generationAt(epoch: number, index: number): Generation {
  return epoch * (INDEX_MAX + 1) + index;
}

/** `epoch.index.n`: effect n of the step that handled entry `index` of `epoch` (docs/proofs/log.md, "Effects rule"). */
export type EffectId = string;
export type EventId = string;

export function ordinalId(epoch: number, index: number, n: number): string {
  return `${epoch}.${index}.${n}`;
}

/** The generation of the entry that caused an effect. */
export function generationOfEffect(effect: EffectId): Generation {
  const [epoch, index] = effect.split(".").map(Number);
  return generationAt(epoch || 0, index || 0);
}

/** Orders ids made by {@link ordinalId}; a malformed id sorts first. */
export function compareOrdinalIds(left: string, right: string): number {
  const a = left.split(".").map(Number);
  const b = right.split(".").map(Number);
  for (let position = 0; position < 3; position++) {
    const difference = (a[position] || 0) - (b[position] || 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

export function sameMember(a: Member, b: Member): boolean {
  return a.node === b.node && a.incarnation === b.incarnation;
}

/** Whether two names mean the same object: their case does not count. */
export function same(left: string, right: string): boolean {
  return left.toLowerCase() === right.toLowerCase();
}

/** From this functional level, backups and events have the ids of objects. Earlier nodes refuse such a backup. */
export const IDS_LEVEL = 8;
