import { levelOf, secondFactorOf } from "../core/index.ts";
import { qualifiedName } from "../model/logins/identities.ts";
import type { RealmIdentity } from "../model/logins/identities.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { ldap, withRealm } from "../service/logins/realms.ts";
import { COMMAND_LIMIT_MS } from "./code-checks.ts";

/** Earlier levels lack the command that moves a second factor. */
const MOVE_LEVEL = 8;
/** The present name of a renamed user can be the former name of another one, and so on. */
const CHAIN_MAX = 8;

/**
 * Frees the name of a directory's user from the second factor of another entry, which has a new name by now. If that
 * entry is gone, the factor stays: otherwise, creating an account again would remove its second factor.
 *
 * @throws MusterError if the directory or the cluster does not answer
 */
export async function freeReusedName(facade: ServiceFacade, identity: RealmIdentity, depth = 0): Promise<void> {
  const state = facade.state();
  const { entryId, owner, revision } = secondFactorOf(state, identity) ?? {};
  const isOfOther = entryId !== undefined && entryId !== identity.entryId;
  if (!isOfOther || depth >= CHAIN_MAX || levelOf(state) < MOVE_LEVEL) return;
  const name = await withRealm(facade, identity.realm, async (realm) => (await ldap()).nameOfEntry(realm, entryId));
  if (name === null || name.toLowerCase() === identity.name.toLowerCase()) return;
  // Without an id, the factor is found by its name.
  const renamed = { ...identity, name, entryId: undefined };
  await freeReusedName(facade, renamed, depth + 1);
  const user = qualifiedName(renamed);
  await facade.command({ verb: "second-factor.move", owner: owner!, revision: revision!, user }, COMMAND_LIMIT_MS);
}
