import { existsSync } from "node:fs";
import { basename } from "node:path";
import { POSTGRESQL_ROOT } from "../../../model/properties/database.ts";
import type { DetachedServer, PostgresqlOrders } from "../../../model/replicas/postgresql-orders.ts";
import { BACKUP_USER, REPLICATION_USER, sessionOptions } from "../../../model/replicas/postgresql-sessions.ts";
import { settingsOf } from "../../../model/replicas/postgresql-settings.ts";
import { DEBIAN_SOCKETS } from "../../../model/replicas/postgresql.ts";
import { isInstalled, runTool } from "../../../platform/run.ts";
import { run, script } from "../../backups/programs.ts";
import { settingLines } from "../configuration.ts";
import { UNUSED } from "../directory.ts";
import { OWNER_FILE } from "../own-role.ts";
import { DROP_TRIGGER, OPEN_PRISTINE, RESET_PRISTINE } from "../subscriptions.ts";

/** Makes the data of a member a server of Debian's own tools. Error messages are clauses. */

type Order<Name extends keyof PostgresqlOrders> = Parameters<PostgresqlOrders[Name]>[0];

const START_LIMIT_MS = 600_000;

/** Every script begins with these variables. */
const NAMES = `version=$1 name=$2 port=$3 home=$4 target=$5
files=/etc/postgresql/$version/$name; PATH=${POSTGRESQL_ROOT}/$version/bin:$PATH
fail() { echo "$*" >&2; exit 1; }
`;

/** After an interruption, the target has the data already. The mark beside the member's data names their system. */
const CHECK = `parent=$(dirname "$target"); until [ -e "$parent" ]; do parent=$(dirname "$parent"); done
[ -w "$parent" ] || fail "$(id -un) cannot write to $parent"
[ "$(stat -Lc %d "$parent")" = "$(stat -Lc %d "$home")" ] || fail "$target is not on the file system of $home"
if [ -e "$home/data/PG_VERSION" ]; then
  [ -z "$(ls -A "$target" 2> /dev/null)" ] || fail "$target is not empty. Choose another directory"
else
  system=$(pg_controldata "$target" 2> /dev/null | sed -n 's/^Database system identifier: *//p')
  grep -q "system.:.\${system:-none}[^0-9]*$" "$home/member.json" || fail "neither $home nor $target has its data"
fi
if [ -e "$files/postgresql.conf" ] && [ "$(pg_conftool -s "$version" "$name" show data_directory)" != "$target" ]; then
  fail "Debian's server $version/$name has another data directory. Choose a directory with another name"
fi
holder=$(head -n 1 "${DEBIAN_SOCKETS}/.s.PGSQL.$port.lock" 2> /dev/null) || exit 0
[ ! -e "/proc/$holder" ] || fail "another server has port $port. Stop it first. See: pg_lsclusters"`;

/** If pg_createcluster fails, it erases the data directory. So it gets an empty one, and never sees the real data. */
const CONFIGURE = `if [ ! -e "$files/postgresql.conf" ]; then
  as_user() { setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups "$@"; }
  user=$6; empty=$target.empty; as_user mkdir -p "$empty"
  LC_ALL=C.UTF-8 pg_createcluster --quiet --user "$user" --port "$port" --start-conf disabled --datadir "$empty" \\
    "$version" "$name" -- --no-sync
  pg_conftool "$version" "$name" set data_directory "$target"
  as_user rm -rf -- "$empty"
fi`;

const MOVE = `echo disabled > "$files/start.conf"
if [ -e "$home/data/PG_VERSION" ]; then
  ! pg_ctl status -D "$home/data" > /dev/null || fail "a server still runs in $home/data"
  mv -T -- "$home/data" "$target"; sync "$home" "$(dirname "$target")"
fi
cd "$target"; umask 077
rm -rf promote postgresql.auto.conf.tmp; chmod u+w pg_tblspc
find pg_replslot -maxdepth 1 -regex '.*/muster_[0-9]+' -exec rm -r {} +
for file in pg_hba.conf pg_ident.conf postgresql.conf; do
  [ ! -f $file ] || [ "$(head -n 1 $file)" != '${UNUSED}' ] || sed -i 1d $file
done
printf %s "$SETTINGS" > postgresql.auto.conf
setting() { postgres -C "$1" -D "$target" -c config_file="$files/postgresql.conf"; }
if [ -n "$IS_OWN_IDENTITY" ] || [ "$(setting ssl)" = off ]; then
  printf %s "$IDENTITY" > server.pem
  printf '%s\\n' "ssl = on" "ssl_cert_file = 'server.pem'" "ssl_key_file = 'server.pem'" >> postgresql.auto.conf
fi
replace() { [ ! -e "$1" ] || [ -e "$1.old" ] || cp -p -- "$1" "$1.old"; printf %s "$2" > "$1"; sync "$1"; }
replace "$(setting hba_file)" "$RULES"; replace "$(setting ident_file)" "$MAPS"; sync postgresql.auto.conf`;

/**
 * A private start, which no client and no subscription can use. The data are a standby's, so it is promoted. With an
 * empty archive_command, the log stays for the real start.
 */
const CLEAN = `cd "$target"; private=$(mktemp -d); echo 'local all all trust' > "$private/rules"
trap 'pg_ctl stop -s -D "$target" -t 86400 2> /dev/null || true; rm -rf "$private"' EXIT
options="-c config_file=$files/postgresql.conf -c hba_file=$private/rules -c unix_socket_directories=$private"
for name in listen_addresses external_pid_file archive_command archive_library; do options="$options -c $name="; done
options="$options -c hot_standby=off -c autovacuum=off -c max_logical_replication_workers=0"
touch standby.signal
pg_ctl start -s -D "$target" -t 86400 -l "$private/log" -o "$options" || fail "$(tail -n 3 "$private/log")"
pg_ctl promote -s -D "$target" -t 86400
PGUSER=$(cat "$home/${OWNER_FILE}" 2> /dev/null || id -un); export PGUSER PGHOST=$private PGPORT=$port
sql() { PGDATABASE=$1 psql -XAtq0 -v ON_ERROR_STOP=1 <<< "$2"; }
sql postgres "$FIRST"
sql postgres 'select datname from pg_database where datallowconn and datconnlimit <> -2' > "$private/databases"
while IFS= read -r -d '' database; do sql "$database" "$IN_EACH"; done < "$private/databases"
sql postgres "$LAST"
pg_ctl stop -s -D "$target" -t 86400`;

const OWN_ROLES = `from pg_roles where rolname in ('${REPLICATION_USER}', '${BACKUP_USER}') \\gexec`;
const STATEMENTS = {
  FIRST: OPEN_PRISTINE,
  IN_EACH: `begin;\n${DROP_TRIGGER}
    select format('reassign owned by %I to current_user', rolname), format('drop owned by %I', rolname) ${OWN_ROLES}
    commit`,
  LAST: `${RESET_PRISTINE};\nselect format('drop role %I', rolname) ${OWN_ROLES}`,
  PGOPTIONS: sessionOptions(15, { session_replication_role: "replica" }),
};

function scriptOf(text: string, { version, port, directory, target, user }: DetachedServer) {
  return script(NAMES + text, String(version), basename(target), String(port), directory, target, user);
}

export async function prepare(order: Order<"prepareDetach">, signal: AbortSignal): Promise<void> {
  if (!isInstalled("pg_createcluster") || !existsSync(`${POSTGRESQL_ROOT}/${order.version}/bin/postgres`))
    throw new Error(`Debian's package postgresql-${order.version} is not installed`);
  await run({ user: order.user, command: scriptOf(CHECK, order) }, signal);
  if (!order.isDryRun) await run({ command: scriptOf(CONFIGURE, order) }, signal);
}

export async function handOver(order: Order<"detach">, signal: AbortSignal): Promise<void> {
  const { user, port } = order;
  const lines = (some: readonly string[]): string => some.map((line) => `${line}\n`).join("");
  // Clients reach it at the node's own addresses now. The zone is the default of a role.
  const settings = new Map([["timezone", "UTC"], ...settingsOf(order.settings), ["listen_addresses", "*"]]);
  const environment = {
    SETTINGS: settingLines([...settings, ["port", port]]),
    RULES: lines(order.accessRules),
    MAPS: lines(order.userMaps),
    IDENTITY: order.identity,
    IS_OWN_IDENTITY: order.isOwnIdentity ? "yes" : "",
  };
  await run({ user, command: scriptOf(MOVE, order), environment }, signal);
  await run({ user, command: scriptOf(CLEAN, order), environment: STATEMENTS }, signal);
}

/** As pg_upgrade does it with the old data. */
export async function retireCopy({ user, directory }: Order<"retireCopy">, signal: AbortSignal): Promise<void> {
  const text =
    'cd "$1/data/global" 2> /dev/null || exit 0; [ ! -e pg_control ] || mv pg_control pg_control.old; sync .';
  await run({ user, command: script(text, directory) }, signal);
}

export async function start(server: DetachedServer, signal: AbortSignal): Promise<void> {
  const { user, version, target } = server;
  await run({ user, command: scriptOf('echo auto > "$files/start.conf"', server) }, signal);
  const enable =
    '[ ! -d /run/systemd/system ] || systemctl enable -q "postgresql@$1-$2"; pg_ctlcluster "$1" "$2" start';
  const { code, errors } = await runTool(
    "sh",
    ["-ec", enable, "sh", String(version), basename(target)],
    START_LIMIT_MS,
  );
  if (code !== 0) throw new Error(errors.trim().split("\n").at(-1));
}
