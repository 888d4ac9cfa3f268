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
import { presentedCertificate } from "./certificates.ts";
import type { Keys } from "./certificates.ts";
import type { Setting } from "./rules/primary.ts";

/**
 * The files that a server reads. They are in memory and outside its data: pg_rewind would replace them there, and a
 * full or hung disk must not keep the setting for commits from being changed.
 */

export type Matched = Readonly<Record<(typeof MATCHED_SETTINGS)[number], number>>;

/** The configuration that the administrator has set for all members. */
export interface Configured {
  readonly digest: string;
  readonly settings: ReadonlyMap<string, string>;
  readonly accessRules: readonly string[];
  readonly userMaps: readonly string[];
}

/** The part of the configuration that differs between members, and over time. */
export interface Local {
  readonly addresses: readonly string[];
  /** The names in `synchronous_standby_names`. */
  readonly standbyNames: readonly string[];
  /** The connection to the primary; null = it follows no primary. The slot "" is a temporary one. */
  readonly upstream: { readonly connection: string; readonly slot: string } | null;
  /** The values that it was started with. */
  readonly matched: Matched;
  readonly diskBytes: number;
  /** The server was started with logical decoding, in a version that can synchronize logical slots. */
  readonly synchronizesSlots: boolean;
  /** The version of the C library that it was started with. */
  readonly libc: string;
  /** The superuser as whom root may log in, while Muster's own role is missing or broken; null = none. */
  readonly repairer: string | null;
}

/** Who may connect as a member. */
export interface Admission extends Keys {
  readonly addresses: readonly string[];
}

/** The value by which a server shows which admission it has loaded. Clients can read it, so it leaves the key out. */
export function admissionDigest(admission: Admission): string {
  const own = presentedCertificate(admission)?.leaf.fingerprint256;
  return hash("sha256", JSON.stringify([readCredential(admission.credential).trusted, admission.addresses, own]));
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
const SLOTS = 20;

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

export function namesOf(
  setting: Setting,
  members: readonly Pick<AssignedMember, "id" | "node">[],
  generation: number,
): string[] {
  return setting.map((copy, index) => {
    const member = members.find(({ node }) => copy !== null && node === nodeOfCopy(copy));
    return member === undefined ? `muster_none_${index}` : standbyName(member, copy!, generation);
  });
}

/**
 * Logical slots follow the primary (docs/proofs/replicas.md, "Logical subscribers"). A subscriber waits for the same
 * copies as a commit. A name that no standby has becomes a slot that does not exist, so it waits too.
 */
export function slotSettings(standbyNames: readonly string[]): Record<string, string> {
  const slots = standbyNames.map((name) => /^muster_(\d+|none)/.exec(name)![0]);
  return { sync_replication_slots: "on", hot_standby_feedback: "on", synchronized_standby_slots: slots.join(",") };
}

export function settingLines(settings: Iterable<readonly [string, string | number]>): string {
  const quoted = (value: string): string => `'${value.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
  return [...settings].map(([name, value]) => `${name} = ${quoted(String(value))}\n`).join("");
}

/** Administrators may override these. */
function defaults({ settings }: Configured, { diskBytes }: Local, version: number): Record<string, string | number> {
  const part = (fraction: number): number => Math.max(64, Math.floor((diskBytes * fraction) / MIB));
  return {
    // pg_rewind reads the log back to the last common checkpoint.
    wal_keep_size: `${Math.min(512, part(0.02))}MB`,
    max_slot_wal_keep_size: `${part(0.1)}MB`,
    max_replication_slots: SLOTS,
    // Before version 18, the limit of slots was also that of subscriptions.
    ...(version >= 18 && { max_active_replication_origins: settings.get("max_replication_slots") ?? SLOTS }),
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
  /** The input from which the key files were last written. */
  #keys = "";

  constructor(values: PropertyBag, user: SystemUser) {
    this.#port = Number(values["Port"]);
    this.#version = Number(values["Version"]);
    this.#directory = runtimeDirectory(this.#port);
    this.#user = user;
  }

  get main(): string {
    return this.#path("postgresql.conf");
  }

  /** For PGSERVICEFILE. libpq reads it for each connection, so it can change without a restart of the receiver. */
  get services(): string {
    return this.#path("pg_service.conf");
  }

  /** For libpq's `passfile`, so that the password of a source is on no command line. */
  get sourcePassword(): string {
    return this.#path("pgpass");
  }

  /** @param password null = the file is emptied */
  setSourcePassword(password: string | null): void {
    const line = password === null ? "" : `*:*:*:*:${password.replaceAll(/[\\:]/g, "\\$&")}\n`;
    // libpq ignores a file that a group can read.
    this.#write("pgpass", line, { userId: this.#user.userId, mode: 0o600 });
  }

  get socketDirectory(): string {
    return this.#path("socket");
  }

  /** Only root can change it, apart from the socket. */
  create(keys: Keys): void {
    this.remove();
    mkdirSync(this.socketDirectory, { recursive: true });
    for (const path of [join(this.#directory, ".."), this.#directory, this.socketDirectory]) chmodSync(path, 0o755);
    chownSync(this.socketDirectory, this.#user.userId, this.#user.groupId);
    this.#keys = "";
    this.setKeys(keys);
  }

  /** Tools and the receiver read them for each connection, and the server at a reload. */
  setKeys(keys: Keys): void {
    const own = presentedCertificate(keys);
    const text = keys.credential + (own?.pem ?? "");
    if (text === this.#keys) return;
    const { identity, trusted } = readCredential(keys.credential);
    this.#write("trusted.pem", trusted);
    this.#write("credential.pem", identity);
    this.#write("server.pem", own?.pem ?? identity);
    this.#write("authority.pem", own?.root ?? trusted);
    // An authority has other customers, so only the name shows that a server with its certificate is a member.
    const check = own === null ? "sslmode=verify-ca" : `sslmode=verify-full\nhost=${own.host}`;
    this.#write("pg_service.conf", `[member]\n${check}\nsslrootcert=${this.#path("authority.pem")}\n`);
    this.#keys = text;
  }

  remove(): void {
    removeTreeSync(this.#directory);
  }

  /** The connection string for another member's server, for libpq. */
  connectionTo(address: string, name: string): string {
    const file = this.#path("credential.pem");
    const server = { hostaddr: address, port: this.#port };
    return (
      `${connectionString(server, this.#version, { user: REPLICATION_USER, application_name: name })} ` +
      `service=member sslcert=${file} sslkey=${file} ` +
      "gssencmode=disable connect_timeout=10 keepalives_idle=5 keepalives_interval=2 keepalives_count=5"
    );
  }

  /** The same for whichever of these servers is the primary. libpq needs a name to check for each address. */
  connectionToPrimary(addresses: readonly string[], name: string, keys: Keys): string {
    const host = presentedCertificate(keys)?.host;
    const names = host === undefined ? "" : ` host=${addresses.map(() => host).join(",")}`;
    return `${this.connectionTo(addresses.join(","), name)}${names} target_session_attrs=primary`;
  }

  write(configured: Configured, local: Local, admission: Admission): void {
    this.setKeys(admission);
    const rules = memberRules(admission.addresses, configured.accessRules);
    const backup = backupAccessOf(this.#user.name);
    // The server's user creates the role for backups. It can read the credential anyway.
    const mapsTo = (role: string): string[] => ["root", `"${this.#user.name}"`].map((user) => `muster ${user} ${role}`);
    const maps = mapsTo(REPLICATION_USER);
    if (local.repairer !== null) {
      rules.push(`local postgres,replication "${local.repairer}" peer map=muster`);
      // That rule comes before the administrator's, and must not shut the server's user out.
      maps.push(...mapsTo(`"${local.repairer}"`));
    }
    this.#write("pg_hba.conf", [...rules, backup.rule, ...configured.accessRules, ""].join("\n"));
    this.#write("pg_ident.conf", [...maps, backup.map, ...configured.userMaps, ""].join("\n"));
    const lines = [
      Object.entries(defaults(configured, local, this.#version)),
      configured.settings,
      Object.entries({ ...this.#managed(configured, local), "muster.admission": admissionDigest(admission) }),
    ];
    // The server reports a name that occurs twice, even if only the last value counts.
    this.#write("postgresql.conf", settingLines(new Map(lines.flatMap((pairs) => [...pairs]))));
  }

  #managed(
    { digest }: Configured,
    { addresses, standbyNames, upstream, matched, synchronizesSlots, libc }: Local,
  ): Record<string, string | number> {
    const identity = this.#path("server.pem");
    return {
      ...matched,
      port: this.#port,
      listen_addresses: [...new Set(addresses)].sort().join(","),
      unix_socket_directories: this.socketDirectory,
      hba_file: this.#path("pg_hba.conf"),
      ident_file: this.#path("pg_ident.conf"),
      ssl: "on",
      ssl_cert_file: identity,
      ssl_key_file: identity,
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
      ...(upstream?.slot === "" && { wal_receiver_create_temp_slot: "on" }),
      ...(this.#version >= 17 && { allow_alter_system: "off" }),
      ...(synchronizesSlots && slotSettings(standbyNames)),
      "muster.configuration": digest,
      "muster.libc": libc,
    };
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #write(name: string, text: string, { userId, mode } = { userId: 0, mode: 0o640 }): void {
    const next = this.#path(`${name}.next`);
    writeFileSync(next, `# Written by Muster. See: muster postgresql set --help\n${text}`, { mode: 0o600 });
    chownSync(next, userId, this.#user.groupId);
    chmodSync(next, mode);
    renameSync(next, this.#path(name));
  }
}
