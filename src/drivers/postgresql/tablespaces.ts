import { join } from "node:path";
import { HAS_TABLESPACES, TABLESPACE_REMEDY } from "../../model/replicas/postgresql-tablespaces.ts";
import { muster } from "../../model/text/quote.ts";
import { QUERY_LIMIT_MS, roleNameOf } from "./parts.ts";
import type { Parts } from "./parts.ts";
import type { Session } from "./session.ts";

/**
 * Keeps the first tablespace from being created on a primary (model/replicas/postgresql-tablespaces.ts). No trigger or
 * privilege stops a superuser, but the statement fails before it writes to the log if it cannot make its link.
 */
export class TablespaceGuard {
  readonly #parts: Parts;
  /** As it was last set; null = not since the promotion. */
  #isWritable: boolean | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** On the primary. @throws Error if the server does not answer */
  async keep(session: Session): Promise<void> {
    const { context, directory } = this.#parts;
    const { has } = await session.row<{ has: boolean }>(`select ${HAS_TABLESPACES} as has`, QUERY_LIMIT_MS);
    const danger = {
      text: `its database has tablespaces, so it can be neither backed up nor upgraded. ${TABLESPACE_REMEDY}`,
      command: muster`postgresql psql ${roleNameOf(this.#parts)} -- -c ${String.raw`\db+`}`,
    };
    context.setCondition("unkeptData", has ? danger : null);
    // DROP TABLESPACE removes a link.
    if (has !== this.#isWritable)
      await directory.shell('chmod "$2" "$1/pg_tblspc"', [directory.data, has ? "u+w" : "u-w"]);
    this.#isWritable = has;
  }

  /** The member is no longer the primary. Its next start lets it replay anything. */
  reset(): void {
    if (this.#isWritable === true) this.#parts.context.setCondition("unkeptData", null);
    this.#isWritable = null;
  }
}

/** After a crash, the log may still have a tablespace that was dropped again, so the mode then stays as it is. */
const ON_DISK = `cd "$1"
if [ -n "$(ls -A pg_tblspc)" ]; then chmod u+w pg_tblspc
elif LC_ALL=C "$2" . | grep -q 'state: *shut down$'; then chmod u-w pg_tblspc
fi`;

/** The same for a database on a disk: the command that its user runs before a start. */
export function preventTablespaces(directory: string, programs: string): [string, ...string[]] {
  return ["sh", "-ec", ON_DISK, "sh", directory, join(programs, "pg_controldata")];
}
