import { MusterError } from "../../model/errors.ts";
import type { RealmRecord } from "../../model/logins/realms.ts";
import type { UserRecord } from "../../model/objects.ts";
import { compareText, foldName } from "./order.ts";
import { requireText } from "./resolve.ts";
import type { ClusterState } from "./state.ts";

/** By name. */
export function allRealms({ tables: { realms } }: ClusterState): RealmRecord[] {
  return realms
    .keys()
    .toSorted(compareText)
    .map((key) => realms.get(key)!);
}

export function realmNamed(state: ClusterState, name: string): RealmRecord | undefined {
  return state.tables.realms.get(foldName(name));
}

/** @throws MusterError MUSTER_REALM_NOT_FOUND */
export function findRealm(state: ClusterState, name: unknown): RealmRecord {
  const text = requireText(name, "realm");
  const found = realmNamed(state, text);
  if (found === undefined) throw new MusterError("MUSTER_REALM_NOT_FOUND", { field: "realm", name: text });
  return found;
}

/** The records that give rights to groups of this realm. */
export function groupsOfRealm({ tables: { users } }: ClusterState, realm: string): UserRecord[] {
  return users
    .keys()
    .map((id) => users.get(id)!)
    .filter((user) => user.realm === realm);
}
