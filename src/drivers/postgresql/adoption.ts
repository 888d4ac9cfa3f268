import { glob, lstat, realpath, stat } from "node:fs/promises";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { invalid } from "../../model/errors.ts";
import { checkAccessRule, sortSettings } from "../../model/replicas/postgresql-settings.ts";
import { POSTGRESQL_VERSION_MIN } from "../../model/replicas/postgresql.ts";
import { quoteWord, sh } from "../../model/text/quote.ts";
import { runTool } from "../../platform/run.ts";
import { findUser } from "../../platform/users.ts";
import { entriesOf, MARK_FILE, readServerFile } from "./inspection.ts";

/** Reads a server that a role is to take over. It changes nothing: the first member moves the directory. */

export interface Adoptable {
  /** Without symbolic links. */
  readonly path: string;
  readonly version: number;
  readonly port: number | null;
  readonly userId: number;
  /** Private properties of the server, from its configuration files. */
  readonly values: Readonly<Record<string, readonly string[]>>;
  /** Whole sentences about what is not taken over. */
  readonly warnings: readonly string[];
  /** The command that stops its server; null = none is running. */
  readonly stopCommand: string | null;
  /** Debian's directory with its configuration; null = that is with the data. */
  readonly debianDirectory: string | null;
}

const FIELD = "--adopt";
const READ_LIMIT_MS = 10_000;
const INCLUDE_DEPTH_MAX = 10;

/** @param home the role's directory, which may not exist yet. @throws MusterError MUSTER_INVALID_ARGUMENT */
export async function inspectAdoptable(given: string, home: string): Promise<Adoptable> {
  if (!isAbsolute(given)) throw invalid(FIELD, "a path that begins with / is required");
  const version = Number((await textOf(given, "PG_VERSION")) ?? Number.NaN);
  if (!Number.isInteger(version))
    throw invalid(
      FIELD,
      `${given} is not a data directory on this node. Run the command where it is. See: pg_lsclusters`,
    );
  if (version < POSTGRESQL_VERSION_MIN)
    throw invalid(FIELD, `it is of PostgreSQL ${version}. Upgrade it to ${POSTGRESQL_VERSION_MIN} or later first`);
  const path = await realpath(given);
  const read = await readerOf(path);
  const debianDirectory = await debianDirectoryOf(read, path, version);
  await requireMovable(path, home);
  const stopCommand = await stopCommandOf(path, debianDirectory);
  const main = join(debianDirectory ?? path, "postgresql.conf");
  const settings = new Map([
    ...(await readSettings(read, main)),
    ...(await readSettings(read, join(path, "postgresql.auto.conf"))),
  ]);
  const beside = (setting: string, name: string): string =>
    resolve(path, settings.get(setting) ?? join(dirname(main), name));
  const [rules, maps] = await Promise.all([
    linesOf(read, beside("hba_file", "pg_hba.conf")),
    linesOf(read, beside("ident_file", "pg_ident.conf")),
  ]);
  for (const rule of rules) checkAccessRule(rule);
  const { kept, warnings } = sortSettings(settings);
  const values = { Settings: kept, ...(rules.length > 0 && { AccessRules: rules }), UserMaps: maps };
  const port = settings.has("port") ? Number(settings.get("port")) : null;
  return { path, version, port, userId: (await stat(path)).uid, values, warnings, stopCommand, debianDirectory };
}

async function stopCommandOf(path: string, debianDirectory: string | null): Promise<string | null> {
  const processId = Math.abs(Number.parseInt((await textOf(path, "postmaster.pid")) ?? "", 10));
  if ((await realpath(`/proc/${processId}/cwd`).catch(() => null)) !== path) return null;
  const cluster = debianDirectory?.split("/").slice(-2);
  return cluster === undefined ? sh`kill -INT ${processId}` : sh`pg_ctlcluster ${cluster} stop`;
}

async function requireMovable(path: string, home: string): Promise<void> {
  const entries = await entriesOf(path);
  // Every member is a standby when it is stopped.
  const wasMember = (await textOf(dirname(path), MARK_FILE)) !== null;
  if (["standby.signal", "recovery.signal", "backup_label"].some((name) => entries.includes(name)) && !wasMember)
    throw invalid(FIELD, "it is a standby or an unfinished restore, and may lack commits. Adopt the primary");
  if ((await entriesOf(join(path, "pg_tblspc"))).length > 0)
    throw invalid(
      FIELD,
      "it has tablespaces, which would stay behind. Move their tables into the default tablespace first",
    );
  if ((await lstat(join(path, "pg_wal"))).isSymbolicLink())
    throw invalid(FIELD, "its pg_wal is a symbolic link. Move the log into the data directory first");
  const [own, parent] = await Promise.all([stat(path), stat(dirname(path))]);
  if (own.dev !== parent.dev)
    throw invalid(FIELD, `${path} is a mount point. Move its files into a subdirectory first`);
  if (own.dev !== (await deviceAround(home)))
    throw invalid(
      FIELD,
      `it is moved to ${home}, which is on another file system. Add: ${quoteWord(`Directory=${path}-replicated`)}`,
    );
}

function deviceAround(path: string): Promise<number> {
  return stat(path).then(
    ({ dev }) => dev,
    () => deviceAround(dirname(path)),
  );
}

async function debianDirectoryOf(read: Read, path: string, version: number): Promise<string | null> {
  for await (const file of glob(`/etc/postgresql/${version}/*/postgresql.conf`)) {
    const data = (await readSettings(read, file).catch(() => null))?.get("data_directory") ?? "";
    if ((await realpath(data).catch(() => null)) === path) return dirname(file);
  }
  return null;
}

/**
 * Reads the settings of a configuration file and of the files that it includes. Of two values, the later one takes
 * precedence (PostgreSQL manual, 20.1.2 and 20.1.5).
 */
async function readSettings(read: Read, file: string, depth = 0): Promise<Map<string, string>> {
  const settings = new Map<string, string>();
  if (depth > INCLUDE_DEPTH_MAX) throw invalid(FIELD, `${file} includes itself`);
  for (const line of (await read(file)).split("\n")) {
    const [, word, quoted, plain] = /^\s*([\w.]+)\s*=?\s*(?:'((?:[^'\\]|''|\\.)*)'|([^\s#']+))/.exec(line) ?? [];
    if (word === undefined) continue;
    const name = word.toLowerCase();
    const value = plain ?? quoted!.replaceAll(/'(')|\\(.)/g, "$1$2");
    const named = resolve(dirname(file), value);
    if (!/^include(_dir|_if_exists)?$/.test(name)) settings.set(name, value);
    else
      for (const one of name === "include_dir" ? await filesIn(named) : [named])
        for (const pair of await readSettings(read, one, depth + 1)) settings.set(...pair);
  }
  return settings;
}

async function filesIn(directory: string): Promise<string[]> {
  return (await entriesOf(directory))
    .filter((name) => /^[^.].*\.conf$/.test(name))
    .sort()
    .map((name) => join(directory, name));
}

/** Without comments, and with single spaces between fields. */
async function linesOf(read: Read, file: string): Promise<string[]> {
  const lines = (await read(file)).replaceAll("\\\n", "").split("\n");
  const fieldsOf = (line: string): string[] => /^("[^"]*"|[^"#])*/.exec(line)![0].match(/("[^"]*"|[^\s"])+/g) ?? [];
  return lines.map((line) => fieldsOf(line).join(" ")).filter((line) => line !== "");
}

function textOf(directory: string, name: string): Promise<string | null> {
  return readServerFile(directory, name).catch(() => null);
}

/** The text of a configuration file; "" = it does not exist. */
type Read = (file: string) => Promise<string>;

/** The owner of the data can name any file in the configuration, so that is read with the owner's rights. */
async function readerOf(data: string): Promise<Read> {
  const { uid, gid } = await stat(data);
  const groups = (await findUser(String(uid))) === null ? "--clear-groups" : "--init-groups";
  const asOwner = uid === process.geteuid!() ? [] : [`--reuid=${uid}`, `--regid=${gid}`, groups];
  return async (file) => {
    if ((await stat(file).catch(() => null)) === null) return "";
    const { code, output } = await runTool("setpriv", [...asOwner, "cat", "--", file], READ_LIMIT_MS);
    if (code !== 0) throw invalid(FIELD, `the owner of the data cannot read ${file}`);
    return output;
  };
}
