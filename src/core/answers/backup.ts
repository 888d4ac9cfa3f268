import { OWN_KEYS } from "../../model/backup.ts";
import type { ClusterBackup } from "../../model/backup.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import { diskDrivers, diskSpecOf, PHYSICAL_DISK } from "../../model/disks.ts";
import type { PropertyBag } from "../../model/property-definition.ts";
import { BATCH_OPERATIONS_MAX } from "../state/limits.ts";
import { foldName } from "../state/order.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { databaseKeys, databaseValue, nodeName } from "./describe.ts";
import { changesTo } from "./document-changes.ts";
import type { Changes } from "./document-changes.ts";
import { isSame } from "./document-values.ts";
import { describeDocument } from "./document.ts";

/** Creates backups of the state, and restores them as commands, so that unchanged roles keep running. */

type Kept = Pick<ClusterBackup, "document" | "database" | "nodes">;
type Restored = Kept & Partial<Pick<ClusterBackup, "clusterId">>;
type Operation = CommandOf<"database.batch">["operations"][number];

/** One request carries 64 KiB. */
const BATCH_CHARACTERS_MAX = 32 * 1024;

export function describeBackup(state: ClusterState): Kept {
  const nodes = state.nodeIds().map((id) => nodeName(state, id));
  return { document: describeDocument(state, true), nodes, database: freeKeys(state) };
}

/** @param deletes also what the backup does not name */
export function changesBackTo(state: ClusterState, backup: Restored, deletes: boolean): Changes {
  const { document, database } = backup;
  // A backup leaves out the sections that were empty. Unlike a hand-written file, it means that there was nothing.
  const whole = { sites: {}, roles: {}, orders: {}, rules: {}, users: {}, alerts: {}, ...document };
  const { commands, others } = changesTo(state, whole, deletes, true);
  const is = freeKeys(state);
  const set = Object.entries(database)
    .filter(([key, value]) => !key.startsWith(OWN_KEYS) && !isSame(is[key], value))
    .map(([key, value]): Operation => ({ operation: "set", key, value }));
  const gone = Object.keys(is).filter((key) => !(key in database));
  const operations = [...set, ...(deletes ? gone.map((key): Operation => ({ operation: "delete", key })) : [])];
  return {
    commands: [...awaitFormerNodes(state, backup, commands), ...batches(operations), ...commands],
    others: [...others, ...gone.map((key) => `database key ${key}`)],
  };
}

/** A backup has no claims, so any node of its cluster may still have what needs one. */
function awaitFormerNodes(state: ClusterState, { clusterId, nodes = [] }: Restored, commands: Changes["commands"]) {
  const needsClaim = commands.some((one) =>
    one.verb === "group.create" || one.verb === "group.set"
      ? one.properties?.["RequireFencing"] === 1
      : one.verb === "resource.create" && one.type === PHYSICAL_DISK && !hasFence(one.privateProperties ?? {}),
  );
  if (!needsClaim || clusterId === state.tables.cluster.get(ONLY)?.id) return [];
  const up = state.nodeIds().filter((id) => state.tables.nodeRuntime.get(String(id))?.state === "Up");
  const absent = nodes.filter((name) => !up.some((id) => foldName(nodeName(state, id)) === foldName(name)));
  return absent.length === 0 ? [] : [{ verb: "disk.await", nodes: absent } as const];
}

function hasFence(values: PropertyBag): boolean {
  return diskDrivers[diskSpecOf(values).driver]?.fences === true;
}

function freeKeys(state: ClusterState): ClusterBackup["database"] {
  const keys = databaseKeys(state).filter((key) => !key.startsWith(OWN_KEYS));
  return Object.fromEntries(keys.map((key) => [key, databaseValue(state, key)!]));
}

function batches(operations: readonly Operation[]): CommandOf<"database.batch">[] {
  const all: Operation[][] = [];
  let characters = 0;
  for (const operation of operations) {
    const length = JSON.stringify(operation).length;
    const last = all.at(-1);
    if (last === undefined || last.length >= BATCH_OPERATIONS_MAX || characters + length > BATCH_CHARACTERS_MAX) {
      all.push([operation]);
      characters = length;
    } else {
      last.push(operation);
      characters += length;
    }
  }
  return all.map((each) => ({ verb: "database.batch", operations: each }));
}
