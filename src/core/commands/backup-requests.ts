import { RENEWAL_PREFIX, taskKey } from "../../model/backups/records.ts";
import type { BackupTask, BackupWork } from "../../model/backups/records.ts";
import { hashText, printHash } from "../../model/hash.ts";
import { backupTasks, taskOf } from "../state/backups.ts";
import type { ClusterState } from "../state/state.ts";
import type { Configuring } from "./handler.ts";

/** Changes of the tasks of backups that several kinds of command make. */

export function putTask(state: ClusterState, task: BackupTask): void {
  state.tables.backupTasks.put(taskKey(task.work), task);
}

/**
 * An attempt that runs has read its data before now, so another one follows it. A pause after a failure is over. The
 * backups that one command requests are a run.
 */
export function requestTask({ state, stamp }: Configuring, work: BackupWork, sinceWallMs = stamp.wallTimeMs): void {
  const { retry: _over, ...task } = taskOf(state, work);
  putTask(state, {
    ...task,
    dueSinceWallMs: task.dueSinceWallMs ?? sinceWallMs,
    ...(work.kind === "backup" && { run: printHash(hashText(`${stamp.epoch} ${stamp.index} ${stamp.wallTimeMs}`)) }),
    ...(task.claim && { claim: { requestedAtWallMs: sinceWallMs, ...task.claim } }),
  });
}

/** Requests a backup in place of lost ones. One that is waiting stays in its run. */
export function requestRenewal(configuring: Configuring, work: BackupWork): void {
  const { run, claim, dueSinceWallMs } = taskOf(configuring.state, work);
  const isWaiting = (claim === undefined ? dueSinceWallMs : claim.requestedAtWallMs) !== undefined;
  requestTask(configuring, work);
  const task = taskOf(configuring.state, work);
  putTask(configuring.state, { ...task, run: isWaiting && run !== undefined ? run : RENEWAL_PREFIX + task.run });
}

/** No task names these backups as its last one afterwards. */
export function forgetLastBackups(state: ClusterState, ids: readonly string[]): void {
  for (const { last, succeededAtWallMs: _gone, ...task } of backupTasks(state))
    if (last !== undefined && ids.includes(last.id)) putTask(state, { ...task, isLastDeleted: true });
}
