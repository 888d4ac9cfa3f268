/**
 * Change notifications for programs (Windows: notifications). Unlike events, which are for people, they are complete.
 */

export const CHANGE_OBJECTS = [
  "cluster",
  "node",
  "role",
  "resource",
  "type",
  "order",
  "rule",
  "site",
  "network",
  "interface",
  "quorum",
] as const;
export type ChangeObject = (typeof CHANGE_OBJECTS)[number];

/**
 * `owner`: the node of a role, the role of a resource. `relations`: what it needs, who is in it, and where it may run.
 * `status`: its conditions, its reason, or the progress of a move or drain, while its state stays the same.
 */
export const CHANGE_KINDS = [
  "added",
  "deleted",
  "name",
  "properties",
  "state",
  "status",
  "owner",
  "relations",
] as const;
export type ChangeKind = (typeof CHANGE_KINDS)[number];

export interface ObjectChange {
  readonly object: ChangeObject;
  readonly id: string;
  readonly name: string;
  readonly what: ChangeKind;
  /** The new state, owner or name; null = ask for it, or there is none. */
  readonly value: string | null;
}

/** The changes of one log entry: the same on every node. */
export interface ClusterChange {
  /** The position in the log. A client that has lost its connection resumes after it, on any node. */
  readonly id: string;
  readonly changes: readonly ObjectChange[];
  /** Some changes may be missing before this one: read again what matters. */
  readonly readAgain: boolean;
}

/** Absent = all. */
export interface ChangeFilter {
  readonly objects?: readonly ChangeObject[];
  readonly what?: readonly ChangeKind[];
  /** The object's name (case-insensitive) or id. */
  readonly name?: string;
}

/** The changes that match a client's filter. */
export function filterChanges(changes: readonly ObjectChange[], { objects, what, name }: ChangeFilter): ObjectChange[] {
  const wanted = name?.toLowerCase();
  return changes.filter(
    (one) =>
      objects?.includes(one.object) !== false &&
      what?.includes(one.what) !== false &&
      (wanted === undefined || one.name.toLowerCase() === wanted || one.id === name),
  );
}
