import { sessionOptions } from "../../model/replicas/postgresql-sessions.ts";
import { quoteWord } from "../../model/text/quote.ts";
import { settingLines } from "./configuration.ts";
import { SAVE_ORIGINS, SAVE_SUBSCRIPTIONS, SUBSCRIBING_DATABASES, UNSYNCED_TABLES } from "./upgrade-replication.ts";

/**
 * The scripts of a major upgrade, for replicated roles and those on a disk. They run as the server's system user, with
 * `sh -e` or `bash -e`. A failure prints one line that begins with "error:".
 */

export interface UpgradePlan {
  readonly oldPrograms: string;
  readonly newPrograms: string;
  readonly oldData: string;
  /** The superuser that initdb has created. */
  readonly owner: string;
  /** The lines of postgresql.conf, for the old and the new server. */
  readonly configuration: string;
}

/**
 * Both servers run only for the upgrade, on a private socket. Neither may archive, wait for a replica, or take changes
 * from a publisher. These are options, because postgresql.auto.conf would override a file.
 */
const OVERRIDES = Object.entries({
  archive_mode: "off",
  archive_command: "",
  ssl: "off",
  logging_collector: "off",
  log_destination: "stderr",
  synchronous_standby_names: "",
  primary_conninfo: "",
  max_logical_replication_workers: 0,
})
  .map(([name, value]) => `-c ${name}=${value}`)
  .join(" ");

const PROLOGUE = String.raw`old=$1 new=$2 from=$3 owner=$4 configuration=$5; shift 5
work=$(mktemp -d); cd "$work"
finish() {
  [ -z "$running" ] || { kill -KILL "$running"; wait "$running"; } 2> /dev/null || :
  for data in $started; do
    [ ! -e "$data/postmaster.pid" ] || "$new/pg_ctl" stop -s -m immediate -D "$data" 2> /dev/null || :
  done
  rm -rf "$work"
}
started='' running=''; trap finish EXIT; trap 'exit 1' INT TERM
fail() { echo "error: $1: $(tr -s '\n ' '  ' | cut -c -320)" >&2; exit 1; }
echo 'local all all trust' > hba.conf
: > ident.conf
printf '%s\n' "$configuration" > server.conf
options="-c config_file=$work/server.conf -c hba_file=$work/hba.conf -c ident_file=$work/ident.conf ${OVERRIDES}"
# shellcheck disable=SC2086 # several options
setting() { "$1/postgres" -C "$3" -D "$2" $options 2> /dev/null; }
initialize() {
  control=$(LC_ALL=C "$old/pg_controldata" -D "$from")
  field() { printf '%s\n' "$control" | sed -n "s/^$1: *//p"; }
  # Version 18 turns checksums on by default. pg_upgrade takes the locale over by itself.
  if [ "$(field 'Data page checksum version')" != 0 ]; then checksums=--data-checksums
  else checksums=$("$new/initdb" --help | grep -o -m 1 -e --no-data-checksums || :); fi
  # shellcheck disable=SC2086 # one option, or none
  "$new/initdb" -D "$1" -U "$owner" --locale=C.UTF-8 --no-sync $checksums \
    --wal-segsize=$(($(field 'Bytes per WAL segment') / 1048576)) > log 2>&1 || tail -n 2 log | fail initdb
  # Version 18 has a limit of its own for origins, where the one for slots counted before.
  origins=$(setting "$new" "$1" max_active_replication_origins) || return 0
  slots=$(setting "$old" "$from" max_active_replication_origins ||
    setting "$old" "$from" max_replication_slots || echo 0)
  [ "$slots" -le "$origins" ] || echo "max_active_replication_origins = $slots" >> "$1/postgresql.auto.conf"
}
upgrade() {
  to=$1; shift
  # In the background, because a trap waits for a command in the foreground, and its servers outlive a kill.
  LC_ALL=C "$new/pg_upgrade" -b "$old" -B "$new" -d "$from" -D "$to" -U "$owner" -o "$options" -O "$options" \
    --jobs=2 "$@" > log 2>&1 &
  running=$!
  wait "$running" && running= && return
  running=
  output=$to/pg_upgrade_output.d
  {
    find "$output" -name '*.txt' -exec head -n 4 {} +
    grep -rh -m 1 -e 'FATAL: ' -e 'error: ' "$output" | sed 's/.*FATAL: //' | head -n 2
    grep -v -e ' ok$' -e '^Performing' -e '^---' -e pg_upgrade_output log
  } 2> /dev/null | fail pg_upgrade
}
`;

/** See upgrade-replication.ts. The servers run in pg_upgrade's mode, in which no process writes to a table. */
const REPLICATION = String.raw`serve() {
  # Version 17 refuses a limit in this mode.
  unlimited=; [ "$(cat "$2/PG_VERSION")" -lt 17 ] || unlimited='-c max_slot_wal_keep_size=-1'
  "$1/pg_ctl" start -s -t 86400 -D "$2" -l server.log -o "$options $unlimited -b -h '' -k $work -p 50432" > log 2>&1 ||
    tail -n 3 server.log | fail 'its server does not start'
}
sql() {
  database=$1; shift
  PGDATABASE=$database PGOPTIONS=${quoteWord(sessionOptions(null))} "$new/psql" -XAtqw -v ON_ERROR_STOP=1 \
    -h "$work" -p 50432 -U "$owner" "$@" 2> log < /dev/null || fail 'its subscriptions cannot be kept' < log
}
save() {
  serve "$old" "$from"
  sql template1 -c ${quoteWord(SAVE_ORIGINS)} > origins.sql
  sql template1 -c ${quoteWord(SUBSCRIBING_DATABASES)} > databases
  count=0
  while IFS= read -r name; do
    sql "$name" -c ${quoteWord(UNSYNCED_TABLES)} > tables
    [ ! -s tables ] || { echo "error: a subscription still copies the table $(head -n 1 tables)" >&2; exit 1; }
    count=$((count + 1)); sql "$name" -c ${quoteWord(SAVE_SUBSCRIPTIONS)} > $count.sql
  done < databases
  "$old/pg_ctl" stop -s -t 86400 -D "$from"
}
put_back() {
  [ -s origins.sql ] || [ -s databases ] || return 0
  serve "$new" "$1"
  sql template1 -f origins.sql > /dev/null
  count=0
  while IFS= read -r name; do count=$((count + 1)); sql "$name" -f $count.sql > /dev/null; done < databases
  "$new/pg_ctl" stop -s -t 86400 -D "$1"
}
`;

export const UPGRADE_SCRIPTS = {
  /** While the old server runs. Its further argument is that server's port. */
  check: `${PROLOGUE}started=$work/data; initialize "$work/data"
    upgrade "$work/data" --check --old-port="$1" --new-port=$(($1 == 50432 ? 50433 : 50432))`,
  /** While the old server runs. Its further argument is the new data directory. */
  initialize: `${PROLOGUE}initialize "$1"`,
  /** After the old server has stopped. Its further arguments are the new data directory, and perhaps --link. */
  upgrade: `${PROLOGUE}${REPLICATION}started="$from $1"; save; upgrade "$@"; put_back "$1"`,
} as const;

/** The first arguments of each script. */
export function upgradeArguments({ oldPrograms, newPrograms, oldData, owner, configuration }: UpgradePlan): string[] {
  return [oldPrograms, newPrograms, oldData, owner, configuration];
}

/** The configuration of a replicated role. A replica may have to be rewound to this server, which needs the hints. */
export function upgradeConfiguration(settings: ReadonlyMap<string, string>): string {
  return settingLines(new Map([["max_replication_slots", "20"], ...settings, ["wal_log_hints", "on"]]));
}
