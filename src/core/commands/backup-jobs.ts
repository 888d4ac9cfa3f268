import { BACKUP_NAME, BANDWIDTH_MAX } from "../../model/backups/records.ts";
import { DEFAULT_TIME, JOB_ROLES_MAX, JOB_TIMES_MAX } from "../../model/backups/records.ts";
import { KEEP_MAX, KEEP_RULES, plainRepository, VERIFY_DAYS, whyNoRepository } from "../../model/backups/records.ts";
import type { BackupJobRecord, BackupTargetRecord } from "../../model/backups/records.ts";
import { TEST_DAYS_MAX } from "../../model/backups/restore-tests.ts";
import { canonicalTimes, defaultRetention, isJobTime, NO_RULES } from "../../model/backups/times.ts";
import { beyond, invalid, MusterError } from "../../model/errors.ts";
import { limits } from "../../model/limits.ts";
import type { Limit } from "../../model/limits.ts";
import { muster } from "../../model/text/quote.ts";
import { holdersOfData } from "../backups/sources.ts";
import { backupJobs, backupTargets, backupTasks, findBackupJob, findBackupTarget } from "../state/backups.ts";
import { roleOf } from "../state/instances.ts";
import { feedsStandby, isTargetOfPairing } from "../state/pairing.ts";
import { findGroup, requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { forgetInventory } from "./backup-findings.ts";
import { changeInventory } from "./backup-records.ts";
import { requestTask } from "./backup-requests.ts";
import { dropTasks, endChain } from "./backup-tasks.ts";
import { forgetVerdicts } from "./backup-tests.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

/** Commands that configure the targets and jobs of backups. */

export const backupJobsHandlers = {
  "backuptarget.create": createTarget,
  "backuptarget.set": ({ state }, command) =>
    putTarget(state, findBackupTarget(state, command.target), command, "changed"),
  "backuptarget.delete": deleteTarget,
  "backupjob.create": createJob,
  "backupjob.set": setJob,
  "backupjob.delete": deleteJob,
} satisfies Partial<Handlers>;

function changed(text: string): Reaction {
  return (context) => (logChanged(context, null, text), null);
}

function freeName(table: { has(key: string): boolean; size: number }, value: unknown, limit: Limit) {
  const name = requireText(value, "name");
  if (!BACKUP_NAME.test(name)) throw invalid("name", "use up to 40 small letters, digits, '_', '.' and '-'");
  if (table.has(name)) throw new MusterError("MUSTER_NAME_IN_USE", { field: "name", name });
  if (table.size >= limit.max) throw beyond(limit);
  return name;
}

function wholeNumber(value: number, field: string, maximum: number): number {
  if (Number.isSafeInteger(value) && value >= 0 && value <= maximum) return value;
  throw invalid(field, `a whole number from 0 to ${maximum} is required`);
}

function anyText(value: unknown, field: string): string {
  if (typeof value !== "string") throw invalid(field, "a text is required");
  return value;
}

function createTarget({ state }: Configuring, command: CommandOf<"backuptarget.create">): Reaction {
  const name = freeName(state.tables.backupTargets, command.name, limits.backupTargets);
  const repository = plainRepository(requireText(command.repository, "repository"));
  const other = backupTargets(state).find((one) => one.repository === repository);
  const problem = other === undefined ? whyNoRepository(repository) : `it is already the target '${other.name}'`;
  if (problem !== null) throw invalid("repository", problem);
  const empty = { name, repository, password: "", bandwidth: 0, verifyDays: VERIFY_DAYS.default };
  changeInventory(state, name, { isImported: true });
  return putTarget(state, empty, command, "added");
}

function putTarget(state: ClusterState, before: BackupTargetRecord, given: Partial<BackupTargetRecord>, what: string) {
  const { password = before.password, environment, bandwidth = before.bandwidth } = given;
  const { appendOnly: wasAppendOnly, deletions, ...kept } = before;
  state.tables.backupTargets.put(before.name, {
    ...kept,
    ...((given.appendOnly ?? wasAppendOnly) === true ? { appendOnly: true } : deletions && { deletions }),
    password: requireText(password, "password"),
    ...(environment !== undefined && { environment: anyText(environment, "environment") }),
    bandwidth: wholeNumber(bandwidth, "bandwidth", BANDWIDTH_MAX),
    verifyDays: wholeNumber(given.verifyDays ?? before.verifyDays, "verifyDays", VERIFY_DAYS.maximum),
  });
  return changed(`Backup target '${before.name}' was ${what}.`);
}

function deleteTarget(configuring: Configuring, command: CommandOf<"backuptarget.delete">): Reaction {
  const { state } = configuring;
  const { name } = findBackupTarget(state, command.target);
  const user = backupJobs(state).find(({ target }) => target === name);
  if (user !== undefined)
    throw invalid("target", `a job uses it. First run: ${muster`backup job remove ${user.name}`}`);
  if (isTargetOfPairing(state, name)) throw invalid("target", "the standby uses it. See: muster standby show");
  dropTasks(configuring, (work) => "target" in work && work.target === name);
  forgetVerdicts(state, (_role, target) => target === name);
  state.tables.backupTargets.remove(name);
  const closeIncident = forgetInventory(state, name);
  return (context) => (changed(`Backup target '${name}' was removed.`)(context), closeIncident(context));
}

function createJob({ state }: Configuring, command: CommandOf<"backupjob.create">): Reaction {
  const name = freeName(state.tables.backupJobs, command.name, limits.backupJobs);
  if (command.roles === undefined) throw invalid("roles", "give --all or --roles");
  const hasRule = KEEP_RULES.some((rule) => command[rule] !== undefined);
  const job = {
    ...(hasRule ? NO_RULES : defaultRetention(checkTimes(command.at ?? []))),
    name,
    target: findBackupTarget(state, command.target).name,
    roles: null,
    at: [DEFAULT_TIME],
    before: "",
    after: "",
    nextAtWallMs: null,
  };
  putJob(state, job, command);
  return changed(`Backup job '${name}' was added.`);
}

function setJob(configuring: Configuring, command: CommandOf<"backupjob.set">): Reaction {
  const before = findBackupJob(configuring.state, command.job);
  const job = putJob(configuring.state, before, command);
  if (job.roles !== null && feedsStandby(configuring.state, job.name))
    throw invalid("roles", "this job feeds the standby, which needs all roles");
  if (KEEP_RULES.some((rule) => (job[rule] ?? 0) < (before[rule] ?? 0)))
    requestTask(configuring, { kind: "cleanup", target: job.target });
  for (const { work } of job.alwaysFull === true ? backupTasks(configuring.state) : [])
    if (work.kind === "backup" && work.job === job.name) endChain(configuring, work, "first");
  return changed(`Backup job '${job.name}' was changed.`);
}

function putJob(state: ClusterState, before: BackupJobRecord, given: Partial<BackupJobRecord>): BackupJobRecord {
  const rules = KEEP_RULES.map(
    (rule) => [rule, wholeNumber(given[rule] ?? before[rule] ?? 0, rule, KEEP_MAX)] as const,
  );
  if (rules.every(([, count]) => count === 0)) throw invalid("keepLast", "at least one rule must keep a backup");
  const { alwaysFull, testDays: formerDays = 0, ...kept } = before;
  const testDays = wholeNumber(given.testDays ?? formerDays, "testDays", TEST_DAYS_MAX);
  const { keepHourly, ...rest } = {
    ...kept,
    ...((given.alwaysFull ?? alwaysFull) === true && { alwaysFull: true }),
    ...(testDays > 0 && { testDays }),
    ...Object.fromEntries(rules),
    ...(given.roles !== undefined && { roles: given.roles === null ? null : checkRoles(state, given.roles) }),
    ...(given.at !== undefined && { at: checkTimes(given.at), nextAtWallMs: null }),
    before: anyText(given.before ?? before.before, "before"),
    after: anyText(given.after ?? before.after, "after"),
  };
  const job = { ...rest, ...(keepHourly ? { keepHourly } : {}) };
  state.tables.backupJobs.put(job.name, job);
  return job;
}

function checkRoles(state: ClusterState, names: readonly string[]): string[] {
  if (!Array.isArray(names) || names.length === 0 || names.length > JOB_ROLES_MAX)
    throw invalid("roles", `name 1 to ${JOB_ROLES_MAX} roles`);
  const roles = names.map((name) => state.tables.groups.get(roleOf(findGroup(state, name, "roles")))!);
  const empty = roles.find((role) => holdersOfData(state, role).length === 0);
  if (empty !== undefined) throw invalid("roles", `'${empty.name}' has no disk, volume, database or virtual machine`);
  return [...new Set(roles.map(({ id }) => id))];
}

function checkTimes(times: readonly string[]): string[] {
  if (!Array.isArray(times) || times.length > JOB_TIMES_MAX || !times.every(isJobTime))
    throw invalid("at", `give up to ${JOB_TIMES_MAX} times, such as 02:00,14:30. For every hour: hourly, or *:15`);
  return canonicalTimes(times);
}

function deleteJob({ state }: Configuring, command: CommandOf<"backupjob.delete">): Reaction {
  const { name } = findBackupJob(state, command.job);
  if (feedsStandby(state, name)) throw invalid("job", "it feeds the standby. See: muster standby unpair --help");
  state.tables.backupJobs.remove(name);
  return changed(`Backup job '${name}' was removed.`);
}
