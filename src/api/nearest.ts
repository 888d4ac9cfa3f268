import { describeResourceTypes } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import { MusterError } from "../model/errors.ts";
import type { ErrorCode } from "../model/errors.ts";
import { closest } from "../model/text/closest.ts";

/** Where names of each kind stand. */
const TABLES = {
  MUSTER_NODE_NOT_FOUND: "nodes",
  MUSTER_GROUP_NOT_FOUND: "groups",
  MUSTER_RESOURCE_NOT_FOUND: "resources",
  MUSTER_NETWORK_NOT_FOUND: "networks",
  MUSTER_GROUP_SET_NOT_FOUND: "groupSets",
  MUSTER_AFFINITY_RULE_NOT_FOUND: "affinityRules",
  MUSTER_FAULT_DOMAIN_NOT_FOUND: "faultDomains",
} as const satisfies { readonly [Code in ErrorCode]?: keyof ClusterState["tables"] };

function namesFor(code: ErrorCode, state: ClusterState): readonly string[] {
  if (code === "MUSTER_TYPE_NOT_FOUND") return describeResourceTypes(state).map(({ name }) => name);
  if (!(code in TABLES)) return [];
  const table = state.tables[TABLES[code as keyof typeof TABLES]];
  return table.keys().map((key) => table.get(key)!.name);
}

/**
 * Names what was probably meant by a name that there is not.
 *
 * @param state null while there is none
 */
export function withNearest(error: MusterError, state: ClusterState | null): MusterError {
  const name = error.details["name"];
  if (name === undefined || !error.code.endsWith("_NOT_FOUND") || "next" in error.details || state === null)
    return error;
  const meant = closest(String(name), namesFor(error.code, state));
  if (meant === null) return error;
  return new MusterError(error.code, { ...error.details, next: `Did you mean '${meant}'? ${error.next}` });
}
