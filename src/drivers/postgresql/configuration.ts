import { hash } from "node:crypto";
import { chmodSync, chownSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isVersion6 } from "../../model/networks/addresses.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { readCredential } from "../../model/replicas/credential.ts";
import type { AssignedMember } from "../../model/replicas/members.ts";
import { backupAccessOf, connectionString, REPLICATION_USER } from "../../model/replicas/postgresql-sessions.ts";
import { configurationDigest, MATCHED_SETTINGS, settingsOf } from "../../model/replicas/postgresql-settings.ts";
import { runtimeDirectory } from "../../model/replicas/postgresql.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { removeTreeSync } from "../../platform/safe-files.ts";
import type { SystemUser } from "../../platform/users.ts";
import type { Setting } from "./rules/primary.ts";

/**
 * The files that a server reads. They are in memory and outside its data: pg_rewind would replace them there, and a
 * full or hung disk must not keep the setting for commits from being changed.
 */

export type Matched = Readonly<Record<(typeof MATCHED_SETTINGS)[number], number>>;

/** What the administrator has configured for all members. */
export interface Configured {
  readonly digest: string;
  readonly settings: ReadonlyMap<string, string>;
  readonly accessRules: readonly string[];
  readonly userMaps: readonly string[];
}

/** What differs between members, and over time. */
export interface Local {
  readonly addresses: readonly string[];
  /** The names in `synchronous_standby_names`. */
  readonly standbyNames: readonly string[];
  /** The connection to the primary; null = it follows no primary. */
  readonly upstream: { readonly connection: string; readonly slot: string } | null;
  /** The values that it was started with. */
  readonly matched: Matched;
  readonly diskBytes: number;
}

/** Who may connect as a member. */
export interface Admission {
  readonly credential: string;
  readonly addresses: readonly string[];
}

/** The value by which a server shows which admission it has loaded. Clients can read it, so it leaves the key out. */
export function admissionDigest({ credential, addresses }: Admission): string {
  return hash("sha256", JSON.stringify([readCredential(credential).trusted, addresses]));
}

/** An administrator's rule for a member that connects from an address which the cluster does not know. */
const FURTHER_ADDRESS = new RegExp(String.raw`^hostssl\s+\S+\s+${REPLICATION_USER}\s+\S+\s+cert$`);

/** The first lines of pg_hba.conf, which decide every login of Muster's own superuser. */
export function memberRules(addresses: readonly string[], accessRules: readonly string[]): string[] {
  const own = (kind: string, method: string): string[] =>
    ["all", "replication"].map((database) => `${kind} ${database} ${REPLICATION_USER} ${method}`);
  return [
    ...own("local", "peer map=muster"),
    ...addresses.flatMap((address) => own("hostssl", `${address}/${isVersion6(address) ? 128 : 32} cert`)),
    ...accessRules.filter((rule) => FURTHER_ADDRESS.test(rule)),
    ...own("host", "all reject"),
  ];
}

const MATCHED_DEFAULTS: Matched = {
  max_connections: 100,
  max_worker_processes: 8,
  max_wal_senders: 20,
  max_prepared_transactions: 0,
  max_locks_per_transaction: 64,
};

const MIB = 1_024 ** 2;

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function configuredBy(values: PropertyBag): Configured {
  const list = (name: string): readonly string[] => values[name] as readonly string[];
  const settings = settingsOf(list("Settings"));
  const accessRules = list("AccessRules");
  const userMaps = list("UserMaps");
  return { digest: configurationDigest(values), settings, accessRules, userMaps };
}

/** @param floors values that it must not fall below */
export function matchedOf({ settings }: Configured, floors: Partial<Matched> = {}): Matched {
  const valueOf = (name: keyof Matched): number =>
    Math.max(Number(settings.get(name) ?? MATCHED_DEFAULTS[name]), floors[name] ?? 0);
  return Object.fromEntries(MATCHED_SETTINGS.map((name) => [name, valueOf(name)])) as Matched;
}

export function slotOf({ id }: Pick<AssignedMember, "id">): string {
  return `muster_${id}`;
}

/** A standby's `application_name`. It counts only for the primary of this generation, and only with these data. */
export function standbyName(member: Pick<AssignedMember, "id">, copy: string, generation: number): string {
  return `${slotOf(member)}_${copy.slice(copy.indexOf(":") + 1)}_${generation}`;
}

/** The reverse of {@link standbyName}; null = no member follows this generation under that name. */
export function copyNamed(name: string, members: readonly AssignedMember[], generation: number): string | null {
  const [, id, data, of] = /^muster_(\d+)_([\da-f]+)_(\d+)$/.exec(name) ?? [];
  const member = members.find((one) => String(one.id) === id);
  return member === undefined || Number(of) !== generation ? null : `${member.node}:${data}`;
}

export function namesOf(setting: Setting, members: readonly AssignedMember[], generation: number): string[] {
  return setting.map((copy, index) => {
    const member = members.find(({ node }) => copy !== null && node === nodeOfCopy(copy));
    return member === undefined ? `muster_none_${index}` : standbyName(member, copy!, generation);
  });
}

export function settingLines(settings: Iterable<readonly [string, string | number]>): string {
  const quoted = (value: string): string => `'${value.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
  return [...settings].map(([name, value]) => `${name} = ${quoted(String(value))}\n`).join("");
}

/** Administrators may override these. */
function defaults({ diskBytes }: Local): Record<string, string | number> {
  const part = (fraction: number): number => Math.max(64, Math.floor((diskBytes * fraction) / MIB));
  return {
    // pg_rewind reads the log back to the last common checkpoint.
    wal_keep_size: `${Math.min(512, part(0.02))}MB`,
    max_slot_wal_keep_size: `${part(0.1)}MB`,
    max_replication_slots: 20,
    wal_sender_timeout: "10s",
    wal_receiver_timeout: "10s",
    tcp_keepalives_idle: 60,
    timezone: "UTC",
    log_timezone: "UTC",
    log_line_prefix: "%m [%p] %q%u@%d ",
    default_text_search_config: "pg_catalog.english",
  };
}

/** The runtime directory of one server. */
export class ConfigurationFiles {
  readonly #directory: string;
  readonly #port: number;
  readonly #version: number;
  readonly #user: SystemUser;
  #credential: string | null = null;

  constructor(values: PropertyBag, user: SystemUser) {
    this.#port = Number(values["Port"]);
    this.#version = Number(values["Version"]);
    this.#directory = runtimeDirectory(this.#port);
    this.#user = user;
  }

  get main(): string {
    return this.#path("postgresql.conf");
  }

  get socketDirectory(): string {
    return this.#path("socket");
  }

  /** Only root can change it, apart from the socket. */
  create(credential: string): void {
    this.remove();
    mkdirSync(this.socketDirectory, { recursive: true });
    for (const path of [join(this.#directory, ".."), this.#directory, this.socketDirectory]) chmodSync(path, 0o755);
    chownSync(this.socketDirectory, this.#user.userId, this.#user.groupId);
    this.#credential = null;
    this.setCredential(credential);
  }

  /** Tools and the receiver read it for each connection, and the server at a reload. */
  setCredential(credential: string): void {
    if (credential === this.#credential) return;
    const { identity, trusted } = readCredential(credential);
    this.#write("trusted.pem", trusted);
    this.#write("credential.pem", identity);
    this.#credential = credential;
  }

  remove(): void {
    removeTreeSync(this.#directory);
  }

  /** The connection string for another member's server, for libpq. */
  connectionTo(address: string, name: string): string {
    const file = this.#path("credential.pem");
    return (
      `${connectionString({ host: address, port: this.#port }, { user: REPLICATION_USER, application_name: name })} ` +
      `sslmode=verify-ca sslrootcert=${this.#path("trusted.pem")} sslcert=${file} sslkey=${file} ` +
      "gssencmode=disable connect_timeout=3 keepalives_idle=5 keepalives_interval=2 keepalives_count=5"
    );
  }

  write(configured: Configured, local: Local, admission: Admission): void {
    this.setCredential(admission.credential);
    const rules = memberRules(admission.addresses, configured.accessRules);
    const backup = backupAccessOf(this.#user.name);
    // The server's user creates the role for backups. It can read the credential anyway.
    const maps = ["root", `"${this.#user.name}"`].map((user) => `muster ${user} ${REPLICATION_USER}`);
    this.#write("pg_hba.conf", [...rules, backup.rule, ...configured.accessRules, ""].join("\n"));
    this.#write("pg_ident.conf", [...maps, backup.map, ...configured.userMaps, ""].join("\n"));
    const lines = [
      Object.entries(defaults(local)),
      configured.settings,
      Object.entries({ ...this.#managed(configured, local), "muster.admission": admissionDigest(admission) }),
    ];
    // The server reports a name that occurs twice, even if only the last value counts.
    this.#write("postgresql.conf", settingLines(new Map(lines.flatMap((pairs) => [...pairs]))));
  }

  #managed(
    { digest }: Configured,
    { addresses, standbyNames, upstream, matched }: Local,
  ): Record<string, string | number> {
    const credential = this.#path("credential.pem");
    return {
      ...matched,
      port: this.#port,
      listen_addresses: [...new Set(addresses)].sort().join(","),
      unix_socket_directories: this.socketDirectory,
      hba_file: this.#path("pg_hba.conf"),
      ident_file: this.#path("pg_ident.conf"),
      ssl: "on",
      ssl_cert_file: credential,
      ssl_key_file: credential,
      ssl_ca_file: this.#path("trusted.pem"),
      lc_messages: "C",
      wal_log_hints: "on",
      // A server that restarted by itself would be a primary that no node has promoted.
      restart_after_crash: "off",
      wal_retrieve_retry_interval: "250ms",
      wal_receiver_status_interval: "1s",
      synchronous_standby_names:
        standbyNames.length === 0 ? "" : `FIRST ${standbyNames.length} (${standbyNames.join(", ")})`,
      primary_conninfo: upstream?.connection ?? "",
      primary_slot_name: upstream?.slot ?? "",
      ...(this.#version >= 17 && { allow_alter_system: "off" }),
      "muster.configuration": digest,
    };
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #write(name: string, text: string): void {
    const next = this.#path(`${name}.next`);
    writeFileSync(next, `# Written by Muster. See: muster postgresql set --help\n${text}`, { mode: 0o600 });
    chownSync(next, 0, this.#user.groupId);
    chmodSync(next, 0o640);
    renameSync(next, this.#path(name));
  }
}
