import { replicaSets } from "../../../core/index.ts";
import type { ClusterState } from "../../../core/index.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { POSTGRESQL_PORT, POSTGRESQL_SERVER } from "../../../model/replicas/postgresql.ts";
import { examineOn } from "../examine.ts";
import type { Work } from "../work.ts";

/** Which nodes can keep a copy of a PostgreSQL role. */

/** Why the node cannot, as a clause; null = it can. @param values private properties of the server */
export async function whyNoCopyOn(work: Work, node: string, values: PropertyBag): Promise<string | null> {
  const answer = await examineOn(work, node, { type: POSTGRESQL_SERVER, before: null, after: values });
  if (answer === null) return "it is down, or does not answer";
  return answer.after ?? clashOn(work.state, [node], values);
}

/** Another role that has the same port or directory on one of the nodes, as a clause; null = there is none. */
export function clashOn(state: ClusterState, nodes: readonly string[], values: PropertyBag): string | null {
  const portOf = (bag: PropertyBag): number => Number(bag["Port"] ?? POSTGRESQL_PORT);
  for (const { role, members, resource } of replicaSets(state)) {
    const other = resource.privateProperties;
    if (other["DataId"] === values["DataId"] || !members.some(({ node }) => nodes.includes(node))) continue;
    if (portOf(other) === portOf(values)) return `role '${role.name}' has port ${portOf(values)} there`;
    if (other["Directory"] === values["Directory"]) return `role '${role.name}' has ${values["Directory"]} there`;
  }
  return null;
}
