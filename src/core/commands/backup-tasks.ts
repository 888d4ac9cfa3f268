import type { FullReason } from "../../model/backups/chains.ts";
import { BACKUP_OUTCOMES, DAY_MS, DELETIONS_MAX, HOUR_MS, OVERDUE_AFTER_MS } from "../../model/backups/records.ts";
import { RETRY_MS, SETBACKS_MAX, taskKey } from "../../model/backups/records.ts";
import type { BackupOutcome, BackupTask, BackupWork, MadeBackup } from "../../model/backups/records.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { backupTasksOf } from "../backups/chains.ts";
import { cleanupOwedSince, mayDeferCleanup } from "../backups/cleanup.ts";
import { warningForNewBackup } from "../backups/losses.ts";
import { isTest, testOf } from "../backups/restore-tests.ts";
import { hasData, holdersOfData, rolesOfJob } from "../backups/sources.ts";
import type { StepContext } from "../context/context.ts";
import { isAttempt, runningOperations } from "../operations/steps.ts";
import { isScheduled } from "../standby/feeding.ts";
import { areExclusive, backupJobs, backupTasks, findBackupJob, findBackupTarget } from "../state/backups.ts";
import { targetOfWork, taskOf, titleOfWork } from "../state/backups.ts";
import { findGroup, findNode, requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { checkBackup, checkFindings, checkId, checkProblem } from "./backup-checks.ts";
import { abandonRepair, applyFindings } from "./backup-findings.ts";
import { recordBackup, recordIntent, recordLastNames } from "./backup-records.ts";
import { forgetLastBackups, putTask, requestTask } from "./backup-requests.ts";
import {
  backupTestsHandlers,
  cancelTests,
  cancelUnscheduledTests,
  finishTest,
  forgetVerdicts,
} from "./backup-tests.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { addOperation, closeOperation } from "./operations.ts";

/** The life cycle of backup tasks: a task becomes due, and a node claims it and reports the outcome. */

export const backupTasksHandlers = {
  ...backupTestsHandlers,
  "backupjob.run": runJob,
  "backupjob.schedule": scheduleJob,
  "backup.verify": (configuring, { target }) => {
    requestTask(configuring, { kind: "verification", target: findBackupTarget(configuring.state, target).name });
    return NO_REACTION;
  },
  "backup.delete": deleteBackup,
  "backup.cancel": cancelTasks,
  "backup.begin": beginTask,
  "backup.finish": finishTask,
  "backup.overdue": noteOverdue,
  "backup.release": (configuring, { group }) => {
    const { state } = configuring;
    for (const task of backupTasksOf(state, findGroup(state, group).id))
      if (task.chain !== undefined) endChain(configuring, task.work, "space");
    return NO_REACTION;
  },
} satisfies Partial<Handlers>;

/**
 * Requests a sweep after a role's backup has lost its claim. The node stops the backup when the claim is gone, but may
 * fail to remove its snapshots.
 */
function sweepAfter(configuring: Configuring, { work }: BackupTask): void {
  if (work.kind === "backup" && work.role !== null && configuring.state.tables.groups.has(work.role))
    requestTask(configuring, { kind: "sweep", role: work.role });
}

/** The next backup of the guest is a full one, and its kept snapshot is removed. */
export function endChain(configuring: Configuring, work: BackupWork, whyNoChain: FullReason): void {
  const { chain, claim, ...task } = taskOf(configuring.state, work);
  if (chain === undefined && claim === undefined) return;
  putTask(configuring.state, { ...task, whyNoChain, ...(claim && { claim: { ...claim, whyNoChain } }) });
  if (chain !== undefined) sweepAfter(configuring, task);
}

export function dropTasks(configuring: Configuring, isDropped: (work: BackupWork) => boolean): void {
  for (const task of backupTasks(configuring.state).filter(({ work }) => isDropped(work))) {
    configuring.state.tables.backupTasks.remove(taskKey(task.work));
    if (task.claim !== undefined || task.chain !== undefined) sweepAfter(configuring, task);
  }
}

/** To be called when a command has changed the configuration: forgets deleted roles, and what no job covers. */
export function followBackups(configuring: Configuring): void {
  const { state } = configuring;
  const { groups, resources, backupJobs: jobs, backupTasks: tasks } = state.tables;
  recordLastNames(state);
  if (jobs.size + tasks.size === 0) return;
  const isRoleGone = [...groups.former.keys()].some((id) => !groups.has(id));
  const isResourceGone = [...resources.former].some(([id, was]) => was && resources.get(id)?.group !== was.group);
  if (!isRoleGone && !isResourceGone && jobs.former.size === 0) return;
  for (const job of backupJobs(state))
    if (job.roles?.every((id) => groups.has(id)) === false)
      jobs.put(job.name, { ...job, roles: job.roles.filter((id) => groups.has(id)) });
  const covered = new Map(backupJobs(state).map((job) => [job.name, new Set(rolesOfJob(state, job))]));
  cancelUnscheduledTests(configuring);
  forgetVerdicts(state, (role, target) =>
    [...covered].every(([job, roles]) => jobs.get(job)!.target !== target || !roles.has(role)),
  );
  dropTasks(configuring, (work) => {
    const isGone = (role: string): boolean => !groups.has(role) || !hasData(state, groups.get(role)!);
    if (work.kind === "sweep") return isGone(work.role);
    if (work.kind === "test") {
      const isWanted = testOf(state, work.role)!.dueSinceWallMs !== undefined;
      return isGone(work.role) || (!isWanted && ![...covered.values()].some((roles) => roles.has(work.role)));
    }
    return work.kind === "backup" && covered.get(work.job)?.has(work.role) !== true;
  });
}

function runJob(configuring: Configuring, command: CommandOf<"backupjob.run">): Reaction {
  const { state } = configuring;
  const job = findBackupJob(state, command.job);
  if (command.roles !== undefined && !Array.isArray(command.roles)) throw invalid("roles", "a list is required");
  const named = command.roles?.flatMap((name) => holdersOfData(state, findGroup(state, name, "roles")));
  const roles = rolesOfJob(state, job).filter((role) => named === undefined || named.includes(role ?? ""));
  if (roles.length === 0) throw invalid("roles", `job '${job.name}' has no such role. See: muster backup status`);
  for (const role of roles) {
    const work = { kind: "backup", job: job.name, role } as const;
    if (command.full === true) endChain(configuring, work, "requested");
    requestTask(configuring, work);
    putTask(state, { ...taskOf(state, work), isByHand: true });
  }
  // The target may be full, and then only this makes space.
  const cleanup = { kind: "cleanup", target: job.target } as const;
  if (taskOf(state, cleanup).failure !== undefined) requestTask(configuring, cleanup);
  return NO_REACTION;
}

/** The handler of a job's next time. It may safely arrive late or twice. */
function scheduleJob(configuring: Configuring, command: CommandOf<"backupjob.schedule">): Reaction {
  const { state, stamp } = configuring;
  const job = findBackupJob(state, command.job);
  const { dueAtWallMs, nextAtWallMs } = command;
  if (!Number.isSafeInteger(nextAtWallMs)) throw invalid("nextAtWallMs", "a whole number is required");
  if (job.nextAtWallMs !== dueAtWallMs || job.at.length === 0) return NO_REACTION;
  state.tables.backupJobs.put(job.name, { ...job, nextAtWallMs });
  for (const role of dueAtWallMs === null ? [] : rolesOfJob(state, job))
    if (isScheduled(state, job.name, role, stamp.wallTimeMs))
      requestTask(configuring, { kind: "backup", job: job.name, role }, Math.min(dueAtWallMs!, stamp.wallTimeMs));
  return NO_REACTION;
}

function deleteBackup(configuring: Configuring, command: CommandOf<"backup.delete">): Reaction {
  const { state } = configuring;
  const target = findBackupTarget(state, command.target);
  const id = checkId(command.id);
  if (target.appendOnly)
    throw invalid(
      "id",
      `its target is append-only. On the server: ${muster`backup prune DIRECTORY --password-file FILE --delete ${id}`}`,
    );
  const deletions = [...new Set([...(target.deletions ?? []), id])];
  if (deletions.length > DELETIONS_MAX)
    throw new MusterError("MUSTER_LIMIT", { what: "The number of deletions that wait", limit: DELETIONS_MAX });
  state.tables.backupTargets.put(target.name, { ...target, deletions });
  forgetLastBackups(state, [id]);
  requestTask(configuring, { kind: "cleanup", target: target.name });
  return NO_REACTION;
}

function cancelTasks(configuring: Configuring, command: CommandOf<"backup.cancel">): Reaction {
  const { state } = configuring;
  const job = command.job === undefined ? null : findBackupJob(state, command.job).name;
  const isMeant = ({ work }: BackupTask): boolean =>
    work.kind === "backup" ? work.job === (job ?? work.job) : work.kind === "verification" && job === null;
  const due = backupTasks(state).filter((task) => isMeant(task) && task.dueSinceWallMs !== undefined);
  // A verification that was no longer due would be requested again at once.
  const later = { attempts: 0, atWallMs: configuring.stamp.wallTimeMs + DAY_MS, problem: "it was cancelled" };
  for (const { dueSinceWallMs, retry: _retry, claim, ...task } of due) {
    putTask(state, task.work.kind === "verification" ? { ...task, dueSinceWallMs, retry: later } : task);
    if (claim !== undefined) sweepAfter(configuring, task);
  }
  const roles = job === null ? null : rolesOfJob(state, findBackupJob(state, job));
  const tests = cancelTests(configuring, ({ work }) => roles?.includes(work.role) ?? true);
  return () => (due.length + tests === 0 ? "Nothing is running or due." : null);
}

function dueTask(state: ClusterState, key: unknown): BackupTask {
  const task = state.tables.backupTasks.get(requireText(key, "task"));
  if (task?.dueSinceWallMs === undefined) throw invalid("task", "it is not due");
  return task;
}

function beginTask({ state, stamp }: Configuring, command: CommandOf<"backup.begin">): Reaction {
  const task = dueTask(state, command.task);
  const rival = backupTasks(state).find(({ work, claim }) => claim && areExclusive(state, work, task.work));
  if (rival !== undefined) throw invalid("task", `the ${titleOfWork(state, rival.work)} is running`);
  const { incarnation } = command;
  if (!Number.isSafeInteger(incarnation)) throw invalid("incarnation", "a whole number is required");
  const id = checkId(command.id);
  const node = findNode(state, command.node).name;
  putTask(state, {
    ...task,
    claim: { id, node, incarnation, sinceWallMs: stamp.wallTimeMs, ...(task.run && { run: task.run }) },
  });
  recordIntent(state, task.work, id);
  if (task.work.kind === "backup") {
    const { job, role } = task.work;
    const subject = state.tables.groups.get(role ?? "")?.name;
    const kind = "backup.run";
    addOperation({ state, stamp }, { kind, resource: null, node }, { name: kind, subject, values: { job, id } });
  }
  return NO_REACTION;
}

function finishTask(configuring: Configuring, command: CommandOf<"backup.finish">): Reaction {
  const task = dueTask(configuring.state, command.task);
  const { work, claim } = task;
  const { outcome } = command;
  if (claim?.id !== checkId(command.id)) throw invalid("id", "that attempt is over");
  if (!BACKUP_OUTCOMES.includes(outcome)) throw invalid("outcome", `one of ${BACKUP_OUTCOMES.join(", ")}`);
  const problem = checkProblem(command.problem ?? "");
  if (isTest(task)) return finishTest(configuring, task, command);
  const operation = runningOperations(configuring.state).find((one) => isAttempt(one, claim.id));
  const [status, result] =
    outcome === "succeeded"
      ? [outcome, `It has made the backup ${claim.id}.`]
      : ["failed" as const, `On ${claim.node}, ${problem || `it was ${outcome}`}.`];
  if (operation !== undefined) closeOperation(configuring, operation, status, result);
  const hasFindings = !("role" in work) && command.findings !== undefined;
  if (command.mayHaveSnapshots === true) sweepAfter(configuring, task);
  const reportOutcome =
    outcome === "succeeded"
      ? noteSuccess(configuring, task, command.backup)
      : noteSetback(configuring, task, { outcome, problem, isDamage: hasFindings });
  if (command.endsChain === true) endChain(configuring, work, "failed");
  if (work.kind === "backup" && outcome === "failed" && task.failure === undefined) makeSpace(configuring, work);
  if (!hasFindings && work.kind === "cleanup" && outcome === "failed")
    abandonRepair(configuring.state, work.target, claim);
  if (!hasFindings) return reportOutcome;
  const reportFindings = applyFindings(configuring, work, task, checkFindings(command.findings));
  return (context) => (reportOutcome(context), reportFindings(context));
}

/** A backup may have failed because its target is full. Not every kind of target reports that as the reason. */
function makeSpace(configuring: Configuring, work: BackupWork): void {
  const target = targetOfWork(configuring.state, work)!;
  if (cleanupOwedSince(configuring.state, target) !== undefined) requestTask(configuring, { kind: "cleanup", target });
}

function noteSuccess(
  configuring: Configuring,
  { work, claim, run, failure, isByHand, chain: formerChain }: BackupTask,
  backup?: MadeBackup,
): Reaction {
  const { state } = configuring;
  const { sinceWallMs: succeededAtWallMs, requestedAtWallMs: dueSinceWallMs } = claim!;
  const task = {
    work,
    succeededAtWallMs,
    ...(dueSinceWallMs !== undefined && { dueSinceWallMs, ...(run && { run }), ...(isByHand && { isByHand }) }),
  };
  const target = targetOfWork(state, work)!;
  const sinceWallMs = cleanupOwedSince(state, target);
  let text = `The ${titleOfWork(state, work)} has succeeded`;
  if (work.kind === "backup") {
    const { snapshots = [], chain, ...last } = checkBackup(backup, claim!.id);
    putTask(state, { ...task, last, ...(chain && { chain }) });
    if (claim!.whyNoChain !== undefined) endChain(configuring, work, claim!.whyNoChain);
    // The attempt leaves the former snapshot, because the chain needs it if this report is lost or refused.
    if (formerChain !== undefined) sweepAfter(configuring, task);
    recordBackup(configuring, { ...task, last }, claim!, snapshots);
    text = [`${text}: ${last.id}.`, last.note, warningForNewBackup(state, target)].filter(Boolean).join(" ");
  } else {
    putTask(state, task);
    text += ".";
  }
  const needsCleanup =
    work.kind === "backup"
      ? isByHand || !mayDeferCleanup(state, findBackupJob(state, work.job), configuring.stamp.wallTimeMs)
      : // Nothing expires while a target may be damaged.
        work.kind === "verification" && failure !== undefined;
  if (needsCleanup) requestTask(configuring, { kind: "cleanup", target }, sinceWallMs);
  const isNews = work.kind === "backup" || work.kind === "verification" || failure !== undefined;
  return isNews ? (context) => report(context, "BackupSucceeded", work, text) : NO_REACTION;
}

/** A verification reads everything each time. A sweep costs little, and no command repeats it. */
const LONGEST_PAUSE_MS: Partial<Record<BackupWork["kind"], number>> = { verification: DAY_MS, sweep: RETRY_MS.failed };

interface Setback {
  readonly outcome: Exclude<BackupOutcome, "succeeded">;
  readonly problem: string;
  /** Whether it has found its target damaged, which has an event of its own. */
  readonly isDamage: boolean;
}

function noteSetback(
  { state, stamp: { wallTimeMs } }: Configuring,
  { claim, ...task }: BackupTask,
  { outcome, problem, isDamage }: Setback,
): Reaction {
  const { work } = task;
  const attempts = (task.retry?.attempts ?? 0) + 1;
  const isFailure = outcome === "failed" || attempts >= SETBACKS_MAX;
  const longestMs = LONGEST_PAUSE_MS[work.kind] ?? RETRY_MS.longest;
  const pauseMs =
    outcome === "failed" ? Math.min(RETRY_MS.failed * 4 ** Math.min(attempts - 1, 6), longestMs) : RETRY_MS[outcome];
  const atWallMs = wallTimeMs + (claim!.requestedAtWallMs === undefined ? pauseMs : 0);
  const failure = {
    id: claim!.id,
    atWallMs: wallTimeMs,
    problem: `on ${claim!.node}, ${problem}`,
    ...(isDamage && { isDamage }),
  };
  putTask(state, { ...task, retry: { attempts, atWallMs, problem }, ...(isFailure && { failure }) });
  const text = `The ${titleOfWork(state, work)} has failed: ${failure.problem}.`;
  // Once for each request.
  const isNews = isFailure && !isDamage && (task.failure === undefined || task.failure.isDamage || attempts === 1);
  return isNews ? (context) => report(context, "BackupFailed", work, text) : NO_REACTION;
}

function noteOverdue({ state }: Configuring, command: CommandOf<"backup.overdue">): Reaction {
  const task = dueTask(state, command.task);
  if (task.isOverdue === true) return NO_REACTION;
  putTask(state, { ...task, isOverdue: true });
  const text = `The ${titleOfWork(state, task.work)} has been due for at least ${OVERDUE_AFTER_MS / HOUR_MS} hours.`;
  return (context) => report(context, "BackupOverdue", task.work, text);
}

function report(
  context: StepContext,
  name: `Backup${"Succeeded" | "Failed" | "Overdue"}`,
  work: BackupWork,
  text: string,
) {
  const group = "role" in work ? (context.state.tables.groups.get(work.role ?? "")?.name ?? null) : null;
  const about = { group, subject: taskKey(work), text };
  if (name === "BackupSucceeded") context.event(name, about);
  else context.event(name, { ...about, next: "muster backup status" });
  return null;
}
