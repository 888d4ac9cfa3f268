import { lengthOfMask } from "../../../model/networks/subnets.ts";
import type { FollowerNeeds, SourceLogin } from "../../../model/replicas/postgresql-orders.ts";
import { readSource } from "../../../model/replicas/postgresql-source.ts";
import type { SourceFacts } from "../../../model/replicas/postgresql-source.ts";
import { HAS_TABLESPACES } from "../../../model/replicas/postgresql-tablespaces.ts";
import { sh } from "../../../model/text/quote.ts";
import { libcVersion, whySettingsFail } from "../inspection.ts";
import type { Sighting } from "../rules/source.ts";
import type { Session } from "../session.ts";
import { primaryAmong, SourceServers } from "../source-servers.ts";
import { DATABASE_BYTES, SIZE_LIMIT_MS } from "../upstream.ts";
import { checkNode } from "./jobs.ts";

/** Reads the servers that a role is to follow, or to take over from. It changes nothing. Errors are clauses. */

const LIMIT_MS = 10_000;
/** PostgreSQL's code for a missing privilege. */
const NOT_PERMITTED = "42501";

const FACTS = `select current_setting('server_version_num')::int / 10000 as version, inet_server_port() as port,
  ${HAS_TABLESPACES} as "hasTablespaces",
  array(select datname::text from pg_database where datallowconn and datname <> 'template0') as databases,
  array(select distinct unnest(array[datcollate::text, datctype::text]) from pg_database) as locales,
  array(select slot_name::text from pg_replication_slots where slot_type = 'logical') as "logicalSlots",
  array(select sender.application_name from pg_stat_replication as sender join pg_stat_activity using (pid)
    where datid is null and sender.application_name !~ '^(muster_[0-9]+|pg_basebackup|pg_receivewal|barman_)')
    as standbys`;
const LIBC =
  "select max(pg_database_collation_actual_version(oid)) as libc from pg_database where datlocprovider = 'c'";
const CONTENTS = `select array(select extname::text from pg_extension) as extensions,
  (select count(*)::int from pg_class where relpersistence = 'u' and relkind = 'r') as unlogged`;
const VISIBLE_SETTINGS = `select name, current_setting(name) as setting, source = 'command line' as "isFinal"
  from pg_settings where source in ('configuration file', 'command line')`;
const FILE_SETTINGS = "select name, setting from pg_file_settings where name is not null order by seqno";
const RULES = "select * from pg_hba_file_rules where error is null order by line_number";
const MAPS = "select map_name, sys_name, pg_username from pg_ident_file_mappings where error is null";

interface Rule {
  readonly type: string;
  readonly database: readonly string[];
  readonly user_name: readonly string[];
  readonly address: string | null;
  readonly netmask: string | null;
  readonly auth_method: string;
  readonly options: readonly string[] | null;
}

export function inspectSource({ source, password }: SourceLogin): Promise<SourceFacts> {
  return withPrimary(source, password, async (servers, primary, all) => {
    using opened = new DisposableStack();
    const open = (database: string): Session =>
      opened.adopt(servers.session(primary, { database }), (one) => one.close());
    const session = open(servers.source.database);
    const facts = await session.row<SourceFacts>(FACTS, LIMIT_MS);
    const { bytes } = await session.row<{ bytes: number }>(DATABASE_BYTES, SIZE_LIMIT_MS);
    // An older version is refused for its number.
    const { libc = null } = facts.version < 15 ? {} : await session.row<{ libc: string | null }>(LIBC, LIMIT_MS);
    const contents = new Map<string, { extensions: string[]; unlogged: number } | null>();
    for (const database of facts.databases) {
      const own = open(database);
      contents.set(
        database,
        await own.row<{ extensions: string[]; unlogged: number }>(CONTENTS, LIMIT_MS).catch(() => null),
      );
      own.close();
    }
    const read = [...contents.values()].filter((one) => one !== null);
    return {
      ...facts,
      name: primary.name,
      bytes,
      libc,
      silent: all.flatMap(({ kind, name }) => (kind === "primary" || kind === "standby" ? [] : name)),
      extensions: [...new Set(read.flatMap(({ extensions }) => extensions))].sort(),
      unloggedTables: read.reduce((sum, { unlogged }) => sum + unlogged, 0),
      unread: facts.databases.filter((name) => contents.get(name) === null),
      ...(facts.version < 15 ? { settings: [], access: null } : await readConfiguration(session)),
    };
  });
}

async function readConfiguration(session: Session): Promise<Pick<SourceFacts, "settings" | "access">> {
  type Setting = { name: string; setting: string; isFinal?: boolean };
  const visible = await session.query<Setting>(VISIBLE_SETTINGS, LIMIT_MS);
  const byName = (rows: readonly Setting[]) => rows.map(({ name, setting }) => [name.toLowerCase(), setting] as const);
  try {
    const files = await session.query<Setting>(FILE_SETTINGS, LIMIT_MS);
    const rules = (await session.query<Rule>(RULES, LIMIT_MS)).map(lineOfRule);
    const maps = (await session.query<object>(MAPS, LIMIT_MS)).map((row) => Object.values(row).map(quoted).join(" "));
    return { settings: byName([...files, ...visible.filter(({ isFinal }) => isFinal)]), access: { rules, maps } };
  } catch (error) {
    if ((error as { readonly code?: string }).code !== NOT_PERMITTED) throw error;
    return { settings: byName(visible), access: null };
  }
}

/** The view shows two options that the server has derived, and would not accept in its file. */
export function lineOfRule({ type, database, user_name: users, address, netmask, auth_method, options }: Rule): string {
  const length = netmask === null || netmask.includes(":") ? null : lengthOfMask(netmask);
  const place = length === null ? [address ?? [], netmask ?? []].flat() : [`${address}/${length}`];
  const stated = (options ?? []).filter((one) => !one.startsWith("ldapscope=") && one !== "include_realm=true");
  const lists = [database, users].map((names) => names.map(quoted).join(","));
  return [type, ...lists, ...place, auth_method, ...stated.map(quoted)].join(" ");
}

function quoted(text: string): string {
  return /^[^\s",#]+$/.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
}

/** @returns the version of this node's C library, such as "2.36" */
export async function checkFollower({ source, password, locales, ...needs }: FollowerNeeds): Promise<string> {
  await withPrimary(source, password, async (servers, primary) => {
    const session = servers.session(primary, { isReplication: true });
    await session.query("IDENTIFY_SYSTEM", LIMIT_MS).finally(() => session.close());
  });
  await checkNode({ ...needs, columnOptions: [] });
  for (const locale of locales)
    if ((await whySettingsFail(needs.programs, new Map([["lc_time", locale]]))) !== null)
      throw new Error(`it lacks the locale ${locale}. Enable that with: ${sh`dpkg-reconfigure locales`}`);
  return (await libcVersion()).replace(/^glibc /, "");
}

async function withPrimary<Result>(
  url: string,
  password: string,
  work: (servers: SourceServers, primary: Sighting, all: readonly Sighting[]) => Promise<Result>,
): Promise<Result> {
  const servers = new SourceServers(readSource(url, "--follow"), password);
  const all = await servers.ask().finally(() => servers.close());
  const refusing = all.find(({ kind }) => kind === "refusing");
  if (refusing !== undefined) throw new Error(answerOf(refusing));
  if (all.filter(({ kind }) => kind === "primary").length > 1) throw new Error("several of its servers are primaries");
  const primary = primaryAmong(all);
  if (primary === undefined) throw new Error(`no server is the primary: ${all.map(answerOf).join("; ")}`);
  return work(servers, primary, all);
}

function answerOf(server: Sighting): string {
  if ("problem" in server) return `${server.name}: ${server.problem}`;
  const states = { standby: "is a standby", changing: "is starting or stopping", stopped: "refuses connections" };
  return `${server.name} ${server.kind === "primary" ? "is one" : states[server.kind]}`;
}
