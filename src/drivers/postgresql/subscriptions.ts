import { monotonicMs } from "../../platform/clock.ts";
import { QUERY_LIMIT_MS } from "./parts.ts";
import type { Session } from "./session.ts";

/**
 * Makes the subscriptions of a replicated role wait for its replicas (docs/proofs/replicas.md, "Subscriptions"). Each
 * has its own `synchronous_commit`, which is off by default. It would confirm rows to its publisher that only the
 * primary has.
 */

const NAME = "muster_subscriptions";
/** The other checks of a member must not wait for a server with many databases. */
const PASS_MS = 1_000;
const RETRY_MS = 5_000;

const DOES_NOT_WAIT = "lower(subsynccommit) not in ('on', 'true', 'yes', '1', 'remote_apply')";
const CORRECTIONS = `select format('alter subscription %I set (synchronous_commit = on)', subname) as statement
  from pg_subscription where ${DOES_NOT_WAIT}
  and subdbid = (select oid from pg_database where datname = current_database())`;

/**
 * A database that is made from template0 would have no trigger for some seconds, so that template gets one too. It is
 * opened for that once, and a setting marks it as done. The trigger has only ASCII, so it suits every encoding.
 */
const PRISTINE = "template0";
const IS_PRISTINE_DUE = `datname = '${PRISTINE}' and not exists (select from pg_db_role_setting
  where setdatabase = pg_database.oid and 'muster.subscriptions=guarded' = any (setconfig))`;
const openPristine = (isOpen: boolean): string => `alter database ${PRISTINE} allow_connections ${isOpen}`;
const FINISH_PRISTINE = `do $$ begin
  ${openPristine(false)}; alter database ${PRISTINE} set muster.subscriptions = guarded;
end $$`;

/** A connection limit of -2 marks a database that is being dropped. */
const DATABASES = `select oid::text as id, datname::text as name, ${IS_PRISTINE_DUE} as "isPristine",
    oid in (select subdbid from pg_subscription where ${DOES_NOT_WAIT}) as "isUnsafe"
  from pg_database where datallowconn and datconnlimit <> -2 or ${IS_PRISTINE_DUE} order by 4 desc`;

const NEEDS_TRIGGER = `select from pg_extension where extname = 'plpgsql'
  and not exists (select from pg_event_trigger where evtname = '${NAME}')`;

/**
 * A subscription confirms its first rows within a second, sooner than any poll could correct it. This trigger does so
 * in the transaction that creates or changes it. As a part of a built-in extension, it is in no dump. It belongs to the
 * first superuser, so that Muster's own role can be dropped. The administrator's triggers do not fire for it.
 */
const CREATE_TRIGGER = `do $do$ begin
  perform set_config('session_replication_role', 'replica', true), set_config('role', pg_get_userbyid(10), true);
  create or replace function pg_catalog.${NAME}() returns event_trigger
    language plpgsql security definer set search_path = pg_catalog, pg_temp as $body$
    declare correction text;
    begin for correction in ${CORRECTIONS} loop execute correction; end loop; end $body$;
  create event trigger ${NAME} on ddl_command_end when tag in ('CREATE SUBSCRIPTION', 'ALTER SUBSCRIPTION')
    execute function pg_catalog.${NAME}();
  alter event trigger ${NAME} enable always;
  alter extension plpgsql add function pg_catalog.${NAME}();
  alter extension plpgsql add event trigger ${NAME};
end $do$`;

/** For psql in each database of a server that leaves the cluster. It needs no procedural language. */
export const DROP_TRIGGER = `select 'alter extension plpgsql drop event trigger ${NAME}', 'drop event trigger ${NAME}',
  'alter extension plpgsql drop function pg_catalog.${NAME}()', 'drop function pg_catalog.${NAME}()'
  from pg_event_trigger where evtname = '${NAME}' \\gexec`;
export const OPEN_PRISTINE = openPristine(true);
export const RESET_PRISTINE = `${openPristine(false)}; alter database ${PRISTINE} reset muster.subscriptions`;

interface Database {
  readonly id: string;
  readonly name: string;
  /** It is template0, and is not marked as done. */
  readonly isPristine: boolean;
  /** It has a subscription that does not wait. */
  readonly isUnsafe: boolean;
}

export class SubscriptionKeeper {
  readonly #connect: (database: string) => Session;
  /** By the oid of a database: when its trigger is next to be checked. */
  #dueAtMs = new Map<string, number>();

  constructor(connect: (database: string) => Session) {
    this.#connect = connect;
  }

  /**
   * On the primary. Gives each database the trigger, and corrects the subscriptions from before that.
   *
   * @returns whether databases are left for the next call @throws Error if a subscription cannot be corrected
   */
  async keep(session: Session): Promise<boolean> {
    const databases = await session.query<Database>(DATABASES, QUERY_LIMIT_MS);
    const beganAtMs = monotonicMs();
    this.#dueAtMs = new Map(databases.map(({ id }) => [id, this.#dueAtMs.get(id) ?? 0]));
    for (const database of databases.filter(({ id, isUnsafe }) => isUnsafe || this.#dueAtMs.get(id)! <= beganAtMs)) {
      if (monotonicMs() - beganAtMs > PASS_MS) return true;
      if (database.isPristine) await session.query(openPristine(true), QUERY_LIMIT_MS);
      const isGuarded = await this.#guard(database);
      if (database.isPristine) await session.query(isGuarded ? FINISH_PRISTINE : openPristine(false), QUERY_LIMIT_MS);
      this.#dueAtMs.set(database.id, isGuarded ? Infinity : monotonicMs() + RETRY_MS);
    }
    return false;
  }

  /** Forgets which databases have the trigger. A member that has been a replica may have other data now. */
  reset(): void {
    this.#dueAtMs.clear();
  }

  /** @returns whether it has succeeded */
  async #guard({ name, isUnsafe }: Database): Promise<boolean> {
    const session = this.#connect(name);
    try {
      for (const { statement } of await session.query<{ statement: string }>(CORRECTIONS, QUERY_LIMIT_MS))
        await session.query(statement, QUERY_LIMIT_MS);
      if ((await session.query(NEEDS_TRIGGER, QUERY_LIMIT_MS)).length > 0)
        await session.query(CREATE_TRIGGER, QUERY_LIMIT_MS);
      return true;
    } catch (error) {
      // It may have been dropped or renamed meanwhile, or be locked as the template of a new one.
      if (isUnsafe) throw error;
      return false;
    } finally {
      session.close();
    }
  }
}
