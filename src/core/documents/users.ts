import type { ByName, UserDocument } from "../../model/cluster-document.ts";
import { kebabCase } from "../../model/commands/field.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { LIMITING_SETTINGS, REALM_SETTINGS } from "../../model/logins/realms.ts";
import type { RealmDocument } from "../../model/logins/realms.ts";
import type { SecondFactorDocument } from "../../model/logins/second-factors.ts";
import { ignoredRoles } from "../../model/logins/users.ts";
import { HIDDEN } from "../../model/secrets.ts";
import { foldName } from "../state/order.ts";
import { ownerNamed, secondFactorOfOwner } from "../state/second-factors.ts";
import type { ClusterState } from "../state/state.ts";
import { changing, sorted, unless, unlessNames } from "./values.ts";
import type { Pair } from "./values.ts";

/** The commands for the users and realms of a document. */

/** @param isBackup its omissions are meant. Older ones have lists of roles that their access ignores */
export function ofUser({ name, is, wanted }: Pair<UserDocument>, isBackup: boolean): Command[] {
  const { access, login = null, certificate = null, realm, membersOf } = wanted;
  const isOperator = access === "Operate";
  if (!isOperator && wanted.roles && !isBackup) throw ignoredRoles(`users.${name}.roles`, access);
  const roles = (isOperator && wanted.roles) || null;
  const isOmitted = wanted.roles === undefined && !isBackup;
  if (is === undefined) return [{ verb: "user.create", name, ...wanted, roles, login, certificate }];
  if (is.realm !== undefined && realm === undefined)
    throw invalid(`users.${name}.realm`, "it is the group of a realm; delete it first, or give the user another name");
  if (isOperator && isOmitted && is.access === "Operate" && is.roles)
    throw invalid(
      `users.${name}.roles`,
      `the user may operate only ${is.roles.join(", ") || "no role"}. List the roles, or write: roles: all`,
    );
  // The cluster refuses an operator without a list if that user had one before.
  const changedRoles = is.access === "Operate" ? unlessNames(is.roles ?? null, roles && sorted(roles)) : roles;
  return changing({
    verb: "user.set",
    user: name,
    access: unless(is.access, access),
    roles: isOperator && !isOmitted ? changedRoles : undefined,
    login: unless(is.login ?? null, login),
    certificate: unless(is.certificate ?? null, certificate),
    realm: foldName(is.realm ?? "") === foldName(realm ?? "") ? undefined : realm,
    membersOf: unless(is.membersOf, membersOf),
  } as Command);
}

/** A restore never lets a password alone log in that needed a code. A user who has a second factor keeps it. */
export function ofSecondFactors(state: ClusterState, wanted: ByName<SecondFactorDocument> = {}): Command[] {
  return Object.entries(wanted).flatMap(([user, saved]) => {
    const present = secondFactorOfOwner(state, ownerNamed(state, user) ?? "", saved.entryId);
    return present === undefined ? [{ verb: "second-factor.set", user, ...saved } as const] : [];
  });
}

/** A password that the document omits or hides is kept. */
export function ofRealm({ name, is, wanted }: Pair<RealmDocument>, isBackup: boolean): Command[] {
  if (is === undefined) return [{ verb: "realm.create", name, ...wanted }];
  if (is.type !== wanted.type)
    throw invalid(`realms.${name}.type`, `it is ${is.type}; delete it first, or give the new one another name`);
  const omitted = LIMITING_SETTINGS.find((one) => is[one] !== undefined && wanted[one] === undefined);
  if (omitted !== undefined && !isBackup)
    throw invalid(
      `realms.${name}.${omitted}`,
      `without it, the realm would admit more people. Keep it, or write: ${kebabCase(omitted)}: ""`,
    );
  const { password = HIDDEN } = wanted;
  const after = { ...wanted, password: password === HIDDEN ? is.password : password };
  const settings = REALM_SETTINGS.map((one) => [one, unless(is[one] ?? null, after[one] || null)]);
  return changing({ verb: "realm.set", realm: name, ...Object.fromEntries(settings) } as Command);
}
