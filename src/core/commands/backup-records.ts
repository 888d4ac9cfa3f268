import { ATTEMPTS_KEPT, BACKUP_RECORDS_MAX, recordKey } from "../../model/backups/inventory.ts";
import type { BackupRecord, TargetInventory } from "../../model/backups/inventory.ts";
import type { BackupClaim, BackupTask, BackupWork } from "../../model/backups/records.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { expiredRecords, mayExpire, seriesOf } from "../backups/retention.ts";
import { inventoryOf, recordOfTask, recordsOf } from "../state/backup-records.ts";
import { findBackupTarget, lastingIdOf, targetOfWork } from "../state/backups.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { checkList, checkRecord } from "./backup-checks.ts";
import { requestTask } from "./backup-requests.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

/** Keeps the record of the backups that must exist. */

export const backupRecordsHandlers = { "backup.adopt": adoptBackups } satisfies Partial<Handlers>;

export function changeInventory(state: ClusterState, target: string, changes: Partial<TargetInventory>): void {
  state.tables.backupInventories.put(target, { ...inventoryOf(state, target), ...changes });
}

/** A full table forgets the oldest backup of the longest series, which is then reported as unrecorded. */
export function putRecord({ tables: { backupRecords } }: ClusterState, record: BackupRecord): void {
  if (backupRecords.size >= BACKUP_RECORDS_MAX && !backupRecords.has(recordKey(record))) {
    const all = backupRecords.keys().map((key) => backupRecords.get(key)!);
    const [longest] = [...Map.groupBy(all, seriesOf).values()].sort((one, other) => other.length - one.length);
    backupRecords.remove(recordKey(longest!.sort((one, other) => one.atWallMs - other.atWallMs)[0]!));
  }
  backupRecords.put(recordKey(record), record);
}

/** Records what an attempt may do to its target before it begins, because its report may never come. */
export function recordIntent(state: ClusterState, work: BackupWork, id: string): void {
  const target = targetOfWork(state, work);
  if (target === null) return;
  const { attempts, isImported } = inventoryOf(state, target);
  // The next backup replaces what a task knows about its backup of release 0.5.
  for (const record of isImported ? [] : recordsOf(state, target)) putRecord(state, record);
  if (work.kind === "backup") changeInventory(state, target, { attempts: [...attempts, id].slice(-ATTEMPTS_KEPT) });
  if (work.kind !== "cleanup" || !mayExpire(state, target)) return;
  for (const record of expiredRecords(state, target))
    if (!record.expiredBy) putRecord(state, { ...record, expiredBy: id });
}

/** After a cleanup has succeeded: a backup that the rules keep again must exist again. */
export function keepUnexpired(state: ClusterState, target: string): void {
  const expired = new Set(expiredRecords(state, target).map(({ id }) => id));
  for (const { expiredBy, ...record } of recordsOf(state, target))
    if (expiredBy && !expired.has(record.id)) putRecord(state, record);
}

/** @param task its `last` is the backup that the claim has made */
export function recordBackup(
  { state, stamp }: Configuring,
  task: BackupTask,
  { id, run }: BackupClaim,
  snapshots: readonly string[],
): void {
  const record = recordOfTask(state, task)!;
  const clusterName = state.tables.cluster.get(ONLY)!.name;
  putRecord(state, { ...record, clusterName, ...(run && { run }), finishedAtWallMs: stamp.wallTimeMs, snapshots });
  const attempts = inventoryOf(state, record.target).attempts.filter((one) => one !== id);
  changeInventory(state, record.target, { attempts });
}

/** To be called when a command has changed the configuration. Users know a deleted role by its last name. */
export function recordLastNames(state: ClusterState): void {
  const { groups, backupRecords } = state.tables;
  const deleted = [...groups.former].flatMap(([id, was]) => (was && !was.instance && !groups.has(id) ? was : []));
  const names = new Map(deleted.map((role) => [lastingIdOf(state, role), role.name]));
  for (const key of names.size === 0 ? [] : backupRecords.keys()) {
    const record = backupRecords.get(key)!;
    const lastName = names.get(record.roleId ?? "");
    if (lastName !== undefined && lastName !== (record.lastName ?? record.role))
      backupRecords.put(key, { ...record, lastName });
  }
}

function adoptBackups(configuring: Configuring, command: CommandOf<"backup.adopt">): Reaction {
  const { state } = configuring;
  const { backupRecords } = state.tables;
  const { name: target } = findBackupTarget(state, command.target);
  const records = checkList(command.backups, "backups", (one) => ({ ...checkRecord(one), target }));
  if (backupRecords.size + records.length > BACKUP_RECORDS_MAX)
    throw new MusterError("MUSTER_LIMIT", { what: "The number of recorded backups", limit: BACKUP_RECORDS_MAX });
  for (const record of records) {
    const { clusterId } = backupRecords.get(recordKey(record)) ?? record;
    if (clusterId !== record.clusterId) throw invalid("backups", `another recorded backup has the id ${record.id}`);
    putRecord(state, record);
  }
  requestTask(configuring, { kind: "cleanup", target });
  return (context) => (
    logChanged(context, null, `Backups in target '${target}' were adopted: ${records.length}.`),
    null
  );
}
