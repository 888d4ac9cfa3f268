import { parseCommandLine } from "../parsing/command-line.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { DATA_DIRECTORY, DATA_REFERENCE, PORT } from "../properties/references.ts";
import { POSTGRESQL_PORT, POSTGRESQL_SERVER, runtimeDirectory } from "./postgresql.ts";

/** How Muster connects to PostgreSQL: where, as whom, and with which options. Every session is opened with these. */

/** The role that members log in as, locally and with each other. */
export const REPLICATION_USER = "muster_replication";
/** The role that reads a backup. It is not a superuser. */
export const BACKUP_USER = "muster_backup";

/**
 * The settings of Muster's own sessions. They override the values that an administrator has set for all roles or
 * databases. With another `search_path`, a function or an operator of a database's user could take the place of a
 * built-in one.
 */
const OPTIONS = {
  search_path: "pg_catalog",
  role: "none",
  synchronous_commit: "local",
  statement_timeout: "0",
  lock_timeout: "0",
  idle_in_transaction_session_timeout: "0",
  idle_session_timeout: "0",
  transaction_timeout: "0",
  default_transaction_read_only: "off",
  default_transaction_isolation: "read\\ committed",
};

/** A server refuses a session with a setting that it does not know. */
const SINCE_VERSION: Readonly<Record<string, number>> = { idle_session_timeout: 14, transaction_timeout: 17 };

/** The connection parameter `options`. @param version of the server; null = not known, so only for a short query */
export function sessionOptions(version: number | null, more: Readonly<Record<string, string>> = {}): string {
  return Object.entries({ ...OPTIONS, ...more })
    .filter(([name]) => (SINCE_VERSION[name] ?? 0) <= (version ?? 0))
    .map(([name, value]) => `-c ${name}=${value}`)
    .join(" ");
}

export interface ServerAddress {
  /** An address, or the directory of a socket. */
  readonly host: string;
  readonly port: number;
}

/** For PostgreSQL's own programs. @param more further parameters of libpq */
export function connectionString(
  server: ServerAddress | { readonly hostaddr: string; readonly port: number },
  version: number | null,
  more: Readonly<Record<string, string>> = {},
): string {
  const port = String(server.port);
  return parameterList({ ...server, port, dbname: "postgres", ...more, options: sessionOptions(version) });
}

/** Any parameters of libpq. */
export function parameterList(parameters: Readonly<Record<string, string>>): string {
  const quoted = (text: string): string => (/^[^\s'\\]+$/.test(text) ? text : `'${text.replaceAll(/['\\]/g, "\\$&")}'`);
  return Object.entries(parameters)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .join(" ");
}

/** The socket of a resource's server. It is never taken from postmaster.pid, which the server's user can write. */
export function socketOf(type: string, values: PropertyBag): ServerAddress {
  const port = Number(values[PORT] || POSTGRESQL_PORT);
  if (type === POSTGRESQL_SERVER) return { host: `${runtimeDirectory(port)}/socket`, port };
  const data = String(values[DATA_DIRECTORY]);
  const optionOf = (property: string, option: string): string => {
    const args = values[property] ? parseCommandLine(String(values[property]), property) : [];
    return args.findLast((_, at) => args[at - 1] === option)?.replaceAll(DATA_REFERENCE, () => data) ?? "";
  };
  // An administrator may have changed the commands of the template.
  const hosts = [optionOf("CommandLine", "-k").split(",")[0]!, optionOf("HealthCheckCommand", "-h")];
  return {
    host: hosts.find((one) => one.startsWith("/")) ?? data,
    port: Number(optionOf("CommandLine", "-p")) || Number(optionOf("HealthCheckCommand", "-p")) || port,
  };
}

/** The lines of pg_hba.conf and pg_ident.conf that admit the server's system user as {@link BACKUP_USER}. */
export function backupAccessOf(systemUser: string): { readonly rule: string; readonly map: string } {
  return {
    rule: `local postgres,replication ${BACKUP_USER} peer map=${BACKUP_USER}`,
    map: `${BACKUP_USER} "${systemUser}" ${BACKUP_USER}`,
  };
}
