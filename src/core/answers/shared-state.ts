import type { NodeRecord, ResourceRecord } from "../../model/objects.ts";
import { clusterProperties, nodeProperties } from "../../model/properties.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { hideSecrets } from "../../model/secrets.ts";
import type { LeftoverRow } from "../state/records.ts";
import { resourceTypes } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { restore, snapshot } from "../state/storage.ts";
import { UNDECIDING } from "../state/tables.ts";
import type { TableName } from "../state/tables.ts";

/**
 * A copy of the state for clients with read access that run "what if?" locally. It omits data that no decision reads:
 * users, alerts, the key-value store and events. For secrets, it shows only that they are set.
 */

/** @returns JSON, for {@link restoreShared} */
export function shareState(state: ClusterState): string {
  const types = new Map(resourceTypes(state).map((type) => [type.name, type.privateProperties]));
  const resource = (one: ResourceRecord): ResourceRecord => ({
    ...one,
    privateProperties: hideSecrets(types.get(one.type) ?? [], one.privateProperties),
  });
  return snapshot(state, (table: TableName, row: object): object | null => {
    // The log position only dates the answer.
    if (UNDECIDING.has(table) && table !== "position") return null;
    if (table === "resources") return resource(row as ResourceRecord);
    if (table === "nodes") return { ...row, properties: hideSecrets(nodeProperties, (row as NodeRecord).properties) };
    if (table === "leftovers") return { ...row, resource: resource((row as LeftoverRow).resource) };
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
