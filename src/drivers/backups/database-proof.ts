import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Replacement } from "../../model/backups/replacements.ts";
import type { Proof } from "../../model/backups/restore-tests.ts";
import { sessionOptions } from "../../model/replicas/postgresql-sessions.ts";
import { isInstalled, whileAdvancing } from "../../platform/run.ts";
import { findUser } from "../../platform/users.ts";
import { readServerFile } from "../postgresql/inspection.ts";
import { script } from "./programs.ts";
import { INSIDE, PROGRAM_PLACES, runInSandbox } from "./sandbox.ts";

/** Starts the restored copy of a database, and runs the checks of its own programs. Errors are clauses. */

type Database = Extract<Replacement, { kind: "database" }>;

/** The memory for the test of a database. The test server's buffers are limited, whatever the original has. */
export const DATABASE_MEMORY_BYTES = 512 * 1024 ** 2;
const LIMIT = { stallMs: 600_000, totalMs: Infinity, counts: "reads" } as const;

/** `step` runs a program, and on a failure reports the first lines that explain it. */
const COMMON = String.raw`data=${INSIDE}/data; cd /tmp; PATH=$1:$PATH
fail() {
  local lines; lines=$(grep -E -A1 'FATAL|PANIC|ERROR|[Ee]rror' "$2" || cat "$2")
  lines=$(sed -E 's/^[0-9-]+ +[0-9:]+ [0-9]+ //; /^--$/d' <<< "$lines" | head -n 3 | tr -s ' ')
  printf '%s: %.300s\n' "$1" "$lines" >&2; exit 1
}
step() { local what=$1; shift; "$@" > output 2>&1 || fail "$what" output; }`;

/**
 * Of the original's settings it takes only the libraries, which its data may need. The single-user server recovers,
 * and creates a login, because any superuser may have been renamed or locked.
 */
const POSTGRESQL = String.raw`${COMMON}
libraries=$2 login=muster_test_$RANDOM$RANDOM
if [ "$3" = own ]; then
  libraries=$(postgres -D $data -c data_directory=$data -C shared_preload_libraries 2> /dev/null) || :
fi
: > $data/postgresql.auto.conf; rm -f $data/{standby,recovery}.signal
echo 'local all all trust' > hba.conf; : > empty.conf
segment=$(pg_controldata $data | sed -n 's/^Bytes per WAL segment: *//p'); mebibytes=$((5 * segment / 1048576))
origins=; [ "$(< $data/PG_VERSION)" -lt 18 ] || origins=--max-active-replication-origins=1000
set -- -D $data --config-file=/tmp/empty.conf --hba-file=/tmp/hba.conf --ident-file=/tmp/empty.conf \
  --listen-addresses= --unix-socket-directories=/tmp --fsync=off --autovacuum=off --archive-mode=off \
  --max-worker-processes=0 --max-logical-replication-workers=0 --max-prepared-transactions=1000 --wal-level=logical \
  --max-replication-slots=1000 --max-locks-per-transaction=256 --restart-after-crash=off --log-line-prefix= \
  --log-checkpoints=off --min-wal-size=$mebibytes --max-wal-size=$((mebibytes + 1024)) $origins \
  "--shared-preload-libraries=$libraries"
step 'PostgreSQL does not recover' postgres --single "$@" --exit-on-error=on \
  --default-transaction-read-only=off template1 <<< "create role $login superuser login;
  update pg_catalog.pg_database set datallowconn = true where datname <> 'template0'"
if pg_controldata $data | grep -q 'checksum version: *[1-9]'; then
  step 'pg_checksums has found damage' pg_checksums --check -D $data; echo pg_checksums
fi
export PGHOST=/tmp PGUSER=$login
postgres "$@" > log 2>&1 &
until pg_isready -q -d template1; do kill -0 $! 2> /dev/null || fail 'PostgreSQL does not start' log; sleep 0.1; done
if type pg_amcheck > /dev/null 2>&1 &&
  [ -n "$(psql -XAt -d template1 -c "select 1 from pg_available_extensions where name = 'amcheck'")" ]; then
  step 'pg_amcheck has found damage' pg_amcheck --all --install-missing --maintenance-db=template1; echo pg_amcheck
else
  step 'a table cannot be read' pg_dumpall --database=template1 --no-sync --file=/dev/null; echo pg_dumpall
fi`;

/**
 * The script that starts MariaDB on restored data and checks them. The data's own my.cnf has the settings that they
 * need, such as the page size. The output is searched, because mariadb-check exits with 0 after some errors.
 */
const MARIADB = String.raw`${COMMON}
set -- --no-defaults --socket=/tmp/socket
mariadbd --defaults-file=$data/my.cnf --datadir=$data --socket=/tmp/socket --pid-file=/tmp/pid --tmpdir=/tmp \
  --log-error=/tmp/log.err --skip-networking --skip-grant-tables --skip-slave-start --skip-log-bin --skip-ssl \
  --relay-log=/tmp/relay --relay-log-index=/tmp/relay.index --general-log=0 --slow-query-log=0 --init-file=/dev/null \
  --secure-file-priv=/tmp --loose-wsrep-on=OFF --innodb-buffer-pool-size=128M --key-buffer-size=16M \
  --innodb-buffer-pool-load-at-startup=0 --innodb-data-home-dir=$data --innodb-log-group-home-dir=$data \
  --innodb-undo-directory=$data --aria-log-dir-path=$data --myisam-recover-options=OFF --aria-recover-options=OFF \
  >> log.err 2>&1 &
until mariadb "$@" -e 'select 1' > /dev/null 2>&1; do
  kill -0 $! 2> /dev/null || fail 'MariaDB does not start' log.err; sleep 0.1
done
step 'mariadb-check has failed' mariadb-check "$@" --all-databases --check --silent
if grep -qi '^error *:' output; then
  printf 'mariadb-check has found damage: %.300s\n' "$(grep -i -B2 -m2 '^error *:' output | tr -s ' ')" >&2; exit 1
fi
echo mariadb-check`;

/** Why this node cannot prove the database, as a clause; null = it can. */
export async function whyNoDatabaseProof({ server, programs, user }: Database): Promise<string | null> {
  const own = server === "postgresql" ? ["postgres", "pg_verifybackup", "psql"] : ["mariadbd"];
  const needed = [...own.map((name) => join(programs, name)), ...(server === "mariadb" ? ["mariadb-check"] : [])];
  const missing = needed.find((one) => !(one.startsWith("/") ? existsSync(one) : isInstalled(one)));
  if (missing !== undefined) return `there is no program '${missing}'`;
  if (programs !== "" && !PROGRAM_PLACES.some((place) => `${programs}/`.startsWith(`/${place}/`)))
    return `a copy can run only programs in /usr and /opt, and not those in ${programs}`;
  return (await findUser(user)) === null ? `there is no user '${user}'` : null;
}

/**
 * @param directory of the sandbox, with the database in `data`
 * @param settings NAME=VALUE, if they are not in the data directory
 * @throws Error with what is damaged; CannotTestHere
 */
export async function proveDatabase(
  directory: string,
  { server, programs, user }: Database,
  settings: readonly string[],
  signal: AbortSignal,
): Promise<Omit<Proof, "resource">> {
  const { userId, groupId } = (await findUser(user))!;
  const libraries = settings.map((one) => /^\s*shared_preload_libraries\s*=(.*)/i.exec(one)?.[1]).findLast(Boolean);
  const text = server === "postgresql" ? POSTGRESQL : MARIADB;
  const checks = script(text, programs || "/usr/bin", libraries ?? "", libraries === undefined ? "own" : "given");
  const command = ["setpriv", `--reuid=${userId}`, `--regid=${groupId}`, "--clear-groups", "--", ...checks] as const;
  const version = server === "postgresql" ? Number(await readServerFile(join(directory, "data"), "PG_VERSION")) : null;
  const environment = { PGOPTIONS: sessionOptions(version), HOME: "/tmp" };
  const output = await whileAdvancing(LIMIT, "the check of its copy", (watch) =>
    runInSandbox(directory, { command, environment, onStart: watch.add }, AbortSignal.any([signal, watch.signal])),
  );
  const passed = output.trim().split("\n");
  const lack = server === "postgresql" && !passed.includes("pg_checksums") ? ", but it has no data checksums" : "";
  const name = server === "postgresql" ? "PostgreSQL" : "MariaDB";
  return { kind: "checked", text: `${name} has started, and passed ${passed.join(" and ")}${lack}` };
}
