import type { NodeRecord, ResourceRecord } from "../../model/objects.ts";
import { clusterProperties, nodeProperties } from "../../model/properties.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { hideSecrets } from "../../model/secrets.ts";
import type { LeftoverRow, ResourceRow } from "../state/records.ts";
import { resourceTypes } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { restore, snapshot } from "../state/storage.ts";
import { UNDECIDING } from "../state/tables.ts";
import type { TableName } from "../state/tables.ts";
import { hasUnsortedValues, secretTableOf, shownValues } from "../state/unsorted-values.ts";

/**
 * A copy of the state for clients with read access that run "what if?" locally. It omits data that no decision reads:
 * users, alerts, the key-value store and events. For secrets, it shows only that they are set.
 */

/** @returns JSON, for {@link restoreShared} */
export function shareState(state: ClusterState): string {
  const types = new Map(resourceTypes(state).map((type) => [type.name, secretTableOf(type)]));
  const resource = (one: ResourceRecord, isUnsorted = hasUnsortedValues(state)): ResourceRecord => ({
    ...one,
    privateProperties: hideSecrets(types.get(one.type) ?? [], one.privateProperties, isUnsorted),
  });
  // What a resource was started with may be older than the encryption of its values.
  const runtime = (row: ResourceRow): ResourceRow => {
    const table = types.get(state.tables.resources.get(row.id)?.type ?? "") ?? [];
    const { startedWith, formerValues } = row;
    return {
      ...row,
      ...(startedWith && { startedWith: hideSecrets(table, startedWith, true) }),
      ...(formerValues && { formerValues: hideSecrets(table, formerValues, true) }),
    };
  };
  return snapshot(state, (table: TableName, row: object): object | null => {
    // The log position only dates the answer.
    if (UNDECIDING.has(table) && table !== "position") return null;
    if (table === "resources") return resource(row as ResourceRecord);
    if (table === "resourceRuntime") return runtime(row as ResourceRow);
    if (table === "nodes")
      return { ...row, properties: shownValues(state, nodeProperties, (row as NodeRecord).properties) };
    if (table === "leftovers") return { ...row, resource: resource((row as LeftoverRow).resource, true) };
    return table === "cluster" ? clusterWithoutSecrets(state) : row;
  });
}

function clusterWithoutSecrets(state: ClusterState): object {
  const cluster = state.tables.cluster.get(ONLY)!;
  const { witness = null, properties } = cluster;
  const shown = witness === null ? null : hideSecrets(witnessProperties[witness.kind], witness.properties);
  return {
    ...cluster,
    properties: hideSecrets(clusterProperties, properties),
    witness: witness === null ? null : { ...witness, properties: shown },
  };
}

/** A temporary state for queries. */
export function restoreShared(text: string): ClusterState {
  return restore(text, true);
}
