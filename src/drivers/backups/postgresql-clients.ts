import { join } from "node:path";
import type { DatabaseSource } from "../../model/backups/contents.ts";
import { BACKUP_USER, connectionString, REPLICATION_USER } from "../../model/replicas/postgresql-sessions.ts";
import { muster } from "../../model/text/quote.ts";
import { RELAY_HOST, withoutWaitForArchive } from "./base-backup-relay.ts";
import { ProgramFailure, run } from "./programs.ts";
import type { Program } from "./programs.ts";
import type { Reading } from "./reading.ts";

/** The programs with which a backup reads PostgreSQL. They run as the server's system user. Errors are clauses. */

/** pg_checkpoint exists since version 15. */
const CREATE_USER = `do $$ begin
  if to_regrole('${BACKUP_USER}') is null then create role ${BACKUP_USER}; end if;
  alter role ${BACKUP_USER} nosuperuser replication login inherit password null;
  grant connect on database postgres to ${BACKUP_USER};
  grant pg_read_all_stats to ${BACKUP_USER};
  if to_regrole('pg_checkpoint') is not null then grant pg_checkpoint to ${BACKUP_USER}; end if;
end $$`;
const IS_READY = `select rolreplication and not rolsuper and pg_has_role('pg_read_all_stats', 'usage')
  from pg_roles where rolname = session_user`;
const NOT_ADMITTED = /authentication failed|pg_hba\.conf|no password supplied/;

/** The major version of a server. */
export async function versionOfData(data: string, user: string, signal: AbortSignal): Promise<number> {
  return Number(await run({ user, command: ["cat", join(data, "PG_VERSION")] }, signal));
}

export interface Clients {
  readonly tool: (program: string, ...args: string[]) => Program;
  readonly query: (text: string) => Promise<string>;
  /** pg_basebackup, which does not wait for the server's archive. */
  readonly baseBackup: (...args: string[]) => Promise<Program>;
}

/**
 * Prepares the server: a superuser creates the role for backups if that is needed, and a checkpoint is written.
 *
 * @param directory the working directory of the programs
 */
export async function openClients(
  { resource, directory: data, programs, user, socket, isReplicated }: DatabaseSource,
  directory: string,
  { signal, note }: Pick<Reading, "signal" | "note">,
): Promise<Clients> {
  const version = await versionOfData(data, user, signal);
  const clientsOf = (role: string): Clients => {
    const toolAt = (host: string, program: string, ...args: string[]): Program => {
      const server = connectionString({ host, port: socket!.port }, version, { user: role });
      return { user, directory, command: [join(programs, program), "--no-password", `--dbname=${server}`, ...args] };
    };
    const tool: Clients["tool"] = (...command) => toolAt(socket!.host, ...command);
    const query: Clients["query"] = async (text) => (await run(tool("psql", "-XAtc", text), signal)).trim();
    const baseBackup: Clients["baseBackup"] = async (...args) =>
      (await query("show archive_mode")) === "off"
        ? tool("pg_basebackup", ...args)
        : withoutWaitForArchive(toolAt(RELAY_HOST, "pg_basebackup", ...args), socket!);
    return { tool, query, baseBackup };
  };
  const superuser = clientsOf(isReplicated ? REPLICATION_USER : user);
  let clients = clientsOf(BACKUP_USER);
  if ((await clients.query(IS_READY).catch(() => "f")) !== "t") {
    await superuser.query(CREATE_USER);
    await clients.query(IS_READY).catch((error: unknown) => {
      if (isReplicated || !(error instanceof ProgramFailure) || !NOT_ADMITTED.test(error.errors)) throw error;
      clients = superuser;
      note(
        `The database was read as a superuser, because its pg_hba.conf does not admit ${BACKUP_USER}. ` +
          "The next start adds a rule for that user to pg_hba.conf in the data directory: " +
          muster`resource restart ${resource}`,
      );
    });
  }
  // pg_basebackup sends nothing during its own, which would look like a stall if it took long.
  await clients.query("checkpoint").catch(() => superuser.query("checkpoint"));
  return clients;
}
