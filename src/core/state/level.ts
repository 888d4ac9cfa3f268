import type { ClusterRecord, NetworkRecord, ResourceRecord } from "../../model/objects.ts";
import { withDataChoice } from "../../model/roles/agent-data.ts";
import { withOnlyPublicKeys } from "../../model/roles/vm-origin.ts";
import { withoutFormerValues } from "../../model/secret-quotes.ts";
import { FIRST_LEVEL, PROTOCOL_VERSION } from "../../model/version.ts";
import type { AuditRow } from "./records.ts";
import { ONLY } from "./state.ts";
import type { ClusterState, TableName } from "./state.ts";

/** The functional level, and how records of the previous level become records of this one. */

type RowUpgrade = (table: TableName, row: object) => object;

/**
 * By the level that it leads to. A release that changes the shape of a record, durable or not, adds a pure function
 * here, and deletes those of earlier levels. New tables start empty, and tables that no longer exist are dropped.
 */
const ROW_UPGRADES: Readonly<Record<number, RowUpgrade>> = {
  8: (table, row) => TO_LEVEL_8[table]?.(row as never) ?? row,
};

const TO_LEVEL_8: { readonly [Name in TableName]?: (row: never) => object } = {
  resourceTypes: withDataChoice,
  cluster: (row: ClusterRecord) => ({ ...row, hasUnsortedValues: true }),
  resources: (row: ResourceRecord) => ({ ...row, privateProperties: withOnlyPublicKeys(row.privateProperties) }),
  audit: (row: AuditRow) => ({ ...row, what: withoutFormerValues(row.what) }),
  // Its containers may need it, and its tunnels have not been tried.
  networks: (row: NetworkRecord) => ({ ...row, keepsContainers: true, tunnelsConfirmedBy: [] }),
};

/** A record of the previous release's core, as this release's core would have it. */
export function upgradeRow<Row extends object>(table: TableName, row: Row): Row {
  return (ROW_UPGRADES[PROTOCOL_VERSION]?.(table, row) ?? row) as Row;
}

/** The cluster's functional level. */
export function levelOf(state: ClusterState): number {
  return state.tables.cluster.get(ONLY)?.level ?? FIRST_LEVEL;
}

/** The functional level of a stored database, without loading it: it may be of a release that this one cannot read. */
export function levelOfRows(rows: readonly { readonly table: string; readonly value: string }[]): number {
  const row = rows.find(({ table }) => table === "cluster");
  return row === undefined ? PROTOCOL_VERSION : ((JSON.parse(row.value) as ClusterRecord).level ?? FIRST_LEVEL);
}

/** The level of the core that wrote a snapshot. All releases put it at the start. */
export function levelOfSnapshot(text: string): number {
  return Number(/^\{"level":(\d+),/.exec(text)?.[1] ?? FIRST_LEVEL);
}
