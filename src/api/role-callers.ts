import type { FastifyRequest } from "fastify";
import { describeNode, keysOfResource } from "../core/index.ts";
import { MusterError } from "../model/errors.ts";
import type { Access } from "../model/states.ts";
import { muster } from "../model/text/quote.ts";
import type { Caller, Shown } from "../platform/http/http-server.ts";
import type { KeyPasses } from "../platform/key-pass.ts";
import type { ServiceFacade } from "../service/facade.ts";

/** The programs of a role as callers. They may use the keys of their role, and nothing else. */

/** @param user what the program's account may do besides; null = it is no user of the cluster */
export function withRoleKeys(facade: ServiceFacade, passes: KeyPasses, shown: Shown, user: Caller | null) {
  // Only the public socket has a login.
  const resource = shown.login === null ? null : passes.resourceOf(shown.token);
  if (resource === null) return user;
  const own = keysOfResource(facade.state(), resource, describeNode(facade.state(), facade.nodeName).id);
  if (own === null) return user;
  const { role, prefix } = own;
  const program: Caller = {
    name: `role ${role}`,
    isAdministrator: false,
    isRestricted: false,
    rights: () => ({ name: `role ${role}`, access: "Read", roles: null }),
    check() {
      const allowed =
        prefix === null ? "no keys, because another role has its prefix" : `only the keys below '${prefix}'`;
      throw new MusterError("MUSTER_NOT_OWN_KEY", {
        role,
        allowed,
        command: muster`role set ${role} KeyPrefix=PREFIX/`,
      });
    },
  };
  return { ...(user ?? program), ...(prefix !== null && { keyPrefix: prefix }) };
}

/** For the routes with `hasOwnKeys`. @param keys or prefixes of keys @throws MusterError */
export function checkKeys({ caller }: FastifyRequest, keys: readonly string[], needs: Access): void {
  const prefix = caller?.keyPrefix;
  if (prefix !== undefined && !keys.every((key) => key.startsWith(prefix))) caller!.check(needs, {});
}
