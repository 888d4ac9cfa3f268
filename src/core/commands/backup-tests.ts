import { PROBLEM_LENGTH_MAX, RETRY_MS, SETBACKS_MAX, taskKey } from "../../model/backups/records.ts";
import { PROOF_KINDS, PROOFS_MAX, tookText } from "../../model/backups/restore-tests.ts";
import type { Proof, RestoreReport, TargetVerdict, TestProgress } from "../../model/backups/restore-tests.ts";
import { invalid } from "../../model/errors.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { commandForTest, isTest, testOf, testSchedules } from "../backups/restore-tests.ts";
import type { TestTask } from "../backups/restore-tests.ts";
import { hasData } from "../backups/sources.ts";
import { backupTasks, findBackupTarget, titleOfWork } from "../state/backups.ts";
import { findGroup, requireBag, requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { checkId, checkList, checkProblem } from "./backup-checks.ts";
import { putTask } from "./backup-requests.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

/** The life of a test of a backup, where it differs from that of other tasks. A verdict is not repeated at once. */

export const backupTestsHandlers = {
  "backup.test": requestTest,
  "backup.restored": noteRestore,
} satisfies Partial<Handlers>;

function roleWithData(state: ClusterState, name: unknown): GroupRecord {
  const role = findGroup(state, name);
  if (!hasData(state, role)) throw invalid("group", `'${role.name}' has no disk, volume, database or virtual machine`);
  return role;
}

function requestTest({ state, stamp }: Configuring, command: CommandOf<"backup.test">): Reaction {
  const role = roleWithData(state, command.group);
  const work = { kind: "test", role: role.id, target: findBackupTarget(state, command.target).name } as const;
  const { retry: _over, ...task } = testOf(state, role.id) ?? { work };
  if (command.isScheduled === true && task.dueSinceWallMs !== undefined) return NO_REACTION;
  if (task.claim !== undefined)
    throw invalid("role", `a test of '${role.name}' is running on ${task.claim.node}. See: muster backup status`);
  const { refusals: _former, hasAgent, ...kept } = task.test ?? {};
  const test = {
    ...kept,
    ...(hasAgent && command.forgetAgent !== true && { hasAgent }),
    ...(command.isScheduled !== true && ({ isManual: true } as const)),
  };
  putTask(state, { ...task, work, dueSinceWallMs: task.dueSinceWallMs ?? stamp.wallTimeMs, test });
  return NO_REACTION;
}

function checkProof(value: unknown): Proof {
  const { resource, kind, text } = requireBag(value, "proofs") as unknown as Proof;
  if (!PROOF_KINDS.includes(kind)) throw invalid("proofs", `each is one of ${PROOF_KINDS.join(", ")}`);
  return { resource: checkProblem(requireText(resource, "proofs")), kind, text: checkProblem(text) };
}

function checkReport(value: unknown): RestoreReport {
  const { backup, tookMs, proofs } = requireBag(value, "restore") as unknown as RestoreReport;
  if (!Number.isSafeInteger(tookMs) || tookMs < 0) throw invalid("tookMs", "a whole number is required");
  return { backup: checkId(backup), tookMs, proofs: checkList(proofs, "proofs", checkProof, PROOFS_MAX) };
}

/**
 * Records a real restore in the role's test task. A restore proves nothing about the data, so the schedule and a
 * recorded failure stay as they are.
 */
function noteRestore({ state, stamp }: Configuring, command: CommandOf<"backup.restored">): Reaction {
  const { id: role } = roleWithData(state, command.group);
  const { name: target } = findBackupTarget(state, command.target);
  const report = checkReport({ backup: command.id, tookMs: command.tookMs, proofs: [] });
  const task: TestTask = testOf(state, role) ?? { work: { kind: "test", role, target } };
  putTask(state, {
    ...task,
    test: { ...task.test, restored: { ...report, atWallMs: stamp.wallTimeMs, by: "restore" } },
  });
  return NO_REACTION;
}

/** The task without its request. */
function concluded(task: TestTask, conclusion: NonNullable<TestProgress["conclusion"]>): TestTask {
  const { dueSinceWallMs: _due, claim: _claim, retry: _retry, test: progress = {}, ...rest } = task;
  const { isManual: _manual, refusals: _refusals, ...test } = progress;
  return { ...rest, test: { ...test, conclusion } };
}

/** Stops the tests that run or are due. @returns their number */
export function cancelTests({ state, stamp }: Configuring, isMeant: (task: TestTask) => boolean): number {
  const due = backupTasks(state).filter((task) => isTest(task) && task.dueSinceWallMs !== undefined && isMeant(task));
  for (const task of due as TestTask[])
    putTask(state, concluded(task, { how: "cancelled", atWallMs: stamp.wallTimeMs }));
  return due.length;
}

/** To be called when jobs have changed. */
export function cancelUnscheduledTests(configuring: Configuring): void {
  const scheduled = testSchedules(configuring.state);
  const isScheduled = ({ work }: TestTask): boolean =>
    scheduled.get(work.role)?.some(({ target }) => target === work.target) === true;
  cancelTests(configuring, (task) => task.test?.isManual !== true && !isScheduled(task));
}

/** The task has the last failure of any target. */
function withVerdicts({ failure: _former, ...task }: TestTask, verdicts: readonly TargetVerdict[]): TestTask {
  const { failure, atWallMs = 0 } = verdicts.findLast((one) => one.failure !== undefined) ?? {};
  return { ...task, ...(failure && { failure: { ...failure, atWallMs } }), test: { ...task.test, verdicts } };
}

function withVerdict(task: TestTask, verdict: Omit<TargetVerdict, "target">): TestTask {
  const { target } = task.work;
  const others = task.test?.verdicts?.filter((one) => one.target !== target) ?? [];
  return withVerdicts(task, [...others, { target, ...verdict }]);
}

/** For targets that get no further backups of the role, so that no test could clear a failure. */
export function forgetVerdicts(state: ClusterState, isOver: (role: GroupId, target: string) => boolean): void {
  for (const task of backupTasks(state).filter(isTest)) {
    const { verdicts = [] } = task.test ?? {};
    const kept = verdicts.filter(({ target }) => !isOver(task.work.role, target));
    if (kept.length < verdicts.length) putTask(state, withVerdicts(task, kept));
  }
}

/** As `backup.finish`, for a test. _postponed_ means that its node cannot run it now. */
export function finishTest(configuring: Configuring, task: TestTask, command: CommandOf<"backup.finish">): Reaction {
  const { state, stamp } = configuring;
  const { outcome, problem = "" } = command;
  const atWallMs = stamp.wallTimeMs;
  const { id, node, sinceWallMs } = task.claim!;
  const title = titleOfWork(state, task.work);
  const subject = `${taskKey(task.work)}/${task.work.target}`;
  const about = { group: state.tables.groups.get(task.work.role)!.name, subject };
  if (outcome === "failed") {
    const failure = { id, problem: `on ${node}, ${problem}` };
    const failed = withVerdict(concluded(task, { how: "failed", atWallMs }), { atWallMs, failure });
    putTask(state, failed);
    const text = `The ${title} has failed: ${failure.problem}.`;
    const next = commandForTest(state, failed);
    return (context) => (context.event("BackupTestFailed", { ...about, text, next }), null);
  }
  if (outcome !== "succeeded") return (noteSetback(configuring, task, command), NO_REACTION);
  const report = checkReport(command.restore);
  const { test, ...passed } = withVerdict(concluded(task, { how: "passed", atWallMs }), { atWallMs: sinceWallMs });
  const agent = report.proofs.some(({ kind }) => kind === "booted") && ({ hasAgent: true } as const);
  const restored = { ...report, atWallMs, by: "test" } as const;
  putTask(state, { ...passed, succeededAtWallMs: sinceWallMs, test: { ...test, ...agent, restored } });
  const proofs = report.proofs.map(({ resource, text }) => ` '${resource}': ${text}.`).join("");
  const text = `The ${title} has passed with ${report.backup}, in ${tookText(report.tookMs)}.${proofs}`;
  return (context) => (context.event("BackupTestPassed", { ...about, text }), null);
}

/** After a refusal the next node tries. When all have refused, a user gets their reasons, and a job waits an hour. */
function noteSetback(
  { state, stamp: { wallTimeMs } }: Configuring,
  { claim, ...task }: TestTask,
  { outcome, problem = "", isLastNode }: CommandOf<"backup.finish">,
): void {
  const attempts = (task.retry?.attempts ?? 0) + 1;
  const { refusals: earlier = [], ...test } = task.test ?? {};
  const others = earlier.filter(({ node }) => node !== claim!.node);
  const refusals = outcome === "postponed" ? [...others, { node: claim!.node, problem }] : earlier;
  const next = { ...task, test: { ...test, refusals } };
  const isRefused = outcome === "postponed" && isLastNode === true;
  if (!isRefused && (outcome === "postponed" || attempts < SETBACKS_MAX)) {
    const atWallMs = wallTimeMs + (outcome === "postponed" ? 0 : RETRY_MS.interrupted);
    const cause = outcome === "postponed" ? `on ${claim!.node}, ${problem}` : problem;
    return putTask(state, { ...next, retry: { attempts, atWallMs, problem: cause } });
  }
  const reasons = refusals.map((one) => `on ${one.node}, ${one.problem}`).join("; ");
  const why = (isRefused ? reasons : `it was interrupted again and again: ${problem}`).slice(0, PROBLEM_LENGTH_MAX);
  if (test.isManual) return putTask(state, concluded(task, { how: "unable", atWallMs: wallTimeMs, problem: why }));
  putTask(state, { ...task, test, retry: { attempts: 0, atWallMs: wallTimeMs + RETRY_MS.longest, problem: why } });
}
