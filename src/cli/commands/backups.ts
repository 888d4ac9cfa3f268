import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { methodText } from "../../model/backups/chains.ts";
import type { FormerDataView } from "../../model/backups/former-data.ts";
import { isRenewal, KEEP_RULES } from "../../model/backups/records.ts";
import { provenText, tookText } from "../../model/backups/restore-tests.ts";
import type { BackupJobView, BackupStatus, BackupTaskView, RoleBackupView } from "../../model/backups/views.ts";
import type { ListedBackup } from "../../model/backups/views.ts";
import type { RoleRestoreView } from "../../model/backups/views.ts";
import { same } from "../../model/identifiers.ts";
import type { BackupPasswordOutcome } from "../../model/procedures/backups.ts";
import { muster } from "../../model/text/quote.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { sleepMs } from "../../platform/clock.ts";
import { parseTime } from "../../platform/times.ts";
import { shownBackups } from "../backup-rows.ts";
import { asking, print } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { data, list, printNote, table } from "../output.ts";
import { defineOptions, printResult, procedureCommands, runProcedure } from "../procedures.ts";
import type { Adaptation, Options } from "../procedures.ts";
import { readRepositoryPassword } from "../secrets.ts";
import { zonedTime, listedTime } from "../times.ts";
import { backupFilesCommand } from "./backup-files.ts";
import { backupPruneCommand } from "./backup-prune.ts";

const PROGRESS_MS = 5_000;
const CONFIGURATION = "(configuration)";
const INCOMPLETE_EXIT_CODE = 1;

const withPasswordFile: Adaptation<never> = {
  replaces: ["password"],
  define: (command) => command.option("--password-file <file>", "the password of the repository; - for the input"),
  fields: ({ passwordFile: file }) =>
    file === undefined ? {} : { password: readRepositoryPassword(String(file), "--password-file") },
};

const withLocalTime: Adaptation<never> = {
  fields: ({ before }) => (before === undefined ? {} : { before: zonedTime(String(before), "--before") }),
};

export function backupCommands(program: Program): void {
  const backup = program.command("backup").description("back up and restore the data of roles, with restic");
  asking(backup.command("status").description("show the targets, the jobs, and each role's last backup")).action(
    showStatus,
  );
  asking(backup.command("list").argument("[role]", "only its backups"))
    .description("list the backups in all targets, and those that are missing")
    .option("--before <time>", "only those that began before this time, as for a restore")
    .option("--all", "show every row, also of more than 100 backups")
    .action(listBackups);
  backupFilesCommand(backup);
  const run = backup.command("run").argument("[job]", "default: all jobs");
  const readOptions = defineOptions(run, "backup run");
  run.action((job: string | undefined, options: Options) => runBackups({ job, ...readOptions(options) }, options));
  const test = backup.command("test").argument("<role>", "the role");
  const readTestOptions = defineOptions(test, "backup test");
  test.action((role: string, options: Options) => testBackup({ role, ...readTestOptions(options) }, options));
  backupPruneCommand(backup);
  backup.command("target").description("where backups are stored");
  backup.command("job").description("which roles are backed up, and when");
  procedureCommands(backup, {
    "backup target add": {
      ...withPasswordFile,
      print: (outcome, options) => printPassword(outcome, options, "Password: "),
    },
    "backup restore": withLocalTime,
    "backup target set": withPasswordFile,
    "backup target password": { print: (outcome, options) => printPassword(outcome, options, "") },
  });
}

function printPassword(outcome: BackupPasswordOutcome, options: ChangeOptions, label: string): void {
  printResult(outcome, options);
  if (options.json !== true && outcome.password !== "") data(`${label}${outcome.password}`);
}

async function runBackups(input: { readonly job: string | undefined }, options: Options): Promise<void> {
  const client = await connect(options);
  const answered = new AbortController();
  if (options.dryRun !== true && options.json !== true) void printProgress(client, input.job, answered.signal);
  await runProcedure(client, "backup run", input, options).finally(() => answered.abort());
}

async function printProgress(client: ClusterClient, job: string | undefined, answered: AbortSignal): Promise<void> {
  const printed = new Set<string>();
  for (await sleepMs(PROGRESS_MS, answered); !answered.aborted; await sleepMs(PROGRESS_MS, answered))
    for (const one of (await client.ask("backup status").catch(() => null))?.backups ?? []) {
      const isShown = one.state === "Running" || (one.state === "Waiting" && one.isBlocked);
      const line = `${one.role ?? CONFIGURATION}: ${one.state === "Running" ? stateOf(one) : one.reason}`;
      if (isShown && one.job === (job ?? one.job) && !answered.aborted && !printed.has(line)) printNote(line);
      printed.add(line);
    }
}

async function testBackup(input: { readonly role: string }, options: Options): Promise<void> {
  const client = await connect(options);
  const answered = new AbortController();
  if (options.dryRun !== true && options.json !== true) void printTestProgress(client, input.role, answered.signal);
  await runProcedure(client, "backup test", input, options).finally(() => answered.abort());
}

/** The test that runs may be that of the role's volume, or one that it waits for. */
async function printTestProgress(client: ClusterClient, role: string, answered: AbortSignal): Promise<void> {
  const printed = new Set<string>();
  for (await sleepMs(PROGRESS_MS, answered); !answered.aborted; await sleepMs(PROGRESS_MS, answered))
    for (const one of (await client.ask("backup status").catch(() => null))?.restores ?? []) {
      const isShown = one.state === "Running" || (same(one.role, role) && one.isBlocked);
      const line = `${one.role}: ${one.state === "Running" ? stateOf(one) : one.reason}`;
      if (isShown && !answered.aborted && !printed.has(line)) printNote(line);
      printed.add(line);
    }
}

function restoreRow(one: RoleRestoreView): string[] {
  const { role, last, testDays } = one;
  const restored = last && [listedTime(last.atWallMs), tookText(last.tookMs), last.backup, provenText(last)];
  const schedule = testDays === 0 ? "on request" : testDays === 1 ? "daily" : `every ${testDays} days`;
  return [role, schedule, stateOf(one), ...(restored ?? ["never", "-", "-", "-"])];
}

const timeText = (wallMs: number | null): string => (wallMs === null ? "-" : listedTime(wallMs));

function stateOf({ state, node, readBytes }: RoleBackupView | RoleRestoreView): string {
  return state === "Running" ? `Running on ${node}${readBytes ? `, ${roundedSize(readBytes)} done` : ""}` : state;
}

function retentionOf(job: BackupJobView): string {
  return list(KEEP_RULES.flatMap((rule) => (!job[rule] ? [] : `${job[rule]} ${rule.slice(4).toLowerCase()}`)));
}

function formerDataRow({ role, id, state, sinceWallMs, untilWallMs, usedBytes, places }: FormerDataView): string[] {
  const until =
    state === "kept" ? (untilWallMs === null ? "discarded by hand" : listedTime(untilWallMs)) : `(${state})`;
  return [role, id, listedTime(sinceWallMs), usedBytes === null ? "-" : roundedSize(usedBytes), until, list(places)];
}

function keptSnapshotRows({ role, job, keptSnapshot: kept }: RoleBackupView): string[][] {
  if (kept === undefined) return [];
  return [[kept.name, role!, job, kept.sizeBytes === undefined ? "not measured" : roundedSize(kept.sizeBytes)]];
}

function statusText(status: BackupStatus): string {
  const { targets, jobs, backups, unprotected, formerData, restores, prerequisites } = status;
  const section = (heading: string[], rows: string[][]): string[] => (rows.length === 0 ? [] : [table(heading, rows)]);
  const about = (what: string, { reason }: BackupTaskView): string[] => (reason === "" ? [] : [`${what}: ${reason}`]);
  const notes = [
    ...targets.flatMap(({ problems }) => problems.map(({ text, command }) => `${text}\nNext: ${command}`)),
    ...backups.flatMap((one) =>
      about(`${one.role ?? CONFIGURATION}${jobs.length > 1 ? ` (job ${one.job})` : ""}`, one),
    ),
    ...restores.flatMap((one) => about(`Test of ${one.role}`, one)),
    ...targets.flatMap(({ name, verification }) => about(`Verification of ${name}`, verification)),
    ...targets.flatMap(({ name, cleanup }) => about(`Cleanup of ${name}`, cleanup)),
    ...(unprotected.length === 0 ? [] : [`No job backs up: ${list(unprotected)}`]),
    ...(jobs.length === 0
      ? [`To set up backups: ${muster`backup ${targets.length === 0 ? "target" : "job"} add --help`}`]
      : []),
  ];
  return [
    ...section(
      ["TARGET", "REPOSITORY", "BANDWIDTH", "LAST VERIFIED"],
      targets.map(({ name, repository, bandwidth, verification, appendOnly, isDamaged }) => [
        name,
        appendOnly ? `${repository} (append-only)` : repository,
        bandwidth === 0 ? "-" : `${bandwidth} MiB/s`,
        isDamaged ? "damaged" : verification.hasFailed ? "failed" : timeText(verification.succeededAtWallMs),
      ]),
    ),
    ...section(
      ["JOB", "TARGET", "ROLES", "AT (NODE TIME)", "KEEPS", "NEXT"],
      jobs.map((job) => [
        job.name,
        job.target,
        job.roles === null ? "all" : list(job.roles),
        list(job.at),
        `${retentionOf(job)}${job.alwaysFull === true ? " (always full)" : ""}`,
        timeText(job.nextAtWallMs),
      ]),
    ),
    ...section(
      ["ROLE", "JOB", "STATE", "LAST BACKUP", "ID", "SIZE", "CONSISTENCY"],
      backups.map(({ last, ...one }) => [
        one.role ?? CONFIGURATION,
        one.job,
        stateOf({ ...one, last }),
        timeText(one.succeededAtWallMs),
        ...(last === null ? ["-", "-", "-"] : [last.id, roundedSize(last.sizeBytes), last.consistency]),
      ]),
    ),
    ...section(["KEPT SNAPSHOT", "OF", "JOB", "SPACE"], backups.flatMap(keptSnapshotRows)),
    ...section(["ROLE", "TESTED", "TEST", "LAST RESTORED", "TOOK", "ID", "BY"], restores.map(restoreRow)),
    ...section(["FORMER DATA OF", "ID", "REPLACED", "SPACE", "KEPT UNTIL", "PLACE"], formerData.map(formerDataRow)),
    ...section(
      ["ROLE", "NEEDS, AND NO BACKUP HAS"],
      jobs.length === 0 ? [] : prerequisites.map(({ role, needs }) => [role, needs.join("; ")]),
    ),
    ...(notes.length === 0 ? [] : [notes.join("\n")]),
  ].join("\n\n");
}

async function showStatus(options: CommonOptions): Promise<void> {
  const status = await (await connect(options)).ask("backup status");
  print(
    options,
    status,
    () => statusText(status),
    () => status.jobs.map(({ name }) => name),
  );
}

function roleText({ role, roleNow, hasRole, ownership }: ListedBackup): string {
  if (roleNow === null) return CONFIGURATION;
  if (ownership === "own" && !hasRole) return `${roleNow} (deleted)`;
  return roleNow === role ? roleNow : `${roleNow} (was ${role})`;
}

function conditionText({ state, ownership }: ListedBackup): string {
  return ownership === "own" ? state : `${state}, ${ownership}`;
}

interface ListOptions extends CommonOptions {
  readonly before?: string;
  readonly all?: boolean;
}

async function listBackups(role: string | undefined, options: ListOptions): Promise<void> {
  const beforeWallMs = options.before === undefined ? Infinity : parseTime(options.before, "--before");
  const client = await connect(options);
  const [{ id }, all] = await Promise.all([client.ask("cluster show"), client.ask("backup list")]);
  const namesOf = (one: ListedBackup) => (one.hasRole ? [one.roleNow] : [one.roleNow, one.role]);
  const backups = all.backups.filter(
    (one) => one.atWallMs < beforeWallMs && (role === undefined || namesOf(one).some((name) => same(name ?? "", role))),
  );
  const hasGuests = backups.some(methodText);
  const isTable = options.json !== true && (options.output ?? "table") === "table";
  const shown = isTable && options.all !== true ? shownBackups(backups) : backups;
  const rows = shown.map((one) => [
    one.id,
    roleText(one),
    listedTime(one.atWallMs),
    roundedSize(one.sizeBytes),
    one.consistency,
    `${conditionText(one)}${isRenewal(one) ? ", made after a loss" : ""}`,
    one.target,
    one.clusterId === id ? one.job : `${one.job} of cluster '${one.clusterName ?? one.clusterId}'`,
    ...(hasGuests ? [methodText(one) || "-"] : []),
  ]);
  const heading = [
    "ID",
    "ROLE",
    "TIME",
    "SIZE",
    "CONSISTENCY",
    "STATE",
    "TARGET",
    "JOB",
    ...(hasGuests ? ["KIND"] : []),
  ];
  const problems = [...all.problems, ...(all.unreadable ?? [])];
  const none =
    problems.length > 0 || options.before !== undefined
      ? "No backup was found."
      : "There are no complete backups. See: muster backup status";
  print(
    options,
    { ...all, backups },
    () => (rows.length === 0 ? none : table(heading, rows)),
    () => backups.map((one) => one.id),
  );
  if (shown.length < backups.length)
    printNote(
      `${backups.length - shown.length} older backups are not shown. Name a role, or add --before TIME or --all.`,
    );
  for (const one of options.json === true ? [] : backups)
    if (one.state === "damaged") printNote(`Backup ${one.id} is damaged: ${one.problem}.`);
  for (const problem of problems) printNote(problem);
  if (problems.length > 0) process.exitCode = INCOMPLETE_EXIT_CODE;
}
