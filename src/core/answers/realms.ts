import { qualifiedName } from "../../model/logins/identities.ts";
import type { Identity, LoginMethods } from "../../model/logins/identities.ts";
import type { RealmView } from "../../model/logins/realms.ts";
import type { SecondFactorView } from "../../model/logins/second-factors.ts";
import type { UserRecord } from "../../model/objects.ts";
import { HIDDEN } from "../../model/secrets.ts";
import { Access } from "../../model/states.ts";
import { compareText } from "../state/order.ts";
import { allRealms, groupsOfRealm, realmNamed } from "../state/realms.ts";
import { allSecondFactors, nameOfOwner, secondFactorOf } from "../state/second-factors.ts";
import type { ClusterState } from "../state/state.ts";

/** Realms, and the rights that follow from a login. */

/** @param isWhole for a backup: with the password, encrypted as it is kept */
export function describeRealms(state: ClusterState, isWhole = false): RealmView[] {
  return allRealms(state).map(({ revision: _revision, ...realm }) =>
    isWhole || realm.password === undefined ? realm : { ...realm, password: HIDDEN },
  );
}

/** By the name of the user. */
export function describeSecondFactors(state: ClusterState): SecondFactorView[] {
  return allSecondFactors(state)
    .map(({ owner, sinceWallMs, recoveryHashes }) => ({
      name: nameOfOwner(state, owner),
      sinceWallMs,
      recoveryCodesLeft: recoveryHashes.length,
    }))
    .sort((left, right) => compareText(left.name, right.name));
}

export function loginMethods(state: ClusterState): LoginMethods {
  const { users } = state.tables;
  return {
    hasPasswords: users.keys().some((id) => users.get(id)!.password !== undefined),
    realms: allRealms(state).map(({ name, type }) => ({ name, type })),
  };
}

/** The rights of a member of these groups: the highest access, and the roles of all that have it. null = none. */
export function rightsOfMember(state: ClusterState, realm: string, groups: readonly string[]): UserRecord | null {
  const own = groupsOfRealm(state, realm).filter(({ membersOf }) => groups.includes(membersOf!));
  const best = own.filter(({ access }) => own.every((other) => Access[other.access] <= Access[access]));
  if (best.length === 0) return null;
  const isOfAll = best.some(({ roles }) => roles === null);
  return { ...best[0]!, roles: isOfAll ? null : [...new Set(best.flatMap(({ roles }) => roles!))] };
}

/** The present name and rights of a session's user; null = it has none. */
export function userOfIdentity(
  state: ClusterState,
  identity: Identity,
): { readonly name: string; readonly rights: UserRecord } | null {
  // A session from before a second factor was set up, replaced or reset is no longer valid.
  if (secondFactorOf(state, identity)?.revision !== identity.secondFactor) return null;
  if (identity.kind === "local") {
    const user = state.tables.users.get(identity.user);
    return user?.password?.revision === identity.revision ? { name: user.name, rights: user } : null;
  }
  if (realmNamed(state, identity.realm)?.revision !== identity.revision) return null;
  const rights = rightsOfMember(state, identity.realm, identity.groups);
  return rights && { name: qualifiedName(identity), rights };
}
