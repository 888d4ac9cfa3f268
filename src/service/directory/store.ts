import { renameSync, rmSync, statSync } from "node:fs";
import type { Database, DurableState } from "../../consensus/database/contract.ts";
import { createSqliteDatabase } from "../../consensus/database/sqlite.ts";
import { genesisRows, unsupportedLevel } from "../../consensus/node/leveled-state-machine.ts";
import { ACCEPTED_MEMBERS_KEY } from "../../consensus/node/recovery.ts";
import { levelOfRows } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { Member } from "../../model/identifiers.ts";
import { FIRST_LEVEL, PROTOCOL_VERSION } from "../../model/version.ts";
import { carriedCore } from "./carried-core.ts";
import { clusterPaths, forgetInitialStore, readInitialStore, readMembers } from "./cluster-files.ts";
import type { ClusterConfiguration } from "./cluster-files.ts";

const STORE_KEY = "node.store";

export interface OpenedStore {
  readonly database: Database;
  readonly durable: DurableState;
  /** Names this copy; a vote belongs to a node and its copy. */
  readonly store: string;
}

/**
 * Opens the node's copy of the Cluster Database. A new one is given the first state of the
 * cluster, and the vote of the node if it is the very first; a damaged one has been set
 * aside and its successor has no vote until it has caught up.
 *
 * @throws MusterError MUSTER_DATABASE_CORRUPT_ALONE when there is no node to catch up from; MUSTER_LEVEL_UNSUPPORTED
 *   when the copy is of a later release
 */
export async function openStore(
  directory: string,
  configuration: ClusterConfiguration,
  node: string,
): Promise<OpenedStore> {
  const path = clusterPaths.database(directory, node);
  const database = createSqliteDatabase({ path });
  try {
    return await useStore(database, directory, configuration, node);
  } catch (error) {
    // The database's lock would keep out every later attempt of this process.
    await database.close().catch(() => undefined);
    throw error;
  }
}

async function useStore(
  database: Database,
  directory: string,
  configuration: ClusterConfiguration,
  node: string,
): Promise<OpenedStore> {
  const path = clusterPaths.database(directory, node);
  const found = await database.open();
  if (found.damage !== null && readMembers(directory, configuration).nodes.length === 1) {
    await database.close();
    putBack(path, found.damage.aside);
    throw new MusterError("MUSTER_DATABASE_CORRUPT_ALONE", { path, problem: found.damage.problem });
  }
  const { clusterId, clusterName, nodes, level = FIRST_LEVEL } = configuration;
  const storedLevel = found.rows.length === 0 ? level : levelOfRows(found.rows);
  if (storedLevel > PROTOCOL_VERSION) throw unsupportedLevel(storedLevel);
  const named = found.metadata[STORE_KEY];
  if (named !== undefined) {
    forgetInitialStore(directory, node);
    return { database, durable: found, store: named };
  }
  const initial = found.damage === null ? readInitialStore(directory, node) : null;
  const store = initial ?? found.storeId;
  const rows = genesisRows({ clusterId, clusterName, nodes, level }, carriedCore);
  await new Promise<void>((resolve, reject) => {
    database.write({ replace: { upTo: 0, epoch: 0, rows }, metadata: { [STORE_KEY]: store } }, (error) =>
      error === null ? resolve() : reject(error),
    );
  });
  // The name is on the disk: a copy made after this one is another copy.
  forgetInitialStore(directory, node);
  return { database, durable: { ...found, rows, metadata: { ...found.metadata, [STORE_KEY]: store } }, store };
}

/**
 * The newest incarnation of a node that asked for something or was to be in a view, as far as its own copy knows; 0 =
 * none. An incarnation with a lower number than one that served would be taken for one whose end is known, when the
 * clock was set back.
 */
export function lastIncarnation({ rows, metadata }: Pick<DurableState, "rows" | "metadata">, node: number): number {
  const row = rows.find(({ table, key }) => table === "requests" && key === String(node));
  const asked = row === undefined ? 0 : (JSON.parse(row.value) as { readonly incarnation: number }).incarnation;
  const accepted = JSON.parse(metadata[ACCEPTED_MEMBERS_KEY] ?? "[]") as readonly Member[];
  return Math.max(asked, ...accepted.filter((member) => member.node === node).map(({ incarnation }) => incarnation));
}

function putBack(path: string, aside: string): void {
  for (const suffix of ["", "-wal", "-shm"]) rmSync(`${path}${suffix}`, { force: true });
  for (const suffix of ["", "-wal", "-shm"]) {
    try {
      // An empty log was created by opening the file, and did not exist before.
      if (suffix !== "" && statSync(`${aside}${suffix}`).size === 0) rmSync(`${aside}${suffix}`);
      else renameSync(`${aside}${suffix}`, `${path}${suffix}`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
}
