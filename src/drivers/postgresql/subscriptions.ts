import { monotonicMs } from "../../platform/clock.ts";
import { QUERY_LIMIT_MS } from "./parts.ts";
import type { Session } from "./session.ts";

/**
 * Makes the subscriptions of a replicated role wait for its replicas (docs/safety.md, "Subscriptions"). Each has its
 * own `synchronous_commit`, which is off by default. It would confirm rows to its publisher that only the primary has.
 */

const NAME = "muster_subscriptions";
/** The other checks of a member must not wait for a server with many databases. */
const PASS_MS = 1_000;
const RETRY_MS = 5_000;

const DOES_NOT_WAIT = "lower(subsynccommit) not in ('on', 'true', 'yes', '1', 'remote_apply')";
const CORRECTIONS = `select format('alter subscription %I set (synchronous_commit = on)', subname) as statement
  from pg_subscription where ${DOES_NOT_WAIT}
  and subdbid = (select oid from pg_database where datname = current_database())`;

/** A connection limit of -2 marks a database that is being dropped. */
const DATABASES = `select oid::text as id, datname::text as name,
    oid in (select subdbid from pg_subscription where ${DOES_NOT_WAIT}) as "isUnsafe"
  from pg_database where datallowconn and datconnlimit <> -2 order by 3 desc`;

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

interface Database {
  readonly id: string;
  readonly name: string;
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
      await this.#guard(database);
    }
    return false;
  }

  /** Forgets which databases have the trigger. A member that has been a replica may have other data now. */
  reset(): void {
    this.#dueAtMs.clear();
  }

  async #guard({ id, name, isUnsafe }: Database): Promise<void> {
    const session = this.#connect(name);
    try {
      for (const { statement } of await session.query<{ statement: string }>(CORRECTIONS, QUERY_LIMIT_MS))
        await session.query(statement, QUERY_LIMIT_MS);
      if ((await session.query(NEEDS_TRIGGER, QUERY_LIMIT_MS)).length > 0)
        await session.query(CREATE_TRIGGER, QUERY_LIMIT_MS);
      this.#dueAtMs.set(id, Infinity);
    } catch (error) {
      // It may have been dropped or renamed meanwhile, or be locked as the template of a new one.
      this.#dueAtMs.set(id, monotonicMs() + RETRY_MS);
      if (isUnsafe) throw error;
    } finally {
      session.close();
    }
  }
}
