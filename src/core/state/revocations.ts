import { readShareConfiguration } from "../../model/file-servers/settings.ts";
import type { ShareUser } from "../../model/file-servers/settings.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { foldName } from "./order.ts";
import type { ClusterState } from "./state.ts";

/**
 * The users and realms that were changed or deleted. Another cluster's backup must not undo that when it is restored
 * again, and neither must any backup of a file server that was deleted since.
 */

const KEPT_MAX = 2_000;

type Kind = "user" | "realm" | "share user" | "share password";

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

/** By the name that clients know, because a server that is deleted and restored has another id. */
export function shareUserKeyOf({ ServerName }: PropertyBag, { name }: ShareUser): string {
  return `${String(ServerName)}/${name}`;
}

export function passwordKeyOf(server: PropertyBag, user: ShareUser): string {
  return `${shareUserKeyOf(server, user)} ${user.id}.${user.passwordVersion}`;
}

/** After a change of a file server's private properties. @param before empty = it is new */
export function recordChangedShareUsers(
  state: ClusterState,
  before: PropertyBag,
  after: PropertyBag,
  atWallMs: number,
): void {
  const { users } = readShareConfiguration(after);
  for (const user of readShareConfiguration(before).users) {
    const now = users.find(({ id }) => id === user.id);
    if (now?.passwordVersion !== user.passwordVersion)
      recordChangedRights(state, "share password", passwordKeyOf(before, user), atWallMs);
    if (now !== undefined && user.groups.some((group) => !now.groups.includes(group)))
      recordChangedRights(state, "share user", shareUserKeyOf(before, user), atWallMs);
  }
  // A password that was readmitted is no longer revoked.
  const { changedRights } = state.tables;
  for (const key of users.map((user) => keyOf("share password", passwordKeyOf(after, user))))
    if (changedRights.has(key)) changedRights.remove(key);
}
