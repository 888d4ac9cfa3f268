import { foldName } from "./order.ts";
import type { ClusterState } from "./state.ts";

/**
 * The users and realms that were changed or deleted. Another cluster's backup must not undo that when it is restored
 * again.
 */

const KEPT_MAX = 2_000;

type Kind = "user" | "realm";

const keyOf = (kind: Kind, name: string): string => `${kind} ${foldName(name)}`;

export function recordChangedRights({ tables }: ClusterState, kind: Kind, name: string, atWallMs: number): void {
  const { changedRights } = tables;
  changedRights.put(keyOf(kind, name), { atWallMs });
  if (changedRights.size <= KEPT_MAX) return;
  const timeOf = (key: string): number => changedRights.get(key)!.atWallMs;
  const keys = changedRights.keys().toSorted();
  changedRights.remove(keys.reduce((oldest, key) => (timeOf(key) < timeOf(oldest) ? key : oldest)));
}

export function wasChangedHere({ tables }: ClusterState, kind: Kind, name: string): boolean {
  return tables.changedRights.has(keyOf(kind, name));
}
