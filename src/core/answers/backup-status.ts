import { FULL_REASONS, methodOf } from "../../model/backups/chains.ts";
import { isDamaged, lostIdsOf } from "../../model/backups/inventory.ts";
import { snapshotNameOf } from "../../model/backups/records.ts";
import type { BackupJob, BackupTarget, BackupTask, BackupWork } from "../../model/backups/records.ts";
import type { BackupStatus, BackupTaskView, RoleBackupView } from "../../model/backups/views.ts";
import type { RoleRestoreView } from "../../model/backups/views.ts";
import type { HealthLine } from "../../model/health.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { hideStored } from "../../model/secrets.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { isOnVolume } from "../../model/storage/volumes.ts";
import { muster, quoteWord } from "../../model/text/quote.ts";
import { utcText } from "../../model/text/utc.ts";
import type { TimeText } from "../../model/text/utc.ts";
import { prerequisitesOfRoles } from "../backups/belongings.ts";
import { isStopped, siteOfRole } from "../backups/duties.ts";
import { describeFormerData } from "../backups/former-data.ts";
import { damageOfTarget, unrecordedInTarget } from "../backups/losses.ts";
import { commandForTest, isTest, nodeForTest, testOf, testSchedules } from "../backups/restore-tests.ts";
import { rolesOfJob, rolesWithData } from "../backups/sources.ts";
import { quoted } from "../context/text.ts";
import { allInterfaces } from "../networks/networks.ts";
import { inventoryOf, recordsOf } from "../state/backup-records.ts";
import {
  areExclusive,
  backupJobs,
  backupTargets,
  backupTasks,
  lastingIdOf,
  targetOfWork,
  taskOf,
  titleOfWork,
} from "../state/backups.ts";
import { compareText, foldName } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { hasUnsortedValues, mapHooks } from "../state/unsorted-values.ts";

/** The backups of roles as people see them, with their problems and risks. Reads only. */

const NAMED_MAX = 5;

export function describeBackupStatus(state: ClusterState, time: TimeText = utcText): BackupStatus {
  const jobs = backupJobs(state);
  const running = runningTasks(state);
  const backups = jobs.flatMap((job) =>
    rolesOfJob(state, job).map((role): RoleBackupView => {
      const task = withOlderBackup(state, taskOf(state, { kind: "backup", job: job.name, role }));
      const name = role === null ? null : state.tables.groups.get(role)!.name;
      const kept = task.chain && { keptSnapshot: { name: snapshotNameOf(task.chain.backup) } };
      const view = describeBackupTask(state, task, time, running);
      return { role: name, job: job.name, ...view, last: task.last ?? null, ...kept };
    }),
  );
  return {
    targets: backupTargets(state).map(({ name, repository, bandwidth, verifyDays, appendOnly = false }) => ({
      name,
      repository,
      bandwidth,
      verifyDays,
      appendOnly,
      isDamaged: isDamaged(inventoryOf(state, name)),
      problems: problemsOfTarget(state, name),
      verification: describeBackupTask(state, taskOf(state, { kind: "verification", target: name }), time),
      cleanup: describeBackupTask(state, taskOf(state, { kind: "cleanup", target: name }), time),
    })),
    jobs: jobs.map((job) => ({ ...mapHooks(job, hideStored(hasUnsortedValues(state))), roles: namesOf(state, job) })),
    backups: backups.sort((one, other) => compareText(one.role ?? "", other.role ?? "")),
    restores: describeRestores(state, time, running),
    unprotected: unprotectedRoles(state),
    prerequisites: prerequisitesOfRoles(state),
    formerData: describeFormerData(state),
  };
}

/** After its last backup was deleted, the newest one that is left takes that place. */
function withOlderBackup(state: ClusterState, task: BackupTask): BackupTask {
  const { work } = task;
  if (task.isLastDeleted !== true || task.last !== undefined || work.kind !== "backup") return task;
  const { name, deletions = [] } = state.tables.backupTargets.get(targetOfWork(state, work)!)!;
  const gone = new Set([...deletions, ...lostIdsOf(inventoryOf(state, name))]);
  const roleId = work.role === null ? undefined : lastingIdOf(state, state.tables.groups.get(work.role)!);
  const older = recordsOf(state, name).find(
    (one) => one.job === work.job && one.roleId === roleId && (one.role === null) === !roleId && !gone.has(one.id),
  );
  if (older === undefined) return task;
  const { id, consistency, sizeBytes, isPartial, atWallMs } = older;
  const figures = { id, consistency, sizeBytes, addedBytes: 0, note: "", ...methodOf(older) };
  return { ...task, succeededAtWallMs: atWallMs, last: { ...figures, ...(isPartial && { isPartial }) } };
}

function describeRestores(state: ClusterState, time: TimeText, running: BackupTask[]): RoleRestoreView[] {
  const schedules = testSchedules(state);
  const covered = backupJobs(state).flatMap((job) => rolesOfJob(state, job).filter((role) => role !== null));
  const tested = backupTasks(state).flatMap((task) => (isTest(task) ? task.work.role : []));
  const views = [...new Set([...covered, ...tested])].map((role): RoleRestoreView => {
    const task: BackupTask = testOf(state, role) ?? { work: { kind: "test", role, target: "" } };
    return {
      role: state.tables.groups.get(role)!.name,
      ...describeBackupTask(state, task, time, running),
      last: task.test?.restored ?? null,
      testDays: schedules.get(role)?.[0]!.testDays ?? 0,
    };
  });
  return views.sort((one, other) => compareText(one.role, other.role));
}

function problemsOfTarget(state: ClusterState, target: string) {
  return [damageOfTarget(state, target), unrecordedInTarget(state, target)].filter((line) => line !== null);
}

function namesOf(state: ClusterState, { roles }: BackupJob): string[] | null {
  return roles && roles.map((id) => state.tables.groups.get(id)!.name);
}

/** The targets and jobs, for a backup of the configuration. */
export function savedBackupSettings(state: ClusterState): { targets: BackupTarget[]; jobs: BackupJob[] } {
  return {
    targets: backupTargets(state).map(({ deletions: _own, ...target }) => target),
    jobs: backupJobs(state)
      .filter(({ roles }) => roles?.length !== 0)
      .map(({ nextAtWallMs: _own, ...job }) => ({ ...job, roles: namesOf(state, job) })),
  };
}

function runningTasks(state: ClusterState): BackupTask[] {
  return backupTasks(state).filter(({ claim }) => claim !== undefined);
}

export function describeBackupTask(
  state: ClusterState,
  task: BackupTask,
  time: TimeText,
  running = runningTasks(state),
): BackupTaskView {
  const { claim, failure, dueSinceWallMs, succeededAtWallMs = null, isOverdue = false, last } = task;
  const isDue = dueSinceWallMs !== undefined;
  const idle = isDue ? "Waiting" : succeededAtWallMs === null ? "None" : "Succeeded";
  const isLost = last !== undefined && lostIdsOf(inventoryOf(state, targetOfWork(state, task.work)!)).has(last.id);
  const obstacle = isDue && !claim ? whyBlocked(state, task, running, time) : null;
  const sentences = [
    isLost && `Its last backup, ${last.id}, is missing or damaged.`,
    failure &&
      `It failed at ${time(failure.atWallMs)}: ${failure.isDamage ? "the target was damaged" : failure.problem}.`,
    isOverdue && (isDue ? `It has been due since ${time(dueSinceWallMs)}.` : "It was cancelled."),
    claim && `It has been running on ${claim.node} since ${time(claim.sinceWallMs)}.`,
    isDue && !claim && (obstacle ?? "It waits for its turn."),
    !isDue && !failure && last?.note,
    task.whyNoChain === "space" && `Its next backup is a full one: ${FULL_REASONS.space}.`,
    !isDue && task.test?.conclusion?.how === "unable" && `It could not run: ${task.test.conclusion.problem}.`,
    task.isLastDeleted && "Its newest backup was deleted.",
  ];
  return {
    state: claim ? "Running" : failure || isLost ? "Failed" : isOverdue ? "Overdue" : idle,
    hasFailed: failure !== undefined,
    isOverdue,
    isBlocked: obstacle !== null,
    reason: sentences.filter(Boolean).join(" "),
    succeededAtWallMs,
    node: claim?.node ?? null,
  };
}

/** Why the data of its role cannot be read now, as a clause; null = they can. */
export function obstacleOfWork(state: ClusterState, work: BackupWork): string | null {
  if (work.kind === "test") {
    const task = testOf(state, work.role) ?? { work };
    return nodeForTest(state, task) === undefined
      ? "the nodes that could run the test are down, paused, or starting roles"
      : null;
  }
  const site = "role" in work && work.role !== null ? siteOfRole(state, work.role) : null;
  return site !== null && "waitsFor" in site ? site.waitsFor : null;
}

function whyBlocked(
  state: ClusterState,
  { work, retry, failure }: BackupTask,
  running: readonly BackupTask[],
  time: TimeText,
): string | null {
  const obstacle = obstacleOfWork(state, work);
  if (obstacle !== null) return `It waits because ${obstacle}.`;
  const rival = running.find((one) => areExclusive(state, one.work, work));
  if (rival !== undefined) return `It waits for the ${titleOfWork(state, rival.work)}.`;
  if (retry === undefined) return null;
  const cause = failure?.problem.endsWith(retry.problem) === true ? "" : `, because ${retry.problem}`;
  return `It is repeated at ${time(retry.atWallMs)}${cause}.`;
}

function retryCommand(state: ClusterState, work: BackupWork): string {
  if (work.kind === "test") return commandForTest(state, testOf(state, work.role)!);
  if (work.kind === "verification") return muster`backup verify ${work.target}`;
  if (work.kind !== "backup") return work.kind === "cleanup" ? "muster backup run" : "muster backup status";
  const role = work.role === null ? "" : ` --roles ${quoteWord(state.tables.groups.get(work.role)!.name)}`;
  return `${muster`backup run ${work.job}`}${role}`;
}

/** The damaged targets, and the tasks that have failed or are overdue, for the health of the cluster. */
export function backupProblems(state: ClusterState, time: TimeText): HealthLine[] {
  const ofTargets = backupTargets(state).flatMap(({ name }) => problemsOfTarget(state, name));
  return [...ofTargets, ...problemsOfTasks(state, time), ...tornBackups(state).slice(0, NAMED_MAX)];
}

function tornBackups(state: ClusterState): HealthLine[] {
  return backupTasks(state).flatMap(({ work, last }) => {
    if (work.kind !== "backup" || last?.isTorn !== true) return [];
    const text =
      `The ${titleOfWork(state, work)} is partial. ${last.note} ` +
      "Have the job pause the database with --before and --after, or keep it in a pool that has space for snapshots.";
    return { text, command: muster`backup job set ${work.job} --help` };
  });
}

function problemsOfTasks(state: ClusterState, time: TimeText): HealthLine[] {
  const ailing = backupTasks(state).filter(({ failure, isOverdue }) => (failure && !failure.isDamage) || isOverdue);
  const verbOf = (task: BackupTask): string => (isTest(task) ? "has failed" : "does not work");
  const lines = ailing.slice(0, NAMED_MAX).map((task) => ({
    text:
      `The ${titleOfWork(state, task.work)} ${task.failure === undefined ? "is overdue" : verbOf(task)}. ` +
      describeBackupTask(state, task, time).reason,
    command: retryCommand(state, task.work),
  }));
  const text = `${ailing.length - NAMED_MAX} more backups have failed or are overdue.`;
  return ailing.length > NAMED_MAX ? [...lines, { text, command: "muster backup status" }] : lines;
}

/** No fault, but a role that was changed since its last backup and then stopped has no newer one. */
export function backupsOfStoppedRoles(state: ClusterState): HealthLine[] {
  const names = backupTasks(state).flatMap(({ work, dueSinceWallMs }) =>
    work.kind === "backup" && dueSinceWallMs !== undefined && isStopped(state, work)
      ? state.tables.groups.get(work.role!)!.name
      : [],
  );
  const text = `A backup is due for the stopped ${rolesText([...new Set(names)])}, and is made after the next start.`;
  return names.length === 0 ? [] : [{ text, command: "muster backup status" }];
}

function rolesText(names: readonly string[]): string {
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : "";
  return `${names.length === 1 ? "role" : "roles"} ${quoted(names.slice(0, NAMED_MAX))}${more}`;
}

function unprotectedRoles(state: ClusterState): string[] {
  const covered = new Set(backupJobs(state).flatMap((job) => rolesOfJob(state, job)));
  return rolesWithData(state)
    .flatMap(({ id, name }) => (covered.has(id) ? [] : name))
    .sort(compareText);
}

/** For `muster validate`. */
export function backupRisks(state: ClusterState): HealthLine[] {
  const unprotected = unprotectedRoles(state);
  const command = muster`backup ${backupTargets(state).length === 0 ? "target" : "job"} add --help`;
  return [
    ...(unprotected.length === 0 ? [] : [{ text: `No job backs up the data of ${rolesText(unprotected)}.`, command }]),
    ...backupTargets(state).flatMap(({ name, repository }) => {
      const text = whyTargetIsAtRisk(state, name, repository);
      return text === null ? [] : [{ text, command: "muster backup target add --help" }];
    }),
  ];
}

/** A sentence if the repository is on the cluster's own storage, as far as its name shows that; otherwise null. */
export function whyTargetIsAtRisk(state: ClusterState, name: string, repository: string): string | null {
  const place = ownPlaceOf(state, repository);
  return place && `Backup target '${name}' is on ${place}, so it can be lost together with the data that it protects.`;
}

function ownPlaceOf(state: ClusterState, repository: string): string | null {
  const { nodes, resources } = state.tables;
  if (isOnVolume(repository)) return "a shared volume of this cluster";
  const host = foldName(/^(?:sftp|s3|rest):(?:\w*:?\/\/)?(?:[^@/]*@)?(\[.*?\]|[^:/]+)/.exec(repository)?.[1] ?? "");
  const isHost = (word: string | null): boolean => word?.split("/")[0] === host.replace(/^\[|\]$/g, "");
  const user = resources
    .keys()
    .map((id) => resources.get(id)!)
    .find((one) =>
      host === ""
        ? mountPointOf(one) !== "" && `${repository}/`.startsWith(`${mountPointOf(one)}/`)
        : isHost(clientAddressOf(one)),
    );
  if (user !== undefined) return `role '${state.tables.groups.get(user.group)!.name}' of this cluster`;
  const byAddress = allInterfaces(state).find(({ addresses }) => addresses.some(isHost))?.node;
  const node = state
    .nodeIds()
    .find((id) => id === byAddress || foldName(nodes.get(String(id))!.name) === host.split(".")[0]);
  return node === undefined ? null : `the node ${nodes.get(String(node))!.name}`;
}
