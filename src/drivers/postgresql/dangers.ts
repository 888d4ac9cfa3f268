import type { Condition } from "../../model/status/conditions.ts";
import { muster } from "../../model/text/quote.ts";
import { utcText } from "../../model/text/utc.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { keysOf, readOwnCertificate } from "./certificates.ts";
import { QUERY_LIMIT_MS, roleNameOf } from "./parts.ts";
import type { Parts } from "./parts.ts";
import type { Session } from "./session.ts";
import { returnUnarchived } from "./unarchived.ts";

/** Dangers that grow slowly while a server works. `status` lists them as risks. */

const EVERY_MS = 15_000;
const EXPIRY_NOTICE_MS = 14 * 86_400_000;

/** A twentieth of the age at which PostgreSQL must freeze rows: ten million transactions by default. */
const HOLDER = `(select json_build_object('kind', kind, 'name', name) from (
  select 'slot' as kind, slot_name::text as name, greatest(age(xmin), age(catalog_xmin)) as age
    from pg_replication_slots
  union all select 'prepared', transaction::text, age(transaction) from pg_prepared_xacts
  union all select 'session', pid::text, greatest(age(backend_xmin), age(backend_xid))
    from pg_stat_get_activity(null) where backend_type = 'client backend') as holders
  where not pg_is_in_recovery() and age > current_setting('autovacuum_freeze_max_age')::int / 20
  order by age desc limit 1)`;
/**
 * Whether a WAL file has waited too long to be archived: 10 s if the last attempt failed, and otherwise 5 minutes. The
 * second limit detects an archive_command that hangs, and so reports no failure. The archiver retries once a minute,
 * and can take that long to find a file.
 */
const IS_ARCHIVE_BEHIND = `current_setting('archive_mode') <> 'off' and exists (
  select from pg_ls_archive_statusdir(), pg_stat_archiver where name like '%.ready' and modification < now() -
    case when last_failed_time > coalesce(last_archived_time, '-infinity') then interval '10s' else '5min' end)`;
const LIBRARIES = `select current_setting('muster.libc', true) as libc,
  (select pg_collation_actual_version(oid) from pg_collation where collname = 'und-x-icu') as icu`;

type Danger = Omit<Condition, "kind"> | null;

interface Holder {
  readonly kind: "slot" | "prepared" | "session";
  readonly name: string;
}

/** The versions that sort text; null or "" = not known, or not there. */
export interface Libraries {
  readonly libc: string | null;
  readonly icu: string | null;
}

/** As a clause; null = they are the same, as far as is known. */
export function whyCollationsDiffer(own: Libraries, primary: Libraries): string | null {
  const pairs = [
    [own.libc, primary.libc, ""],
    [own.icu, primary.icu, "ICU's collation "],
  ] as const;
  const texts = pairs.flatMap(([here, there, label]) =>
    here && there && here !== there ? `${label}${here}, and the primary ${there}` : [],
  );
  return texts.length === 0 ? null : `has ${texts.join("; ")}`;
}

/** The command shows whether the primary or the replica has left the version that built the indexes. */
export function collationDanger(role: string, node: string, why: string): NonNullable<Danger> {
  const query =
    "select datname, datcollate, datcollversion as built_with, " +
    "pg_database_collation_actual_version(oid) as primary_has from pg_database";
  return {
    text:
      `its replica on ${node} ${why}. Indexes on text may be wrong there, also after a failover. ` +
      'Upgrade all members to the same system, and check the indexes as the page "Upgrade PostgreSQL" describes',
    command: muster`postgresql psql ${role} -- -c ${query}`,
  };
}

function linkedLog(node: string, role: string): Danger {
  return {
    text:
      `its pg_wal on ${node} is a symbolic link. The disk behind it is not watched, and a new copy puts the log into ` +
      "the data directory. If that has the space, make such a copy now, while the member is a replica",
    command: muster`replica rebuild ${role} ${node}`,
  };
}

export class DangerWatch {
  readonly #parts: Parts;
  #dueAtMs = 0;
  /** The two servers whose libraries were compared last. */
  #compared = "";

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** @param primary its address; null = this member follows none. @throws Error if the server does not answer */
  async check(session: Session, primary: string | null): Promise<void> {
    const { context, directory, server } = this.#parts;
    if (monotonicMs() < this.#dueAtMs) return;
    this.#dueAtMs = monotonicMs() + EVERY_MS;
    const { nodeName } = context;
    const role = roleNameOf(this.#parts);
    const outdated = `its server on ${nodeName} runs an older program than the installed one`;
    context.setCondition(
      "programOutdated",
      server.isOutdated ? { text: outdated, command: muster`role restart ${role}` } : null,
    );
    context.setCondition("certificateExpires", this.#expiry(role));
    context.setCondition("logLinked", (await directory.hasLinkedLog()) ? linkedLog(nodeName, role) : null);
    const { holder, isBehind } = await session.row<{ holder: Holder | null; isBehind: boolean }>(
      `select ${HOLDER} as holder, ${IS_ARCHIVE_BEHIND} as "isBehind"`,
      QUERY_LIMIT_MS,
    );
    context.setCondition("vacuumHeldBack", holder && this.#heldBack(holder, role));
    const behind = `its archive_command on ${nodeName} fails or hangs, so its log grows and the archive lacks it`;
    context.setCondition("archiveBehind", isBehind ? { text: behind, command: muster`role log ${role}` } : null);
    await returnUnarchived(directory);
    await this.#compareLibraries(session, primary);
  }

  #heldBack({ kind, name }: Holder, role: string): Danger {
    const member = this.#parts.assignment.members.find(({ id }) => kind === "slot" && name === `muster_${id}`);
    const [who, view, column] = {
      slot: [member ? `the replica on ${member.node}` : `the slot '${name}'`, "pg_replication_slots", "slot_name"],
      prepared: [`the prepared transaction ${name}`, "pg_prepared_xacts", "transaction"],
      session: [`the session ${name}`, "pg_stat_activity", "pid"],
    }[kind];
    return {
      text: `${who} holds an old xmin, so VACUUM removes and freezes no newer rows`,
      command: muster`postgresql psql ${role} -- -xc ${`select * from ${view} where ${column} = '${name}'`}`,
    };
  }

  #expiry(role: string): Danger {
    const { certificate } = keysOf(this.#parts.context.values);
    const atWallMs = certificate === "" ? Infinity : readOwnCertificate(certificate).expiresAtWallMs;
    if (atWallMs - Date.now() > EXPIRY_NOTICE_MS) return null;
    return {
      text: `its certificate is valid until ${utcText(atWallMs)}. Clients with sslmode=verify-full fail after that`,
      command: muster`postgresql set-certificate ${role} --help`,
    };
  }

  /** A server keeps its libraries until it restarts. */
  async #compareLibraries(session: Session, address: string | null): Promise<void> {
    const { context, server, assignment } = this.#parts;
    const pair = `${server.starts} ${assignment.ledger.generation} ${address}`;
    if (pair === this.#compared) return;
    const upstream = address === null ? null : server.sessionWith(address);
    const primary = await upstream?.row<Libraries>(LIBRARIES, QUERY_LIMIT_MS).catch(() => null);
    upstream?.close();
    if (primary === null) return;
    const why = primary && whyCollationsDiffer(await session.row<Libraries>(LIBRARIES, QUERY_LIMIT_MS), primary);
    const danger = why ? collationDanger(roleNameOf(this.#parts), context.nodeName, why) : null;
    context.setCondition("collationsDiffer", danger);
    this.#compared = pair;
  }
}
