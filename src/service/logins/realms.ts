import { domainOf, findRealm, groupsOfRealm, rightsOfMember, viewOfUser } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { findController } from "../../drivers/domain/controllers.ts";
import { failure } from "../../drivers/logins/realm.ts";
import type { OpenRealm } from "../../drivers/logins/realm.ts";
import { MusterError } from "../../model/errors.ts";
import type { RealmAccount } from "../../model/logins/identities.ts";
import type { RealmTrial } from "../../model/logins/realms.ts";
import type { Secrets } from "../../platform/security/secrets.ts";

/** The libraries are loaded when a realm first needs them. */
export const ldap = () => import("../../drivers/logins/ldap.ts");
export const openid = () => import("../../drivers/logins/openid.ts");

export interface RealmSource {
  readonly secrets: Secrets;
  state(): ClusterState;
}

/**
 * Runs `body` with the settings of a realm. The joined domain is an LDAP directory that the cluster's computer account
 * searches.
 *
 * @throws MusterError MUSTER_REALM_NOT_FOUND, MUSTER_REALM_FAILED
 */
export async function withRealm<Result>(
  source: RealmSource,
  name: string,
  body: (realm: OpenRealm) => Promise<Result>,
): Promise<Result> {
  const state = source.state();
  const { secrets } = source;
  const record = findRealm(state, name);
  const groups = [...new Set(groupsOfRealm(state, record.name).map(({ membersOf }) => membersOf!))];
  const realm = { ...record, groups, password: record.password && secrets.read(record.password) };
  if (realm.type !== "Domain") return body(realm);
  const joined = domainOf(state);
  if (joined === null) throw failure(realm, "the cluster is in no domain. See: muster cluster domain");
  const controller = await findController(joined.domain).catch((error: unknown) => {
    throw failure(realm, `no controller of ${joined.domain} is found: ${problemOf(error)}`);
  });
  const using = (password: string): Promise<Result> =>
    body({
      ...realm,
      url: `ldaps://${controller.name}`,
      bindDn: `${joined.workgroup}\\${joined.account}$`,
      password: secrets.read(password),
    });
  // A change of the account's password may be half done.
  return using(joined.password).catch((error: unknown) => {
    if (joined.nextPassword === undefined || MusterError.from(error).code !== "MUSTER_REALM_FAILED") throw error;
    return using(joined.nextPassword);
  });
}

/** The account as its realm has it now. @throws MusterError MUSTER_LOGIN_REFUSED, MUSTER_REALM_FAILED */
export function confirmAccount(source: RealmSource, name: string, account: RealmAccount): Promise<RealmAccount> {
  return withRealm(source, name, async (realm) =>
    (await (realm.type === "Openid" ? openid() : ldap())).confirm(realm, account),
  );
}

/** Tests a realm from this node. @param user a login name in a directory */
export async function testRealm(source: RealmSource, name: string, user: string | undefined): Promise<RealmTrial> {
  const found: string[] = [];
  const report = (text: string): void => void found.push(text);
  try {
    await withRealm(source, name, async (realm) => {
      if (realm.type === "Openid") return (await openid()).examine(realm, report);
      const account = await (await ldap()).examine(realm, user, report);
      if (account === null) return;
      const rights = rightsOfMember(source.state(), realm.name, account.groups);
      if (rights === null) throw failure(realm, `no group of ${account.name} has rights`);
      const { access, roles } = viewOfUser(source.state(), rights);
      report(`${account.name} gets ${access.toLowerCase()} access${roles ? ` to: ${roles.join(", ")}` : ""}.`);
    });
    return { found, problem: null };
  } catch (error) {
    return { found, problem: problemOf(error) };
  }
}

/** As the end of a sentence. */
export function problemOf(thrown: unknown): string {
  const { details, message } = MusterError.from(thrown);
  return String(details["problem"] ?? message.replace(/\.$/, ""));
}
