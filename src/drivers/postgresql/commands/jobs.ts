import { createHmac, hash, pbkdf2Sync, randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import type {
  DatabaseFacts,
  LocalServer,
  PostgresqlOrders,
  UpgradeOrder,
} from "../../../model/replicas/postgresql-orders.ts";
import { connectionString } from "../../../model/replicas/postgresql-sessions.ts";
import type { Protection } from "../../../model/replicas/postgresql-settings.ts";
import { settingsOf } from "../../../model/replicas/postgresql-settings.ts";
import { HAS_TABLESPACES } from "../../../model/replicas/postgresql-tablespaces.ts";
import { sh } from "../../../model/text/quote.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { monotonicMs } from "../../../platform/clock.ts";
import { exists, makeDirectory, moveEntry, openFile, removeTree } from "../../../platform/safe-files.ts";
import { findUser } from "../../../platform/users.ts";
import { versionOfData } from "../../backups/postgresql-clients.ts";
import { run, script } from "../../backups/programs.ts";
import { whyNoPrograms } from "../inspection.ts";
import { OWNER_QUERY } from "../own-role.ts";
import { UNSYNCED_TABLES } from "../upgrade-replication.ts";
import { UPGRADE_SCRIPTS, upgradeArguments, upgradeConfiguration } from "../upgrade-scripts.ts";

/**
 * The work that commands do on the node of a server. All programs run as its system user. Error messages are clauses.
 */

type Order<Name extends keyof PostgresqlOrders> = Parameters<PostgresqlOrders[Name]>[0];

const QUERY_LIMIT_MS = 120_000;
const SCRAM_ITERATIONS = 4_096;

/** Runs SQL with psql. The statements are not passed as arguments, which every user of the node could read. */
async function sql(
  { user, programs, data, socket }: LocalServer,
  statements: string,
  dbname = "postgres",
): Promise<string> {
  const target = connectionString(socket, await versionOfData(data, user, AbortSignal.timeout(QUERY_LIMIT_MS)), {
    user,
    dbname,
  });
  const command = script('exec "$1/psql" -XAtqw -v ON_ERROR_STOP=1 -d "$2" <<< "$SQL"', programs, target);
  const environment = { SQL: `set statement_timeout = ${QUERY_LIMIT_MS};\n${statements}` };
  return (await run({ user, command, environment }, AbortSignal.timeout(2 * QUERY_LIMIT_MS))).trim();
}

/** As PostgreSQL stores it (RFC 5803), so that neither the server's log nor its statistics get the password. */
function verifierOf(password: string): string {
  const salt = randomBytes(16);
  const salted = pbkdf2Sync(password, salt, SCRAM_ITERATIONS, 32, "sha256");
  const keyOf = (name: string): Buffer => createHmac("sha256", salted).update(name).digest();
  const keys = `${hash("sha256", keyOf("Client Key"), "base64")}:${keyOf("Server Key").toString("base64")}`;
  return `SCRAM-SHA-256$${SCRAM_ITERATIONS}:${salt.toString("base64")}$${keys}`;
}

const newPassword = (): string => randomBytes(18).toString("hex");

/** The replicas must have a change before a client relies on it. */
const DURABLY = "set synchronous_commit = on;";

/** The names need no escapes: the procedure admits only letters, digits, "_" and "-". */
export async function createDatabase({ server, database, user, address }: Order<"createDatabase">) {
  const taken = await sql(
    server,
    `select 'the database ' || datname from pg_database where datname = '${database}'
      union all select 'the user ' || rolname from pg_roles where rolname = '${user}' limit 1`,
  );
  if (taken !== "") throw new Error(`${taken} exists already`);
  const password = newPassword();
  await sql(server, `${DURABLY} create role "${user}" login password '${verifierOf(password)}'`);
  const create = `create database "${database}" owner "${user}"; revoke all on database "${database}" from public`;
  await sql(server, `${DURABLY} ${create}`).catch(async (error: unknown) => {
    await sql(server, `drop role "${user}"`).catch(() => null);
    throw error;
  });
  const hasTls = (await sql(server, "show ssl")) === "on";
  const host = address ?? "localhost";
  const target = connectionString({ host, port: server.socket.port }, null, { user, dbname: database });
  const refusalOf = (PGCHANNELBINDING: string): Promise<string | null> =>
    run(
      {
        user: server.user,
        command: [join(server.programs, "psql"), "-Xwc", "select", target],
        environment: { PGPASSWORD: password, PGCONNECT_TIMEOUT: "10", PGCHANNELBINDING },
      },
      AbortSignal.timeout(QUERY_LIMIT_MS),
    ).then(
      () => null,
      (error: Error) => error.message,
    );
  if (hasTls && (await refusalOf("require")) === null)
    return { password, refusal: null, protection: "authenticated" as const };
  const refusal = await refusalOf("prefer");
  // After a refusal, the warning advises a rule with SCRAM.
  const protection: Protection = !hasTls ? "none" : refusal === null ? "encrypted" : "authenticated";
  return { password, refusal: address === null ? null : refusal, protection };
}

/** A superuser can run programs on the node, so this never opens such an account to the network. */
export async function resetPassword({ server, user, isDryRun }: Order<"resetPassword">): Promise<string | null> {
  const isSuperuser = await sql(server, `select rolsuper from pg_roles where rolname = '${user}' and rolcanlogin`);
  if (isSuperuser === "") throw new Error(`there is no user ${user} who can log in`);
  if (isSuperuser === "t") throw new Error(`${user} is a superuser`);
  if (isDryRun) return null;
  const password = newPassword();
  await sql(server, `${DURABLY} alter role "${user}" password '${verifierOf(password)}'`);
  return password;
}

export async function readVersion(server: LocalServer): Promise<number> {
  return Math.floor(Number(await sql(server, "show server_version_num")) / 10_000);
}

/** The primary of a replicated role opens template0 for a moment (subscriptions.ts). */
const DATABASES = "select json_agg(datname) from pg_database where datallowconn and datname <> 'template0'";

const FACTS = `select json_build_object('owner', (${OWNER_QUERY}),
  'bytes', (select sum(pg_database_size(oid)) from pg_database),
  'databases', (${DATABASES}),
  'hasTablespaces', ${HAS_TABLESPACES},
  'isArchiving', current_setting('archive_mode') <> 'off',
  'slots', (select coalesce(json_agg(json_build_object('name', slot_name, 'isLogical', slot_type = 'logical',
    'isActive', active)), '[]') from pg_replication_slots where not temporary and slot_name !~ '^muster_[0-9]+$'))`;

export async function readFacts(server: LocalServer): Promise<DatabaseFacts> {
  const { databases, ...facts } = JSON.parse(await sql(server, FACTS)) as DatabaseFacts & { databases: string[] };
  const inAll = async (query: string): Promise<string[]> => {
    const names: string[] = [];
    for (const database of databases) names.push(...(await sql(server, query, database)).split("\n"));
    return [...new Set(names)].filter((name) => name !== "").sort();
  };
  const extensions = await inAll("select extname from pg_extension");
  const columnOptions = await inAll("select distinct split_part(unnest(attoptions), '=', 1) from pg_attribute");
  return { ...facts, extensions, columnOptions, unsyncedTables: await inAll(UNSYNCED_TABLES) };
}

/**
 * Minor releases can add an option that the server sets by itself: 15.20 has pg_attver, which 17.10 and 18.6 refuse.
 * `pg_upgrade --check` does not notice that. No catalog lists the options, but the program has their names.
 */
async function requireColumnOptions({ programs, version, columnOptions }: Order<"checkNode">): Promise<void> {
  if (columnOptions.length === 0) return;
  await using file = await openFile(join(programs, "postgres"));
  const program = await file.readFile();
  const unknown = columnOptions.filter((name) => !program.includes(name));
  if (unknown.length > 0)
    throw new Error(
      `this release of PostgreSQL ${version} does not know the column option ${unknown.join(", ")}, which the ` +
        `database has. Install the newest minor release of version ${version}`,
    );
}

export async function checkNode(order: Order<"checkNode">): Promise<void> {
  const { programs, version, extensions, space } = order;
  const absent = await whyNoPrograms(programs, version);
  if (absent !== null) throw new Error(absent);
  // Where Debian, a build from the sources, and conda-forge keep them.
  const shared = [`/usr/share/postgresql/${version}`, `${programs}/../share`, `${programs}/../share/postgresql`];
  const missing = extensions.filter((name) => !shared.some((one) => existsSync(`${one}/extension/${name}.control`)));
  if (missing.length > 0) throw new Error(`PostgreSQL ${version} lacks the extension ${missing.join(", ")}`);
  await requireColumnOptions(order);
  if (space === null) return;
  let existing = space.directory;
  while (!existsSync(existing)) existing = dirname(existing);
  const { bsize, bavail } = await statfs(existing);
  if (bsize * bavail < space.bytes)
    throw new Error(
      `${space.directory} has ${roundedSize(bsize * bavail)} free, and the new data need ${roundedSize(space.bytes)}`,
    );
}

function argumentsOf({ server, newPrograms, settings, owner }: UpgradeOrder & { readonly owner: string }): string[] {
  const ownFiles = ["postgresql.conf", "postgresql.auto.conf"].map((name) => `include '${server.data}/${name}'`);
  const configuration = settings === null ? ownFiles.join("\n") : upgradeConfiguration(settingsOf(settings));
  return upgradeArguments({ oldPrograms: server.programs, newPrograms, oldData: server.data, owner, configuration });
}

async function runScript({ user }: LocalServer, text: string, args: readonly string[], signal: AbortSignal) {
  await run({ user, command: script(text, ...args), environment: { LC_ALL: "C.UTF-8" } }, signal).catch(
    (error: Error) => {
      throw new Error(error.message.replace(/^error: /, ""), { cause: error });
    },
  );
}

export async function checkUpgrade(order: Order<"checkUpgrade">, signal: AbortSignal): Promise<number> {
  const { server } = order;
  const beganAtMs = monotonicMs();
  await runScript(server, UPGRADE_SCRIPTS.check, [...argumentsOf(order), String(server.socket.port)], signal);
  return Math.round(monotonicMs() - beganAtMs);
}

/** The files that an administrator may have put into the data directory, such as the certificate. */
const COPY_CONFIGURATION = `cd "$1"
for name in * .[!.]*; do
  case $name in
    postgresql.auto.conf) { echo; cat "./$name"; } >> "$2/$name"; continue ;;
    postgresql.conf | pg_hba.conf | pg_ident.conf) ;;
    postmaster.* | backup_label* | backup_manifest | tablespace_map* | current_logfiles | log | .s.PGSQL.*) continue ;;
    *) [ -e "$name" ] && [ ! -e "$2/$name" ] || continue ;;
  esac
  cp -aT "./$name" "$2/$name"
done
sync --file-system "$2"`;

/** How to stop the copies under way, by their `newData`. A job outlives a caller that is lost by up to a minute. */
const copies = new Map<string, () => Promise<unknown>>();

const freshOf = (newData: string): string => `${newData}.muster-new`;

export async function upgradeCopy(order: Order<"upgradeCopy">, signal: AbortSignal): Promise<void> {
  await copies.get(order.newData)?.();
  const abort = new AbortController();
  const copying = copy(order, AbortSignal.any([signal, abort.signal])).finally(() => copies.delete(order.newData));
  copies.set(order.newData, () => (abort.abort(), copying.catch(() => null)));
  return copying;
}

async function copy(order: Order<"upgradeCopy">, signal: AbortSignal): Promise<void> {
  const { server, newData } = order;
  if (await exists(newData)) throw new Error(whyTaken(newData));
  const fresh = freshOf(newData);
  await removeTree(fresh);
  await makeDirectory(fresh, { owner: (await findUser(server.user))!, mode: 0o700 });
  try {
    await runScript(server, UPGRADE_SCRIPTS.initialize, [...argumentsOf(order), fresh], signal);
    await runScript(server, UPGRADE_SCRIPTS.upgrade, [...argumentsOf(order), fresh], signal);
    await runScript(server, COPY_CONFIGURATION, [server.data, fresh], signal);
  } catch (error) {
    await removeTree(fresh);
    throw error;
  }
}

export async function settleCopy({ newData, isKept }: Order<"settleCopy">, signal: AbortSignal): Promise<void> {
  await copies.get(newData)?.();
  if (!isKept) return removeTree(freshOf(newData));
  await moveEntry(freshOf(newData), newData);
  await run({ command: ["sync", dirname(newData)] }, signal);
}

function whyTaken(path: string): string {
  const command = sh`mv ${path} ${`${path}.old`}`;
  return `${path} exists already. If no server needs it, move it away: ${command}`;
}

export async function analyze(server: LocalServer, signal: AbortSignal): Promise<void> {
  const { user, programs, data, socket } = server;
  const version = await versionOfData(data, user, signal);
  for (const dbname of JSON.parse(await sql(server, DATABASES)) as string[]) {
    const target = `--dbname=${connectionString(socket, version, { user, dbname })}`;
    await run({ user, command: [join(programs, "vacuumdb"), "-qw", "--analyze-in-stages", target] }, signal);
  }
}
