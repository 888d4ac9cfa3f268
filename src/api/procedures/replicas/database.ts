import { invalid, notNow } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { connectionString } from "../../../model/replicas/postgresql.ts";
import { muster } from "../../../model/text/quote.ts";
import type { Work } from "../work.ts";
import { requireServing, serverOfRole } from "./server.ts";

/** `postgresql create-database`. The password is only in the answer, which no log keeps. */
export async function createDatabase(
  work: Work,
  input: InputOf<"postgresql create-database">,
): Promise<ProcedureOutcome> {
  const { database, user = database } = input;
  for (const [field, value] of [
    ["database", database],
    ["--user", user],
  ] as const)
    if (!/^(?!pg_|muster_)[A-Za-z_][\w-]{0,62}$/.test(value))
      throw invalid(field, "up to 63 letters, digits, _ and - are required, without pg_ or muster_ at the start");
  await work.refresh();
  const server = serverOfRole(work.state, input.group);
  const { name, address, local, isReplicated } = server;
  const node = requireServing(server);
  work.step(`Create the user ${user}, and its database ${database}`);
  if (work.dryRun) return work.outcome(name);
  const { result, problem } = await work.on(node, "postgresql.createDatabase", {
    server: local,
    database,
    user,
    address,
  });
  if (problem !== undefined)
    throw notNow(
      `The database was not created: ${problem}.`,
      `${muster`postgresql psql ${name} -- -c`} '\\l' -c '\\du'`,
    );
  const rule = `hostssl ${database} ${user} samenet scram-sha-256`;
  const remedy = isReplicated ? muster`postgresql allow ${name} ${rule}` : `add '${rule}' to ${local.data}/pg_hba.conf`;
  if (result.refusal !== null) work.warn(`A login from ${node} has failed: ${result.refusal}. To admit it: ${remedy}`);
  // A node of the previous release does not report it.
  const { password, protection = isReplicated ? "encrypted" : "none" } = result;
  const unverified = "Clients cannot verify this server, because";
  if (result.protection === "none") work.warn(`${unverified} it has 'ssl = off'.`);
  if (result.protection === "encrypted") work.warn(`${unverified} the rule that admits them is not scram-sha-256.`);
  const url = connectionString(address ?? "localhost", local.socket.port, protection, { user, password, database });
  return work.outcome(name, {
    message: `Muster does not store this password. Clients connect to ${url}`,
    object: { url },
  });
}
