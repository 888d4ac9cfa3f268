import { REPLICATION_USER } from "../../model/replicas/postgresql-sessions.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import { monotonicMs, pollUntil } from "../../platform/clock.ts";
import { CREATE_USER } from "./directory.ts";
import { readServerFile } from "./inspection.ts";
import { BUSY_MS, QUERY_LIMIT_MS } from "./parts.ts";
import type { Parts } from "./parts.ts";
import type { Session } from "./session.ts";

/** The role that initdb has created can be renamed, but not dropped. */
export const OWNER_QUERY = "select pg_get_userbyid(10) as owner";
/** Each attempt reloads the server twice. */
const RETRY_MS = 3_000;
/** In the member's directory. It exists only if the first superuser is not named after the system user. */
export const OWNER_FILE = "first-superuser";

/** The name is written to the server's files. */
function isPlainName(name: string): boolean {
  return /^[^"\\\p{Cc}]+$/u.test(name);
}

/** Muster's role is missing or may not log in (28000), or may not set the options of its session (42501). */
export function isLoginRefused(error: unknown): boolean {
  return /^(28000|42501)$/.test(String((error as { readonly code?: unknown } | null)?.code));
}

/** Muster's own role in the database. The restore of a dump can drop it, and so can an administrator. */
export class OwnRole {
  readonly #parts: Parts;
  #retryAtMs = 0;
  /** The first superuser. It is named after the system user, unless the server has reported another name. */
  owner: string;

  constructor(parts: Parts, systemUser: string) {
    this.#parts = parts;
    this.owner = systemUser;
  }

  /** A server that starts without Muster's role cannot be asked for the name that the repair needs. */
  async recall(): Promise<void> {
    const name = await readServerFile(this.#parts.directory.path, OWNER_FILE).catch(() => "");
    if (isPlainName(name)) this.owner = name;
    if (this.#parts.directory.isFromSource) this.#parts.server.write({ repairer: this.owner });
  }

  /** A standby cannot create a role. So in a copy of a source, the member logs in as that server's first superuser. */
  async standIn(owner: string): Promise<void> {
    const { directory, server } = this.#parts;
    this.note(owner);
    await directory.setFromSource(true);
    server.write({ repairer: this.owner });
  }

  /** After the takeover, the primary creates Muster's role, and the others replay that. */
  async endStandIn(session: Session, isPrimary: boolean): Promise<void> {
    const { directory, server } = this.#parts;
    if (isPrimary) await session.query(CREATE_USER, QUERY_LIMIT_MS);
    const exists = "select from pg_roles where rolname = $1 and rolsuper and rolcanlogin";
    if ((await session.query(exists, QUERY_LIMIT_MS, [REPLICATION_USER])).length === 0) return;
    await directory.setFromSource(false);
    server.reload({ repairer: null });
  }

  /** @param owner as the server has reported it */
  note(owner: string): void {
    const { directory, context } = this.#parts;
    if (owner === this.owner || !isPlainName(owner)) return;
    this.owner = owner;
    const script = 'cd "$1"; printf %s "$3" > "$2.next"; sync "$2.next"; mv -T "$2.next" "$2"';
    // A disk that hangs must not look like a server that does not answer.
    directory
      .shell(script, [directory.path, OWNER_FILE, owner])
      .catch((error: unknown) => context.warn(`the name of its first superuser cannot be stored: ${reasonOf(error)}`));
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
