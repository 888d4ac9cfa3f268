import { JOB_ROLES_MAX } from "../backups/records.ts";
import type { LastRestore } from "../backups/restore-tests.ts";
import { fullField, jobSettingFields, targetSettingFields } from "../commands/backups.ts";
import { as, data, flag, name, names, optional, secret, text } from "../commands/field.ts";
import { answer, procedure, subject } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";
import { cephFields } from "./disks.ts";
import { content, line, path, repeated, shownAs } from "./field.ts";

export interface BackupPasswordOutcome extends ProcedureOutcome {
  /** The password of the repository; "" = it was given, or this is a dry run. */
  readonly password: string;
}

export interface BackupTestOutcome extends ProcedureOutcome {
  /** The tests that have passed: of the role, and of the volumes that have its files. Empty if it has not waited. */
  readonly tests: readonly (LastRestore & { readonly role: string })[];
}

const target = shownAs("target", name("the target"));
const job = shownAs("job", name("the job"));
const credentials = {
  password: optional(secret(text("the password of the repository", 1_024))),
  environment: optional(
    as("environment-file", secret(content("lines of NAME=VALUE for restic, such as AWS_ACCESS_KEY_ID", 8_192))),
  ),
};
const scope = {
  all: optional(flag("all roles with data, also future ones, and the cluster's configuration")),
  roles: optional(names("these roles", JOB_ROLES_MAX)),
};

export const backupProcedures = {
  "backup target add": procedure({
    api: "POST /backup-target-additions",
    subject: null,
    description: "Add a restic repository, and create it if it does not exist",
    arguments: ["name", "repository"],
    fields: {
      name: name("its name"),
      repository: line("a directory that all nodes have, sftp:USER@HOST:/PATH, s3:https://HOST/BUCKET, or rest:URL"),
      ...credentials,
      ...targetSettingFields,
    },
    answers: answer<BackupPasswordOutcome>(),
    help: `Without a password, one is generated and printed. Examples:
  muster backup target add nas sftp:backup@nas:/backups/office
  muster backup target add cloud s3:https://s3.example.com/office --environment-file s3.env`,
  }),
  "backup target set": procedure({
    api: "PATCH /backup-targets/:target",
    subject: null,
    description: "Change the limits of a target, or the credentials that Muster uses for it",
    fields: { target, ...credentials, ...targetSettingFields },
    help: "To change the password of the repository, first run: restic key passwd",
  }),
  "backup target password": procedure({
    api: "POST /backup-targets/:target/password",
    subject: null,
    description: "Show the password of a target",
    fields: { target },
    answers: answer<BackupPasswordOutcome>(),
  }),
  "backup target adopt": procedure({
    api: "POST /backup-targets/:target/adopt",
    subject: null,
    description:
      "Make backups in a target this cluster's own: " +
      "the cluster then expires them, and reports any that go missing",
    fields: {
      target,
      fromCluster: optional(shownAs("cluster", name("whose backups, by name or id; default: the only one"))),
    },
    help: "Use it when this cluster replaces another for good, or after a target was removed and added again.",
  }),
  "backup target repair": procedure({
    api: "POST /backup-targets/:target/repair",
    subject: null,
    description: "Make a damaged target safe for new backups, and name those that are lost",
    fields: { target, acceptLoss: optional(flag("give up the backups that were reported as missing or damaged")) },
    waits: true,
    help: "Without --accept-loss, it deletes no backup.",
  }),
  "backup target remove": procedure({
    api: "DELETE /backup-targets/:target",
    subject: null,
    description: "Forget a target and its password. Its backups stay in the repository",
    fields: { target },
  }),
  "backup job add": procedure({
    api: "POST /backup-job-additions",
    subject: null,
    description: "Back up roles at certain times",
    fields: {
      name: name("its name"),
      target: optional(shownAs("target", name("default: the only target"))),
      ...scope,
      ...jobSettingFields,
    },
    help: `Without a --keep option, it keeps 7 daily and 4 weekly backups, and if hourly also 48 hours. Examples:
  muster backup job add nightly --target nas --all --at 02:00 --keep-daily 7 --keep-weekly 4
  muster backup job add often --target nas --roles files --at hourly`,
  }),
  "backup job set": procedure({
    api: "PATCH /backup-jobs/:job",
    subject: null,
    description: "Change the roles, times, retention or commands of a job",
    fields: { job, ...scope, ...jobSettingFields },
  }),
  "backup job remove": procedure({
    api: "DELETE /backup-jobs/:job",
    subject: null,
    description: "Remove a job. Its backups stay in the repository",
    fields: { job },
  }),
  "backup run": procedure({
    api: "POST /backup-runs",
    subject: null,
    description: "Make the backups of a job now",
    arguments: ["job"],
    fields: {
      job: optional(shownAs("job", name("default: all jobs"))),
      roles: optional(names("only these roles", JOB_ROLES_MAX)),
      full: fullField,
    },
    waits: true,
  }),
  "backup verify": procedure({
    api: "POST /backup-verifications",
    subject: null,
    description: "Read all data of a target back, and check them",
    arguments: ["target"],
    fields: { target: optional(shownAs("target", name("default: all targets"))) },
    waits: true,
  }),
  "backup test": procedure({
    api: "POST /backup-tests",
    subject: null,
    description: "Restore a role's newest backup as a copy without a network, check that the copy works, and remove it",
    arguments: ["role"],
    fields: {
      role: shownAs("role", name("the role")),
      target: optional(shownAs("target", name("the newest backup in this target; default: in any"))),
      forgetAgent: optional(flag("the guest no longer has the agent that answered in an earlier test")),
    },
    answers: answer<BackupTestOutcome>(),
    waits: true,
    help: `A guest boots until its agent answers, a database starts and passes its own check, and files are read.
The role is not touched. For a schedule: muster backup job set JOB --test-days 30`,
  }),
  "backup cancel": procedure({
    api: "POST /backup-cancellations",
    subject: null,
    description: "Stop the backups, tests and verifications that run or are due, until their next time",
    arguments: ["job"],
    fields: { job: optional(shownAs("job", name("only the backups of this job"))) },
  }),
  "backup delete": procedure({
    api: "DELETE /backups/:id",
    subject: null,
    description: "Delete one backup, and free its space",
    fields: {
      id: shownAs("id", name("as 'backup list' shows it")),
      fromCluster: optional(shownAs("cluster", name("for a backup of another cluster: its name or id"))),
    },
  }),
  "backup restore": procedure({
    api: "POST /backup-restores",
    subject: subject("role", "configuration", "as", "role"),
    description: "Restore a role, a copy of it, some of its files, or a whole cluster",
    arguments: ["role"],
    fields: {
      role: optional(shownAs("role", name("its name, or the last one if it was deleted"))),
      backup: optional(shownAs("id", name("the backup, as 'backup list' shows it; default: the newest"))),
      before: optional(shownAs("time", line("the newest backup from before this time: 2026-05-04T02:00, 02:00 or 3d"))),
      timeZone: optional(
        data<string>("the zone of `before`, if that names none; default: the node's", {
          type: "string",
          maxLength: 64,
        }),
      ),
      target: optional(shownAs("target", name("look only in this target"))),
      from: optional(shownAs("role", name("use the data of this other role"))),
      fromCluster: optional(shownAs("cluster", name("use the backups of the cluster with this name or id"))),
      inPlace: optional(flag("replace the role's present data, and keep them for 24 hours. It is stopped meanwhile")),
      as: optional(name("create a copy with this name, without addresses and network adapters")),
      path: optional(path("restore only this file or directory, and replace nothing")),
      all: optional(flag("restore the configuration, and every role that this cluster lacks, from one run")),
      map: optional(
        repeated(shownAs("old=new", line("give new roles other addresses, such as 10.0.0.0/24=10.9.0.0/24"))),
      ),
      pool: optional(shownAs("pool", name("create the disks of a new role or guest in this pool"))),
      volume: optional(line("put a new guest on this shared volume")),
      directory: optional(as("to", path("the directory for a new guest or replicated database, or for --path"))),
      rbdPool: optional(as("rbd", shownAs("pool", line("create the disks of a new guest in this Ceph pool")))),
      ...cephFields,
      allowIncomplete: optional(flag("continue although the backup lacks files, or some of them are damaged")),
    },
    help: `A role that does not exist is created again. Examples:
  muster backup restore db --as db-test
  muster backup restore db --in-place --backup 4f1c09ab
  muster backup restore files --path /srv/files/hr/plan.ods
  muster backup restore web --volume fast
  muster backup restore --all --before 2026-05-04T02:00
  muster backup restore --all --map 10.0.0.0/24=10.9.0.0/24 --dry-run`,
  }),
  "backup undo": procedure({
    api: "POST /former-data-returns",
    subject: subject("role", "configuration", "role"),
    description: "Bring back the data that a restore in place has replaced, and keep the present ones for 24 hours",
    arguments: ["role"],
    fields: {
      role: shownAs("role", name("the role")),
      id: optional(shownAs("id", name("the former data, as 'backup status' shows them; default: the newest"))),
      allowIncomplete: optional(flag("continue although some of the kept files were deleted or shortened")),
    },
  }),
  "backup discard": procedure({
    api: "POST /former-data-deletions",
    subject: subject("role", "running", "role"),
    description: "Delete the data that a restore in place has replaced. It can then no longer be undone",
    arguments: ["role"],
    fields: {
      role: shownAs("role", name("the role")),
      id: optional(shownAs("id", name("only these former data, as 'backup status' shows them; default: all"))),
    },
  }),
};
