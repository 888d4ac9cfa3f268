import type { BackupRecord } from "../../model/backups/inventory.ts";
import { DAY_MS, taskKey } from "../../model/backups/records.ts";
import type { BackupJobRecord, BackupTask } from "../../model/backups/records.ts";
import type { TestWork } from "../../model/backups/restore-tests.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { muster } from "../../model/text/quote.ts";
import { recordsOf } from "../state/backup-records.ts";
import { areExclusive, backupJobs, backupTargets, backupTasks, lastingIdOf, taskOf } from "../state/backups.ts";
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

/** The roles that jobs test, each with those jobs. The one that does it most often is first. */
export function testSchedules(state: ClusterState): Map<GroupId, BackupJobRecord[]> {
  const jobs = backupJobs(state).filter(({ testDays = 0 }) => testDays > 0);
  const schedules = new Map<GroupId, BackupJobRecord[]>();
  for (const job of jobs.sort((one, other) => one.testDays! - other.testDays!))
    for (const role of rolesOfJob(state, job))
      if (role !== null) schedules.set(role, [...(schedules.get(role) ?? []), job]);
  return schedules;
}

/** The requests for the tests whose time has come. One that has not passed is repeated after a day. */
export function dueTests(state: ClusterState, nowWallMs: number): Command[] {
  return [...testSchedules(state)].flatMap(([role, jobs]): Command[] => {
    const { dueSinceWallMs, test: { conclusion, verdicts = [] } = {} } = testOf(state, role) ?? {};
    const pauses = conclusion !== undefined && conclusion.how !== "passed" && nowWallMs < conclusion.atWallMs + DAY_MS;
    if (dueSinceWallMs !== undefined || pauses) return [];
    const stale = jobs.flatMap(({ name: job, target, testDays }) => {
      const { atWallMs = 0, failure } = verdicts.find((one) => one.target === target) ?? {};
      const isStale = atWallMs === 0 || nowWallMs >= atWallMs + (failure === undefined ? testDays! : 1) * DAY_MS;
      const hasBackup = taskOf(state, { kind: "backup", job, role }).last !== undefined;
      return isStale && hasBackup ? { target, atWallMs } : [];
    });
    // A target that fails again and again must not keep the others from their turn.
    const [next] = stale.sort((one, other) => one.atWallMs - other.atWallMs);
    return next === undefined ? [] : [{ verb: "backup.test", group: role, target: next.target, isScheduled: true }];
  });
}

/** The command that repeats the test that has failed last. */
export function commandForTest(state: ClusterState, { work, test }: TestTask): string {
  const { target } = test?.verdicts?.findLast(({ failure }) => failure !== undefined) ?? work;
  const option = state.tables.backupTargets.size > 1 ? ` --target ${target}` : "";
  return `${muster`backup test ${state.tables.groups.get(work.role)!.name}`}${option}`;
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
