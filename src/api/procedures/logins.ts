import { findRealm, groupsOfRealm } from "../../core/index.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { PASSWORD_LENGTH_MIN } from "../../model/logins/identities.ts";
import { OPENID_RETURN_PATH } from "../../model/logins/realms.ts";
import type { ProcedureOutcome } from "../../model/procedures/declaration.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import type { loginProcedures } from "../../model/procedures/logins.ts";
import { muster } from "../../model/text/quote.ts";
import { hashPassword } from "../../platform/security/passwords.ts";
import { consoleAddresses } from "../console-addresses.ts";
import type { Handlers } from "./handlers.ts";
import type { Work } from "./work.ts";

export const loginHandlers: Handlers<keyof typeof loginProcedures> = {
  "user password": setPassword,
  "realm test": testRealm,
};

async function setPassword(work: Work, input: InputOf<"user password">): Promise<ProcedureOutcome> {
  const { user, password = "", remove = false } = input;
  if (remove && password !== "") throw invalid("remove", "it contradicts the new password");
  if (!remove && password.length < PASSWORD_LENGTH_MIN)
    throw invalid("password", `at least ${PASSWORD_LENGTH_MIN} characters are required`);
  const passwordHash = remove ? undefined : work.dryRun ? "-" : await hashPassword(password);
  await work.command({ verb: "user.password", user, ...(passwordHash !== undefined && { passwordHash }) });
  const message = work.dryRun
    ? "The sessions of an earlier password would be revoked."
    : `User '${user}' has ${remove ? "no" : "a new"} password.`;
  return work.outcome(user, { message });
}

/** Nodes can differ in their routes, name servers and trusted authorities, so each one tries. */
async function testRealm(work: Work, input: InputOf<"realm test">): Promise<ProcedureOutcome> {
  const { name, type } = findRealm(work.state, input.realm);
  if (type === "Openid" && input.account !== undefined)
    throw invalid("account", "a provider reports a user only at a login. Log in, and then see: muster audit");
  if (work.dryRun) return work.outcome(name, { message: "Every node would connect to the realm's server." });
  const { nodes, facade } = work;
  const trials = await Promise.all(nodes.map((node) => facade.rpc.ask(node, "testRealm", input)));
  const answered = nodes.flatMap((node, at) => (trials[at] ? [{ node, ...trials[at] }] : []));
  const failed = answered.filter(({ problem }) => problem !== null);
  const found = [...new Set(answered.flatMap((one) => one.found))];
  if (failed.length > 0) {
    const problem = [...Map.groupBy(failed, (one) => one.problem)]
      .map(([text, all]) => `from ${all.map(({ node }) => node).join(", ")}: ${text}`)
      .join("; ");
    const next = [...found, `To change a setting: ${muster`realm set ${name} --help`}`].join("\n");
    throw new MusterError("MUSTER_REALM_FAILED", { name, problem, next });
  }
  for (const node of nodes.filter((_, at) => trials[at] === null)) work.warn(`${node} does not answer.`);
  if (groupsOfRealm(work.state, name).length === 0)
    work.warn(
      `No group has rights yet: ${muster`user create admins --access full --realm ${name} --members-of GROUP`}`,
    );
  const uris = type === "Openid" ? consoleAddresses(facade).map(({ url }) => url + OPENID_RETURN_PATH) : [];
  const advice = `The provider must allow a redirect to each address that browsers use: ${uris.join(" ")}`;
  return work.outcome(name, {
    message: `Realm '${name}' works from ${answered.map(({ node }) => node).join(", ")}.`,
    next: uris.length === 0 ? found : [...found, advice],
  });
}
