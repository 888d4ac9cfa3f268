import { mapSealed } from "../../model/secrets.ts";
import type { ClusterState } from "./state.ts";

/** The durable tables whose records may hold encrypted values. */
const WITH_SECRETS = [
  "cluster",
  "nodes",
  "resources",
  "alerts",
  "backupTargets",
  "backupJobs",
  "users",
  "realms",
  "secondFactors",
] as const;

/** Every encrypted value of the configuration, once. */
export function sealedValues(state: ClusterState): string[] {
  const found = new Set<string>();
  replaceSealed(state, (sealed) => (found.add(sealed), sealed));
  return [...found];
}

/** Writes only records that change, and so needs the configure phase only for those. */
export function replaceSealed(state: ClusterState, change: (sealed: string) => string): void {
  for (const table of WITH_SECRETS.map((name) => state.table(name)))
    for (const key of table.keys()) {
      const before = JSON.stringify(table.get(key));
      const after = mapSealed(before, change);
      if (after !== before) table.put(key, JSON.parse(after) as object);
    }
}
