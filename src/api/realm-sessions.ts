import { realmNamed, rightsOfMember } from "../core/index.ts";
import { refusal } from "../drivers/logins/realm.ts";
import type { AskedChange } from "../model/asked.ts";
import { qualifiedName } from "../model/logins/identities.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { RealmSessions } from "../service/logins/realm-sessions.ts";

/** The sessions of realms at this node. @param record writes to the audit log */
export function realmSessions(facade: ServiceFacade, record: (change: AskedChange) => void): RealmSessions {
  return new RealmSessions({
    canConfirm: ({ realm, refreshToken }) =>
      refreshToken !== undefined || realmNamed(facade.state(), realm)?.type !== "Openid",
    async confirm(identity) {
      const { confirmAccount } = await import("../service/logins/realms.ts");
      const { realm, revision } = identity;
      if (realmNamed(facade.state(), realm)?.revision !== revision) throw refusal("the realm was changed");
      const account = await confirmAccount(facade, realm, identity);
      if (rightsOfMember(facade.state(), realm, account.groups) === null) throw refusal("no group has rights");
      return account;
    },
    onRevoked: (identity, { details }) =>
      record({
        who: qualifiedName(identity),
        from: facade.nodeName,
        what: "continue the session",
        refusal: String(details["problem"]),
      }),
  });
}
