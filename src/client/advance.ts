import type { Pending } from "../model/commands/declaration.ts";
import { POSTGRESQL_PRIMARY } from "../model/replicas/postgresql.ts";
import type { ResourceView } from "../model/views.ts";
import type { Asker } from "./queries.ts";

/** Whether the work that a command waits for still advances. */

/** A text that never repeats must not keep a command waiting for ever. */
const TEXTS_MAX = 1_000;

/** Whether a node starts or stops the resource. Its monitor gives that up, or calls it stuck, when it stalls. */
export function isInProgress({ state, type, conditions = [], reason, properties }: ResourceView): boolean {
  if (state === "OfflinePending") return !conditions.some(({ kind }) => kind === "stopStuck");
  // A primary waits for its replicas without a limit.
  return (
    state === "OnlinePending" && (type !== POSTGRESQL_PRIMARY || reason.forMs < Number(properties["PendingTimeout"]))
  );
}

/** A check of progress for one wait. It takes the text that describes the wait, and a new one counts as progress. */
export function advanceCheck(client: Asker, { noun, name }: Pending): (text: string) => Promise<boolean> {
  const seen = new Set<string>();
  return async (text) => {
    if (!seen.has(text) && seen.size < TEXTS_MAX) {
      seen.add(text);
      return true;
    }
    const busy = (await client.ask("resource list")).filter(isInProgress);
    if (busy.length === 0 || (noun !== "role" && noun !== "resource")) return busy.length > 0;
    const role = await client.ask(
      "role show",
      noun === "role" ? name : (await client.ask("resource show", name)).group,
    );
    return role.reason.rule === "start order" || busy.some(({ group }) => group === role.name);
  };
}
