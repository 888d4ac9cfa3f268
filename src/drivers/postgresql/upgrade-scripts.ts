import { settingLines } from "./configuration.ts";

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

/** Both servers run only for pg_upgrade, on a private socket. Neither may archive, or wait for a replica. */
const OVERRIDES = settingLines(
  Object.entries({
    archive_mode: "off",
    archive_command: "",
    ssl: "off",
    logging_collector: "off",
    log_destination: "stderr",
    synchronous_standby_names: "",
    primary_conninfo: "",
  }),
);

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
initialize() {
  control=$(LC_ALL=C "$old/pg_controldata" -D "$from")
  field() { printf '%s\n' "$control" | sed -n "s/^$1: *//p"; }
  # Version 18 turns checksums on by default. pg_upgrade takes the locale over by itself.
  if [ "$(field 'Data page checksum version')" != 0 ]; then checksums=--data-checksums
  else checksums=$("$new/initdb" --help | grep -o -m 1 -e --no-data-checksums || :); fi
  # shellcheck disable=SC2086 # one option, or none
  "$new/initdb" -D "$1" -U "$owner" --locale=C.UTF-8 --no-sync $checksums \
    --wal-segsize=$(($(field 'Bytes per WAL segment') / 1048576)) > log 2>&1 || tail -n 2 log | fail initdb
}
upgrade() {
  to=$1; shift
  echo 'local all all trust' > hba.conf
  : > ident.conf
  printf "%s\nhba_file = '$work/hba.conf'\nident_file = '$work/ident.conf'\n" "$configuration" > server.conf
  options="-c config_file=$work/server.conf"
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

export const UPGRADE_SCRIPTS = {
  /** While the old server runs. Its further argument is that server's port. */
  check: `${PROLOGUE}started=$work/data; initialize "$work/data"
    upgrade "$work/data" --check --old-port="$1" --new-port=$(($1 == 50432 ? 50433 : 50432))`,
  /** While the old server runs. Its further argument is the new data directory. */
  initialize: `${PROLOGUE}initialize "$1"`,
  /** After the old server has stopped. Its further arguments are the new data directory, and perhaps --link. */
  upgrade: `${PROLOGUE}started="$from $1"; upgrade "$@"`,
} as const;

/** The first arguments of each script. */
export function upgradeArguments({ oldPrograms, newPrograms, oldData, owner, configuration }: UpgradePlan): string[] {
  return [oldPrograms, newPrograms, oldData, owner, `${configuration}\n${OVERRIDES}`];
}

/** The configuration of a replicated role. A replica may have to be rewound to this server, which needs the hints. */
export function upgradeConfiguration(settings: ReadonlyMap<string, string>): string {
  return settingLines(new Map([["max_replication_slots", "20"], ...settings, ["wal_log_hints", "on"]]));
}
