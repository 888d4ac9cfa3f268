import { invalid } from "../errors.ts";
import type { ServerAddress } from "./postgresql-sessions.ts";
import { POSTGRESQL_PORT } from "./postgresql.ts";

/** The property Source: a URL as libpq has it, with every server that could be the primary. */

const SSL_MODES = ["require", "verify-ca", "verify-full", "disable"] as const;
const SERVERS_MAX = 16;
const EXAMPLE = "postgresql://replicator@db1,db2:5433";
const URL_PARTS = /^postgres(?:ql)?:\/\/(?:([^/?]*)@)?([^/?@]*)(?:\/([^?]*))?(?:\?(.*))?$/;
const SERVER_PARTS = /^(?:\[([\da-f:.]+)\]|([a-z\d][\w.-]*))(?::(\d{1,5}))?$/i;

export interface Source {
  readonly user: string;
  readonly database: string;
  readonly servers: readonly ServerAddress[];
  readonly sslMode: (typeof SSL_MODES)[number];
  /** A file on every member, with the authorities that the `verify-` modes trust. */
  readonly rootCertificate: string | null;
}

/** What its primary shows to the user of the URL. */
export interface SourceFacts {
  /** The server that is the primary now. */
  readonly name: string;
  readonly version: number;
  readonly port: number;
  readonly bytes: number;
  readonly hasTablespaces: boolean;
  readonly databases: readonly string[];
  readonly locales: readonly string[];
  /** The version of the C library that sorts its text; null = none does. */
  readonly libc: string | null;
  /** The `application_name` of each standby that is not a member of a role. */
  readonly standbys: readonly string[];
  readonly logicalSlots: readonly string[];
  /** The listed servers that do not answer. */
  readonly silent: readonly string[];
  readonly extensions: readonly string[];
  readonly unloggedTables: number;
  /** The databases that do not admit the user. */
  readonly unread: readonly string[];
  /** From its files, or else those that any user may see. Of two values, the later one counts. */
  readonly settings: readonly (readonly [name: string, value: string])[];
  /** null = the user may not read its files. */
  readonly access: { readonly rules: readonly string[]; readonly maps: readonly string[] } | null;
}

/** Lets a user read what {@link SourceFacts.access} needs. */
export function grantsFor(user: string): string {
  const role = `"${user.replaceAll('"', '""')}"`;
  return (
    `grant pg_read_all_settings to ${role}; ` +
    `grant select on pg_file_settings, pg_hba_file_rules, pg_ident_file_mappings to ${role}; ` +
    `grant execute on function pg_show_all_file_settings, pg_hba_file_rules, pg_ident_file_mappings to ${role}`
  );
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT, which never quotes the text, because that may have a password */
export function readSource(text: string, field: string): Source {
  const refuse = (problem: string): never => {
    throw invalid(field, `${problem}. Example: ${EXAMPLE}`);
  };
  const decoded = (part: string): string => {
    const plain = new URLSearchParams(`name=${part.replaceAll(/[+&]/g, encodeURIComponent)}`).get("name")!;
    return /[\p{Cc}\uFFFD]/u.test(plain) ? refuse("the user or the database has a control character") : plain;
  };
  const [, user = "", list = "", database = "", query = ""] = URL_PARTS.exec(text) ?? refuse("a URL is required");
  const { sslmode = "require", sslrootcert = null, ...others } = Object.fromEntries(new URLSearchParams(query));
  if (user.includes(":") || "password" in others) refuse("it must not have a password. Give that with --password-file");
  if (user === "") refuse("it must name a user with the right REPLICATION");
  if (Object.keys(others).length > 0) refuse("of the parameters, only sslmode and sslrootcert are allowed");
  const sslMode = SSL_MODES.find((one) => one === sslmode) ?? refuse(`sslmode must be ${SSL_MODES.join(", ")}`);
  if (sslMode.startsWith("verify-") ? !/^\/\P{Cc}+$/u.test(sslrootcert ?? "") : sslrootcert !== null)
    refuse("verify-ca and verify-full need sslrootcert with a path that begins with /, and the other modes have none");
  const servers = list.split(",").map((one) => {
    const [, bracketed, plain, port = POSTGRESQL_PORT] = SERVER_PARTS.exec(one) ?? refuse("each server is HOST[:PORT]");
    if (Number(port) < 1 || Number(port) > 65_535) refuse("a port is from 1 to 65535");
    return { host: (bracketed ?? plain)!, port: Number(port) };
  });
  if (servers.length > SERVERS_MAX) refuse(`it has more than ${SERVERS_MAX} servers`);
  if (new Set(servers.map(serverText)).size < servers.length) refuse("it names a server twice");
  return {
    user: decoded(user),
    database: decoded(database) || "postgres",
    servers,
    sslMode,
    rootCertificate: sslrootcert,
  };
}

/** For messages. */
export function serverText({ host, port }: ServerAddress): string {
  return port === POSTGRESQL_PORT ? host : `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
