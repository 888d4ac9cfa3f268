/**
 * The names whose values are known to be no secrets. A name that is missing here only hides a value, so add none in
 * doubt.
 */

const VARIABLE = /^(TZ|LANG|LANGUAGE|LC_[A-Z]+|PATH|HOME|HOST|PORT|LOG_LEVEL|NODE_ENV|PGDATA|PUID|PGID)$/;

/** A name with a dot belongs to an extension or an application, where even a number can be a PIN. */
const POSTGRESQL_QUANTITY = /^\w+=(on|off|true|false|yes|no|-?[\d.]+ ?([kmgt]?b|[um]?s|min|h|d)?)$/i;

/** Those of PostgreSQL's own settings with a choice or a text that hold no credential. Commands can hold one. */
const POSTGRESQL_SETTING = new RegExp(
  `^(${[
    "archive_mode|huge_pages|password_encryption|synchronous_commit|wal_(compression|level|sync_method)",
    "datestyle|default_text_search_config|default_transaction_isolation|intervalstyle|lc_\\w+|search_path|timezone",
    "log_\\w+|(auto_explain|pg_stat_statements)\\.\\w+|(session|shared)_preload_libraries",
  ].join("|")})$`,
  "i",
);

/** Of fence agents, OCF agents and users' types: where something is, who runs it, and how long it may take. */
const PARAMETER = new RegExp(
  `^(${[
    "ip|ipaddr|ipport|address|host|hostname|port|plug|nic|cidr_netmask|devices?|fstype",
    "user|username|login|group",
    "binary|config|configfile|conffile|datadir|dir|directory|file|logfile|path|pgdata|pid|pidfile|socket|state",
    "delay|lanplus|method|ssl|ssl_insecure|\\w+_(timeout|wait)",
  ].join("|")})$`,
  "i",
);

/** @param name in a list of NAME=VALUE the name there, and otherwise that of the property */
export function isKnownPlain(property: string, name: string, text: string): boolean {
  if (property !== "Settings") return (property === "Environment" ? VARIABLE : PARAMETER).test(name);
  return POSTGRESQL_SETTING.test(name.trim()) || POSTGRESQL_QUANTITY.test(`${name.trim()}=${text.trim()}`);
}
