import type { BackupRecord } from "../../model/backups/inventory.ts";
import { BACKUP_RECORDS_LEVEL, DAY_MS, taskKey } from "../../model/backups/records.ts";
import type { BackupTask } from "../../model/backups/records.ts";
import type { TestWork } from "../../model/backups/restore-tests.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { recordsOf } from "../state/backup-records.ts";
import { areExclusive, backupJobs, backupTargets, backupTasks, lastingIdOf, taskOf } from "../state/backups.ts";
import { levelOf } from "../state/level.ts";
import type { ClusterState } from "../state/state.ts";
import { hasFiles, holdsData, resourcesOf, rolesOfJob } from "./sources.ts";

/** When and where the backups of roles are tested. No decision about a role depends on any of this. */

export type TestTask = BackupTask & { readonly work: TestWork };

export function isTest(task: BackupTask): task is TestTask {
  return task.work.kind === "test";
}

/** undefined = the role was never tested or restored. */
export function testOf({ tables }: ClusterState, role: GroupId): TestTask | undefined {
  return tables.backupTasks.get(taskKey({ kind: "test", role, target: "" })) as TestTask | undefined;
}

/** The newest backup of the role that the cluster has recorded. @param target default: in any */
export function newestRecordOf(state: ClusterState, role: GroupId, target?: string): BackupRecord | undefined {
  const roleId = lastingIdOf(state, state.tables.groups.get(role)!);
  return (target === undefined ? backupTargets(state).map(({ name }) => name) : [target])
    .flatMap((name) => recordsOf(state, name).find((one) => one.roleId === roleId) ?? [])
    .sort((one, other) => other.atWallMs - one.atWallMs)[0];
}

/** The roles that jobs test, each with the job that does it most often. */
export function testSchedules(state: ClusterState): Map<GroupId, { job: string; target: string; days: number }> {
  const jobs = backupJobs(state).filter(({ testDays = 0 }) => testDays > 0);
  jobs.sort((one, other) => other.testDays! - one.testDays!);
  return new Map(
    jobs.flatMap((job) =>
      rolesOfJob(state, job).flatMap((role) =>
        role === null ? [] : [[role, { job: job.name, target: job.target, days: job.testDays! }] as const],
      ),
    ),
  );
}

/** The requests for the tests whose time has come. One that has not passed is repeated after a day. */
export function dueTests(state: ClusterState, nowWallMs: number): Command[] {
  if (levelOf(state) < BACKUP_RECORDS_LEVEL) return [];
  return [...testSchedules(state)].flatMap(([role, { job, target, days }]): Command[] => {
    const { dueSinceWallMs, succeededAtWallMs = -Infinity, failure, test } = testOf(state, role) ?? {};
    const isStale = failure !== undefined || nowWallMs >= succeededAtWallMs + days * DAY_MS;
    const pauses = test?.conclusion !== undefined && test.conclusion.how !== "passed";
    if (dueSinceWallMs !== undefined || !isStale || (pauses && nowWallMs < test.conclusion!.atWallMs + DAY_MS))
      return [];
    const hasBackup = taskOf(state, { kind: "backup", job, role }).last !== undefined;
    return hasBackup ? [{ verb: "backup.test", group: role, target, isScheduled: true }] : [];
  });
}

function isStartingRoles(state: ClusterState, node: NodeId): boolean {
  const isStarting = (id: string): boolean => state.tables.resourceRuntime.get(id)?.state === "OnlinePending";
  return (
    [...state.groupIdsMovingTo(node)].length > 0 ||
    [...state.groupIdsOwnedBy(node)].some((role) => state.someResourceOf(role, isStarting))
  );
}

function isUp({ tables }: ClusterState, node: NodeId): boolean {
  return tables.nodeRuntime.get(String(node))?.state === "Up";
}

/** Changes when the node gets a role, so that its test stops; null = it must not run one now. */
export function viewOfTest(state: ClusterState, name: string): string | null {
  const node = state.nodeIds().find((id) => state.tables.nodes.get(String(id))!.name === name);
  if (node === undefined || !isUp(state, node) || isStartingRoles(state, node)) return null;
  return [...state.groupIdsOwnedBy(node)].sort().join();
}

/** The nodes that are up, and may run the role's guest or database. The least busy one is first. */
function nodesForTest(state: ClusterState, { work }: TestTask): string[] {
  const servers = resourcesOf(state, work.role).filter((one) => holdsData(one) && !hasFiles(one));
  const countOn = (node: NodeId): number => [...state.groupIdsOwnedBy(node)].length;
  return state
    .nodeIds()
    .filter(
      (node) => isUp(state, node) && servers.every(({ possibleOwners }) => possibleOwners?.includes(node) ?? true),
    )
    .sort((one, other) => countOn(one) - countOn(other))
    .map((node) => state.tables.nodes.get(String(node))!.name);
}

function untriedNodes(state: ClusterState, task: TestTask): string[] {
  return nodesForTest(state, task).filter((name) => task.test?.refusals?.some(({ node }) => node === name) !== true);
}

/** Whether no other node is left to try, if this one cannot run the test. */
export function isLastNodeFor(state: ClusterState, task: BackupTask, node: string): boolean {
  return isTest(task) && untriedNodes(state, task).every((name) => name === node);
}

/** The node that is to run the test now; undefined = none can. */
export function nodeForTest(state: ClusterState, task: TestTask): string | undefined {
  const untried = untriedNodes(state, task);
  // The nodes that were left may have gone down since the last refusal.
  return (untried.length > 0 ? untried : nodesForTest(state, task)).find((name) => viewOfTest(state, name) !== null);
}

/** The test that this node is to claim. Those that users wait for come first. */
export function nextTest(state: ClusterState, node: string, nowWallMs: number): BackupTask | null {
  const all = backupTasks(state);
  const isReady = ({ dueSinceWallMs, retry }: BackupTask): boolean =>
    dueSinceWallMs !== undefined && (retry?.atWallMs ?? 0) <= nowWallMs;
  // A series of scheduled tests must not keep a cleanup from its turn.
  const goesFirst = (other: BackupTask, { work, test }: TestTask): boolean =>
    areExclusive(state, other.work, work) &&
    (other.claim !== undefined || (other.work.kind === "cleanup" && isReady(other) && test?.isManual !== true));
  const rank = ({ test }: TestTask): number => Number(test?.isManual !== true);
  const next = all
    .filter(isTest)
    .filter((task) => isReady(task) && !all.some((other) => goesFirst(other, task)))
    .sort((one, other) => rank(one) - rank(other) || one.dueSinceWallMs! - other.dueSinceWallMs!)
    .find((task) => nodeForTest(state, task) !== undefined);
  return next !== undefined && nodeForTest(state, next) === node ? next : null;
}
