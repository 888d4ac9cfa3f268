import { REPLICATION_USER } from "../../model/replicas/postgresql-sessions.ts";
import { monotonicMs, pollUntil } from "../../platform/clock.ts";
import { CREATE_USER } from "./directory.ts";
import { BUSY_MS, QUERY_LIMIT_MS } from "./parts.ts";
import type { Parts } from "./parts.ts";
import type { Session } from "./session.ts";

/** The role that initdb has created can be renamed, but not dropped. */
export const OWNER_QUERY = "select rolname as owner from pg_roles where oid = 10";
/** Each attempt reloads the server twice. */
const RETRY_MS = 3_000;

/** Muster's role is missing or may not log in (28000), or may not set the options of its session (42501). */
export function isLoginRefused(error: unknown): boolean {
  return /^(28000|42501)$/.test(String((error as { readonly code?: unknown } | null)?.code));
}

/** Muster's own role in the database. The restore of a dump can drop it, and so can an administrator. */
export class OwnRole {
  readonly #parts: Parts;
  #retryAtMs = 0;
  /** The first superuser. Until the server has reported it, it is assumed to be named after the system user. */
  owner: string;

  constructor(parts: Parts, systemUser: string) {
    this.#parts = parts;
    this.owner = systemUser;
  }

  /** The first query of a new session. @throws Error as that does */
  async check(session: Session, limitMs: number): Promise<void> {
    const { owner } = await session.row<{ owner: string }>(OWNER_QUERY, limitMs);
    // It is written to the server's files.
    if (!/["\\\p{Cc}]/u.test(owner)) this.owner = owner;
  }

  /** On the primary. @param error with which a login has failed. @returns whether the role was repaired */
  async repairAfter(error: unknown): Promise<boolean> {
    const { server, context } = this.#parts;
    if (!isLoginRefused(error) || monotonicMs() < this.#retryAtMs) return false;
    const session = server.session({ user: this.owner });
    // A login fails until the server has read the rule.
    const repair = (): Promise<boolean> =>
      session.query(CREATE_USER, QUERY_LIMIT_MS).then(
        () => true,
        () => false,
      );
    try {
      server.reload({ repairer: this.owner });
      const isRepaired = await pollUntil(repair, { everyMs: 5 * BUSY_MS, limitMs: QUERY_LIMIT_MS });
      if (isRepaired) context.warn(`its role ${REPLICATION_USER} was dropped or changed, and has been restored`);
      return isRepaired;
    } finally {
      session.close();
      this.#retryAtMs = monotonicMs() + RETRY_MS;
      if (!server.isClosed) server.reload({ repairer: null });
    }
  }
}
