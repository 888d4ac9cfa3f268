import { invalid } from "../errors.ts";
import { hashText, printHash } from "../hash.ts";
import type { PropertyBag } from "../properties/definition.ts";

/** The settings and access rules of a replicated PostgreSQL role. The server itself checks the rest. */

const AS_PROPERTY = "it follows from the properties of the role";
const FOR_REPLICATION = "Muster needs it for replication";
const FOR_SAFETY = "another value could lose commits";

/** Settings that only Muster may set, with the reason. */
export const MANAGED_SETTINGS: Readonly<Record<string, string>> = {
  ...because(AS_PROPERTY, "port listen_addresses data_directory cluster_name"),
  ...because(AS_PROPERTY, "config_file hba_file ident_file external_pid_file include include_dir include_if_exists"),
  ...because(FOR_REPLICATION, "unix_socket_directories unix_socket_group unix_socket_permissions"),
  ...because(FOR_REPLICATION, "ssl ssl_ca_file ssl_crl_file ssl_crl_dir"),
  ...because(
    "the role stores its certificate. See: muster postgresql set-certificate --help",
    "ssl_cert_file ssl_key_file",
  ),
  ...because(FOR_REPLICATION, "primary_conninfo primary_slot_name hot_standby wal_log_hints promote_trigger_file"),
  ...because(FOR_REPLICATION, "idle_replication_slot_timeout recovery_min_apply_delay wal_receiver_create_temp_slot"),
  ...because(FOR_REPLICATION, "wal_retrieve_retry_interval wal_receiver_status_interval"),
  ...because("Muster reads the server's log, in English", "logging_collector log_destination lc_messages"),
  ...because(FOR_SAFETY, "synchronous_standby_names restart_after_crash allow_alter_system fsync full_page_writes"),
  ...because(FOR_SAFETY, "restore_command recovery_end_command archive_cleanup_command recovery_target"),
  ...because(FOR_SAFETY, "recovery_target_name recovery_target_time recovery_target_xid recovery_target_lsn"),
  ...because(FOR_SAFETY, "recovery_target_timeline recovery_target_action recovery_target_inclusive"),
};

function because(reason: string, names: string): Record<string, string> {
  return Object.fromEntries(names.split(" ").map((name) => [name, reason]));
}

const atLeast = (least: number) => ({
  allows: (value: string) => Number(value) >= least,
  rule: `at least ${least} is required for replication`,
});

const RESTRICTED: Readonly<Record<string, { readonly allows: (value: string) => boolean; readonly rule: string }>> = {
  synchronous_commit: {
    allows: (value) => /^(on|true|yes|1|remote_apply)$/.test(value),
    rule: "with any value but on or remote_apply a failover loses commits",
  },
  archive_mode: {
    allows: (value) => /^(off|false|no|0|always)$/.test(value),
    rule: "with 'on' a failover leaves a gap in the archive. Use 'always', and a command that accepts a file twice",
  },
  wal_level: { allows: (value) => value !== "minimal", rule: "replication needs replica or logical" },
  max_wal_senders: atLeast(10),
  max_replication_slots: atLeast(10),
  superuser_reserved_connections: atLeast(3),
};

/** A standby cannot replay the log of a primary that has a higher value of one of these (PostgreSQL manual, 27.4.3). */
export const MATCHED_SETTINGS = [
  "max_connections",
  "max_worker_processes",
  "max_wal_senders",
  "max_prepared_transactions",
  "max_locks_per_transaction",
] as const;

/** Whether the logical slots of a server are copied to its replicas. PostgreSQL can do that since version 17. */
export function synchronizesLogicalSlots(version: number, settings: ReadonlyMap<string, string>): boolean {
  return version >= 17 && settings.get("wal_level")?.toLowerCase() === "logical";
}

/** Muster overrides them on such a server. Roles of release 0.5.0 may have them, so only a new value is refused. */
export const SLOT_SETTINGS = ["sync_replication_slots", "synchronized_standby_slots", "hot_standby_feedback"];

/** A new role requires TLS. */
export const NEW_ACCESS_RULES = ["local all all peer", "hostssl all all samenet scram-sha-256"];
/** Of the roles that release 0.5.0 has created without rules. */
export const DEFAULT_ACCESS_RULES = ["local all all peer", "host all all samenet scram-sha-256"];

/** Why a role cannot have this setting, as a clause; null = it can. @param name in lower case */
export function whySettingIsRefused(name: string, value: string): string | null {
  if (!/^[a-z_]\w*(\.[a-z_]\w*)*$/.test(name)) return "it is not the name of a setting";
  if (/\p{Cc}/u.test(value)) return "a value must be one line";
  if (Object.hasOwn(MANAGED_SETTINGS, name)) return `it cannot be set, because ${MANAGED_SETTINGS[name]}`;
  if ((MATCHED_SETTINGS as readonly string[]).includes(name) && !/^(0|[1-9]\d*)$/.test(value))
    return "a whole number is required";
  const restriction = Object.hasOwn(RESTRICTED, name) ? RESTRICTED[name] : undefined;
  return restriction === undefined || restriction.allows(value.toLowerCase()) ? null : restriction.rule;
}

/** Divides the settings of a server that a role takes over. @returns those to keep, and sentences about the rest */
export function sortSettings(settings: ReadonlyMap<string, string>): { kept: string[]; warnings: string[] } {
  const kept: string[] = [];
  const warnings: string[] = [];
  const replaced: string[] = [];
  for (const [name, given] of settings) {
    const value = name === "archive_mode" && given === "on" ? "always" : given;
    const refusal = whySettingIsRefused(name, value);
    if (value !== given)
      warnings.push(
        "archive_mode becomes 'always'. So archive_command runs on every member, and must accept a file that is " +
          "already there.",
      );
    if (refusal === null) kept.push(`${name}=${value}`);
    else if (!Object.hasOwn(MANAGED_SETTINGS, name)) warnings.push(`The setting ${name} is left out: ${refusal}.`);
    else if (name !== "port") replaced.push(name);
  }
  if (replaced.length > 0)
    warnings.push(`Muster sets these itself, so the values of the old server are not kept: ${replaced.join(", ")}.`);
  return { kept, warnings };
}

/** The property Settings by name, in lower case. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function settingsOf(pairs: readonly string[]): Map<string, string> {
  return new Map(
    pairs.map((pair) => {
      const equals = pair.indexOf("=");
      if (equals < 1) throw invalid("Settings", `'${pair}' is not NAME=VALUE`);
      const name = pair.slice(0, equals).trim().toLowerCase();
      const value = pair.slice(equals + 1);
      const refusal = whySettingIsRefused(name, value);
      if (refusal !== null) throw invalid(name, refusal);
      return [name, value];
    }),
  );
}

const METHODS = "trust reject scram-sha-256 md5 password gss ident peer ldap radius cert pam oauth".split(" ");

function partsOfRule(rule: string) {
  const [kind = "", ...fields] = rule.match(/("[^"]*"|[^\s"])+/g) ?? [];
  const [address = ""] = fields.slice(2);
  const hasMask = kind !== "local" && /^[\d.]+$|^[\da-f:]*:[\da-f:.]*$/i.test(address);
  const [method = "", ...options] = fields.slice(kind === "local" ? 2 : hasMask ? 4 : 3);
  return { kind, address, hasMask, method, options };
}

/** What a client requires of its connection. */
export type Protection = "none" | "encrypted" | "authenticated";

/** What every client on another machine can require. Only SCRAM has channel binding. */
export function protectionOf({ AccessRules = DEFAULT_ACCESS_RULES }: PropertyBag): Protection {
  const methods = (AccessRules as readonly string[])
    .map(partsOfRule)
    .filter(({ kind, address }) => !["local", "hostnossl"].includes(kind) && !/^(127\.|::1\b|localhost$)/.test(address))
    .map(({ method }) => method);
  return methods.every((one) => ["scram-sha-256", "reject"].includes(one)) ? "authenticated" : "encrypted";
}

/** Checks the form of a line of pg_hba.conf. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkAccessRule(rule: string): void {
  const { kind, hasMask, method, options } = partsOfRule(rule);
  const refuse = (problem: string): never => {
    throw invalid("AccessRules", `'${rule}': ${problem}. Example: host all all 10.1.0.0/16 scram-sha-256`);
  };
  // A backslash at the end would join it with the next line.
  if (/\p{Cc}|\\$/u.test(rule)) refuse("a rule must be one line");
  if (!/^(local|host(no)?(ssl|gssenc)|host)$/.test(kind)) refuse("it must begin with local, host or hostssl");
  if (!METHODS.includes(method))
    refuse(hasMask ? "an address needs a prefix length, such as /32" : "it has no known method of authentication");
  if (options.some((option) => !option.includes("="))) refuse("an option must be NAME=VALUE");
}

/** Identifies what a server reads from its files. A member reports it as `applied`. @param values private properties */
export function configurationDigest(values: PropertyBag): string {
  const { Settings = [], AccessRules = DEFAULT_ACCESS_RULES, UserMaps = [], KeyStep = "" } = values;
  return printHash(hashText(JSON.stringify([Settings, AccessRules, UserMaps]) + String(KeyStep)));
}
