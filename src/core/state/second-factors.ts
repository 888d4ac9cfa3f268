import { qualifiedName } from "../../model/logins/identities.ts";
import type { Identity } from "../../model/logins/identities.ts";
import type { SecondFactorRecord } from "../../model/logins/second-factors.ts";
import { foldName } from "./order.ts";
import { realmNamed } from "./realms.ts";
import type { ClusterState } from "./state.ts";
import { userNamed } from "./users.ts";

/** Second factors are stored by their folded owner. Only the owners of directories have an @. */

export function allSecondFactors({ tables: { secondFactors } }: ClusterState): SecondFactorRecord[] {
  return secondFactors.keys().map((key) => secondFactors.get(key)!);
}

/** @param name of a local user, or "alice@corp" @returns undefined if there is no such local user */
export function ownerNamed(state: ClusterState, name: string): string | undefined {
  return name.includes("@") ? name : userNamed(state, name)?.id;
}

export function nameOfOwner(state: ClusterState, owner: string): string {
  return state.tables.users.get(owner)?.name ?? owner;
}

/** @param entryId of a directory's user. It takes precedence, because a name can change */
export function secondFactorOfOwner(
  state: ClusterState,
  owner: string,
  entryId?: string,
): SecondFactorRecord | undefined {
  const realmOf = (name: string): string => foldName(name.slice(name.lastIndexOf("@")));
  const isOfEntry = (one: SecondFactorRecord): boolean =>
    one.entryId === entryId && realmOf(one.owner) === realmOf(owner);
  const byEntry = entryId === undefined ? undefined : allSecondFactors(state).find(isOfEntry);
  return byEntry ?? state.tables.secondFactors.get(foldName(owner));
}

/** The second factor that a login needs. The users of an OpenID provider have that of the provider. */
export function secondFactorOf(state: ClusterState, identity: Identity): SecondFactorRecord | undefined {
  if (identity.kind === "local") return secondFactorOfOwner(state, identity.user);
  if (realmNamed(state, identity.realm)?.type === "Openid") return undefined;
  return secondFactorOfOwner(state, qualifiedName(identity), identity.entryId);
}
