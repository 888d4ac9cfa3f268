import type { UserDocument } from "../../model/cluster-document.ts";
import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { REALM_SETTINGS } from "../../model/logins/realms.ts";
import type { RealmDocument } from "../../model/logins/realms.ts";
import { HIDDEN } from "../../model/secrets.ts";
import { foldName } from "../state/order.ts";
import { changing, sorted, unless, unlessNames } from "./document-values.ts";
import type { Pair } from "./document-values.ts";

/** The commands for the users and realms of a document. */

export function ofUser({ name, is, wanted }: Pair<UserDocument>): Command[] {
  const { access, roles = null, login = null, certificate = null, realm, membersOf } = wanted;
  if (is === undefined) return [{ verb: "user.create", name, ...wanted, roles, login, certificate }];
  if (is.realm !== undefined && realm === undefined)
    throw invalid(`users.${name}.realm`, "it is the group of a realm; delete it first, or give the user another name");
  return changing({
    verb: "user.set",
    user: name,
    access: unless(is.access, access),
    roles: unlessNames(is.roles ?? null, roles === null ? null : sorted(roles)),
    login: unless(is.login ?? null, login),
    certificate: unless(is.certificate ?? null, certificate),
    realm: foldName(is.realm ?? "") === foldName(realm ?? "") ? undefined : realm,
    membersOf: unless(is.membersOf, membersOf),
  } as Command);
}

/** A password that the document omits or hides is kept. */
export function ofRealm({ name, is, wanted }: Pair<RealmDocument>): Command[] {
  if (is === undefined) return [{ verb: "realm.create", name, ...wanted }];
  if (is.type !== wanted.type)
    throw invalid(`realms.${name}.type`, `it is ${is.type}; delete it first, or give the new one another name`);
  const { password = HIDDEN } = wanted;
  const after = { ...wanted, password: password === HIDDEN ? is.password : password };
  const settings = REALM_SETTINGS.map((one) => [one, unless(is[one] ?? null, after[one] ?? null)]);
  return changing({ verb: "realm.set", realm: name, ...Object.fromEntries(settings) } as Command);
}
