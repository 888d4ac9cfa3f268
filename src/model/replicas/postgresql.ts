import { POSTGRESQL_ROOT } from "../properties/database.ts";
import { builtInTable } from "../properties/definition.ts";
import type { PropertyBag } from "../properties/definition.ts";
import type { PendingChange } from "../status/restart-pending.ts";
import { muster, sh } from "../text/quote.ts";
import { replicaProperties } from "./members.ts";
import { DEFAULT_ACCESS_RULES } from "./postgresql-settings.ts";
import type { Protection } from "./postgresql-settings.ts";

/** Replicated PostgreSQL (docs/how-to/postgresql.md): its resource types, and how clients reach it. */

export const POSTGRESQL_SERVER = "PostgreSQL Server";
export const POSTGRESQL_PRIMARY = "PostgreSQL Primary";
export const POSTGRESQL_SWITCHOVER = "PostgreSQL Switchover";

export const POSTGRESQL_PORT = 5432;
export const POSTGRESQL_VERSION_MIN = 15;
/** A role's directory is in it by default. Debian keeps its own servers beside it, so adopting one is a rename. */
export const REPLICAS_ROOT = "/var/lib/postgresql/muster";

/** Where Debian's clients expect the socket. */
export const DEBIAN_SOCKETS = "/run/postgresql";

export const postgresqlProperties = builtInTable([
  {
    name: "Version",
    type: "number",
    default: POSTGRESQL_VERSION_MIN,
    minimum: POSTGRESQL_VERSION_MIN,
    maximum: 99,
    keepDefault: true,
    isShared: true,
    onChange: "data",
    description:
      "The major version of PostgreSQL. No other major version can read its data. " +
      "See: muster postgresql upgrade --help",
  },
  {
    name: "UpgradedFrom",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 99,
    onChange: "generated",
    atStandby: "own",
    description:
      "The version before the last upgrade. " +
      "A member that still has data of that version sets them aside, and gets a new copy.",
  },
  {
    name: "Programs",
    type: "string",
    default: "",
    onChange: "restart",
    upgrade: { changes: "Version", onlyWith: { name: "UpgradedFrom" } },
    description: `The directory of the server's programs; default: ${POSTGRESQL_ROOT}/VERSION/bin.`,
  },
  {
    name: "Directory",
    type: "string",
    default: "",
    required: true,
    onChange: "data",
    description: "The directory of the role on each member. The data are in its subdirectory 'data'.",
  },
  {
    name: "Port",
    type: "number",
    default: POSTGRESQL_PORT,
    minimum: 1024,
    maximum: 65_535,
    onChange: "together",
    description: "For clients at the addresses of the role, and for replication at those of the nodes.",
  },
  {
    name: "User",
    type: "string",
    default: "postgres",
    onChange: "data",
    description: "The user that the server runs as.",
  },
  {
    name: "Settings",
    secret: "byName",
    type: "stringList",
    default: [],
    onChange: "live",
    items: { noun: "the setting", form: "pair" },
    readAtStart: "reported",
    description: "The lines of postgresql.conf, each as NAME=VALUE. See: muster postgresql set --help",
  },
  {
    name: "AccessRules",
    secret: "byForm",
    type: "stringList",
    default: DEFAULT_ACCESS_RULES,
    onChange: "live",
    items: { noun: "the rule", form: "line" },
    description: "The lines of pg_hba.conf, after those that replication needs.",
  },
  {
    name: "UserMaps",
    type: "stringList",
    default: [],
    onChange: "live",
    items: { noun: "the user map", form: "line" },
    description: "The lines of pg_ident.conf.",
  },
  {
    name: "SocketDirectory",
    type: "string",
    default: "",
    onChange: "restart",
    description:
      "A directory that gets a link to the server's socket, so that local programs find it without an option. " +
      `A role that takes over another server has ${DEBIAN_SOCKETS}.`,
  },
  ...replicaProperties,
  {
    name: "DataId",
    type: "string",
    default: "",
    required: true,
    onChange: "fixed",
    description: "Marks the directories of this role. Muster changes no directory with another mark, or with none.",
  },
  {
    name: "Credential",
    type: "string",
    default: "",
    required: true,
    secret: true,
    onChange: "generated",
    atStandby: "same",
    description:
      "The TLS key and certificate of the servers, as PEM. Members identify each other by it. Replace it with: " +
      "muster postgresql rotate-key",
  },
  {
    name: "Certificate",
    type: "string",
    default: "",
    secret: true,
    onChange: "generated",
    atStandby: "same",
    description: "Your own TLS key and certificates, as PEM. Set it with: muster postgresql set-certificate",
  },
  {
    name: "KeyStep",
    type: "string",
    default: "",
    onChange: "generated",
    atStandby: "same",
    description: "Identifies the last change of Credential or Certificate, so that members can confirm it.",
  },
]);

/** @param values private properties of a PostgreSQL Server */
export function programsOf(values: PropertyBag): string {
  return String(values["Programs"] || `${POSTGRESQL_ROOT}/${values["Version"] ?? POSTGRESQL_VERSION_MIN}/bin`);
}

/** Where a member keeps its data of the version before an upgrade. It can serve as the role's Directory again. */
export function formerDirectory(directory: string, version: number): string {
  return `${directory}/postgresql-${version}`;
}

/** Holds the configuration and the socket of the server with this port, in memory. */
export function runtimeDirectory(port: number): string {
  return `/run/muster-postgresql/${port}`;
}

/** The command with which root on a member gets a session as the superuser. */
export function psqlCommand({ Port: port = POSTGRESQL_PORT, User: user = "postgres" }: PropertyBag): string {
  const socket = `${runtimeDirectory(Number(port))}/socket`;
  return sh`runuser -u ${String(user)} -- psql -h ${socket} -p ${Number(port)} postgres`;
}

/** Resumes the paused replay of the replica on a node, from any machine. */
export function resumeReplayCommand(node: string, values: PropertyBag): string {
  return sh`ssh ${node} ${`${psqlCommand(values)} -c "select pg_wal_replay_resume()"`}`;
}

interface Login {
  /** Like the password and the database, it has no character that a URL must escape. */
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

/**
 * With `sslmode=require` alone, a client gives its password to any server that asks for it in clear. With channel
 * binding, the server must prove that it knows the password's verifier, and has the key of this TLS session.
 */
const PROTECTIONS: Readonly<Record<Protection, string>> = {
  none: "",
  encrypted: "?sslmode=require",
  authenticated: "?sslmode=require&channel_binding=require",
};

/** For clients. Without a login, they add their user and database. */
export function connectionString(address: string, port: number, protection: Protection, login?: Login): string {
  const server = `${address.includes(":") ? `[${address}]` : address}:${port}`;
  const account = login === undefined ? "" : `${login.user}:${login.password}@`;
  return `postgresql://${account}${server}/${login?.database ?? "postgres"}${PROTECTIONS[protection]}`;
}

/** The role that has the read address of this one. */
export function readerOf(role: string): string {
  return `${role}-read`;
}

/** The answer of `muster postgresql show`. */
export interface PostgresqlView {
  /** Of the role. */
  readonly name: string;
  readonly version: number;
  /** Each as NAME=VALUE. */
  readonly settings: readonly string[];
  /** In the order in which they are tried. */
  readonly accessRules: readonly string[];
  readonly userMaps: readonly string[];
  readonly restartPending: readonly PendingChange[];
  /** The certificate of the servers as PEM, for clients with sslmode=verify-ca; null = it cannot be read. */
  readonly certificate: string | null;
  /** The administrator's certificate, which replaces that one while it is valid; absent = there is none. */
  readonly ownCertificate?: { readonly names: readonly string[]; readonly expiresAtWallMs: number };
}

/** For a role that is created again from a backup. It keeps its key, because clients may trust that certificate. */
export function restoredKeyNote(role: string): string {
  return (
    `Role '${role}' has the key of its backup. If you have replaced that since, do so again: ` +
    muster`postgresql rotate-key ${role}`
  );
}
