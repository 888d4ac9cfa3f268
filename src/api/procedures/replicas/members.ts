import { clashOn } from "../../../core/index.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { POSTGRESQL_SERVER } from "../../../model/replicas/postgresql.ts";
import { examineOn } from "../examine.ts";
import type { Work } from "../work.ts";

/** Which nodes can keep a copy of a PostgreSQL role. */

/**
 * Why the node cannot, as a clause; null = it can.
 *
 * @param values private properties of the server
 * @param isPrepared the server that it replaces may still have the port
 */
export async function whyNoCopyOn(work: Work, node: string, values: PropertyBag, isPrepared = false) {
  const examination = { type: POSTGRESQL_SERVER, before: null, after: values, ...(isPrepared && { isPrepared }) };
  const answer = await examineOn(work, node, examination);
  if (answer === null) return "it is down, or does not answer";
  return answer.after ?? clashOn(work.state, [node], values);
}
