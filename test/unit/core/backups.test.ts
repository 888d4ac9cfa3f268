import assert from "node:assert/strict";
import { test } from "node:test";
import { expiredBackups } from "../../../src/core/backups/retention.ts";
import { changesBackTo, describeBackup } from "../../../src/core/documents/cluster-backup.ts";
import { configurationAfterRoles } from "../../../src/core/documents/cluster-restore.ts";
import * as core from "../../../src/core/index.ts";
import { manifestTags, partTags, readCatalogue } from "../../../src/model/backups/catalogue.ts";
import type { ResticSnapshot } from "../../../src/model/backups/catalogue.ts";
import { DAY_MS, OVERDUE_AFTER_MS, SETBACKS_MAX, taskKey } from "../../../src/model/backups/records.ts";
import type { BackupOutcome, BackupTask } from "../../../src/model/backups/records.ts";
import type { StoredBackup } from "../../../src/model/backups/views.ts";
import type { ClusterBackup } from "../../../src/model/cluster-backup.ts";
import type { CommandOf } from "../../../src/model/commands/index.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";
import { Driver } from "./driver.ts";

const HOUR_MS = 3_600_000;
const FIGURES = { id: "", consistency: "application", sizeBytes: 1, addedBytes: 1, note: "" } as const;

/** A cluster with the target `nas`, whose nodes claim tasks when the test lets them. */
class Rig {
  readonly driver = Driver.started(3);
  #attempts = 0;

  constructor(job: Partial<CommandOf<"backupjob.create">> = {}) {
    this.driver.do({ verb: "backuptarget.create", name: "nas", repository: "/mnt/nas", password: "x", verifyDays: 0 });
    this.driver.do({ verb: "backupjob.create", name: "nightly", target: "nas", roles: null, at: [], ...job });
  }

  get state() {
    return this.driver.state;
  }

  /** The time in the stamps of the driver. */
  get wallMs(): number {
    this.driver.do({ verb: "backuptarget.set", target: "nas" });
    return core.events(this.state).at(-1)!.wallTimeMs;
  }

  get problems(): string {
    return core
      .describeHealth(this.state, null)
      .broken.map(({ text }) => text)
      .join(" ");
  }

  database(name: string, node = "node2"): void {
    const privateProperties = {
      CommandLine: "/bin/postgres",
      DatabaseServer: "postgresql",
      DataDirectory: `/srv/${name}`,
    };
    this.driver.do({ verb: "group.create", name });
    this.driver.do({
      verb: "resource.create",
      name: `${name} database`,
      group: name,
      type: "Generic Application",
      privateProperties,
    });
    this.driver.do({ verb: "group.online", group: name, node });
  }

  /** Has a node claim its next task. node1 is the orderer. */
  claim(node: string): BackupTask | null {
    const next = core.nextBackupTask(this.state, { name: node, isOrderer: node === "node1" }, this.wallMs);
    if (next === null) return null;
    const [id, incarnation] = [(++this.#attempts).toString(16).padStart(8, "0"), core.incarnationOf(this.state, node)!];
    this.driver.do({ verb: "backup.begin", task: taskKey(next.work), id, node, incarnation });
    return core.taskOf(this.state, next.work);
  }

  finish({ work, claim }: BackupTask, outcome: BackupOutcome = "succeeded"): void {
    const problem = outcome === "succeeded" ? {} : { problem: "the target is full" };
    this.driver.do({ verb: "backup.finish", task: taskKey(work), id: claim!.id, outcome, backup: FIGURES, ...problem });
  }

  sendDuties(): string[] {
    const { wallMs } = this;
    const duties = core.backupDuties(this.state, wallMs, () => wallMs + DAY_MS);
    for (const duty of duties) this.driver.do(duty);
    return duties.map(({ verb }) => verb);
  }

  stateOf(role: string | null): string {
    return core.describeBackupStatus(this.state).backups.find((one) => one.role === role)!.state;
  }

  eventCount(code: number): number {
    return core.events(this.state).filter((event) => event.code === code).length;
  }
}

test("a job for all roles covers the configuration and future roles, each on its own node", () => {
  const rig = new Rig({ at: ["02:00"] });
  assert.deepEqual(rig.sendDuties(), ["backupjob.schedule"]);
  rig.database("db");
  rig.driver.role("stateless");
  assert.deepEqual([rig.sendDuties(), rig.stateOf("db")], [[], "None"]);
  rig.driver.wait(DAY_MS + 1);
  rig.sendDuties();
  const [configuration, role] = [rig.claim("node1")!, rig.claim("node2")!];
  assert.deepEqual([configuration.work.kind, role.work.kind, rig.claim("node3")], ["backup", "backup", null]);
  rig.finish(configuration);
  assert.equal(rig.claim("node1"), null, "the cleanup waits for the other backup");
  rig.finish(role);
  const cleanup = rig.claim("node1")!;
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  assert.deepEqual([cleanup.work.kind, rig.claim("node2")], ["cleanup", null]);
  const late = { task: taskKey(role.work), id: "0000ffff", node: "node2", incarnation: 1 };
  rig.driver.refused({ verb: "backup.begin", ...late }, "MUSTER_INVALID_ARGUMENT");
});

test("a request during a backup gets another one", () => {
  const rig = new Rig();
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  const first = rig.claim("node1")!;
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  rig.finish(first);
  assert.equal(rig.stateOf(null), "Waiting");
});

test("the backup of a lost node is repeated on the next, after its snapshots are removed", () => {
  const rig = new Rig();
  rig.database("db");
  rig.driver.do({ verb: "backupjob.run", job: "nightly", roles: ["db"] });
  const lost = rig.claim("node2")!;
  rig.driver.down(2);
  rig.driver.wait(60_000);
  assert.equal(core.viewOfAttempt(rig.state, lost.work, "node2"), null);
  assert.deepEqual(rig.sendDuties(), ["backup.finish"]);
  const zombie = { task: taskKey(lost.work), id: lost.claim!.id, outcome: "succeeded", backup: FIGURES } as const;
  rig.driver.refused({ verb: "backup.finish", ...zombie }, "MUSTER_INVALID_ARGUMENT");
  rig.driver.wait(5_000);
  const node = core.describeRole(rig.state, "db").ownerNode!;
  for (const kind of ["sweep", "backup"]) {
    const task = rig.claim(node)!;
    assert.equal(task.work.kind, kind);
    rig.finish(task);
  }
  assert.deepEqual([rig.stateOf("db"), rig.eventCount(20271)], ["Succeeded", 0]);
});

test("a failure is reported once and until a success, and a lock only when it has lasted", () => {
  for (const [outcome, attempts] of [
    ["failed", 1],
    ["postponed", SETBACKS_MAX],
  ] as const) {
    const rig = new Rig();
    rig.driver.do({ verb: "backupjob.run", job: "nightly" });
    for (let attempt = 1; attempt <= attempts + 2; attempt++) {
      rig.finish(rig.claim("node1")!, outcome);
      assert.equal(rig.claim("node1"), null);
      assert.equal(/does not work.*on node1, the target is full/.test(rig.problems), attempt >= attempts);
      rig.driver.wait(HOUR_MS);
    }
    rig.finish(rig.claim("node1")!);
    assert.deepEqual([rig.problems, rig.eventCount(20271)], ["", 1]);
  }
});

test("a backup that cannot begin becomes overdue, unless its role was stopped", () => {
  const rig = new Rig();
  rig.database("db");
  rig.driver.do({ verb: "group.offline", group: "db" });
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  rig.driver.wait(OVERDUE_AFTER_MS);
  assert.deepEqual(rig.sendDuties(), ["backup.overdue"]);
  assert.deepEqual([rig.stateOf(null), rig.stateOf("db")], ["Overdue", "Waiting"]);
  assert.match(rig.problems, /configuration \(job nightly\) is overdue/);
  assert.match(core.describeHealth(rig.state, null).maintenance![0]!.text, /due for the stopped role 'db'/);
});

test("no backup reads a role that a restore may have left half replaced", () => {
  const rig = new Rig();
  rig.database("db");
  rig.driver.do({ verb: "backupjob.run", job: "nightly", roles: ["db"] });
  const plan = { activity: { name: "backup restore", subject: "db" }, token: "t" } as const;
  rig.driver.do({
    verb: "procedure.begin",
    ...plan,
    node: "node3",
    incarnation: core.incarnationOf(rig.state, "node3")!,
  });
  assert.equal(rig.claim("node2"), null);
  rig.driver.do({ verb: "operation.finish", id: 1, status: "failed", result: "Lost.", isInterrupted: true });
  assert.equal(rig.claim("node2"), null);
  rig.driver.do({ verb: "operation.dismiss", operation: "1" });
  assert.notEqual(rig.claim("node2"), null);
});

test("backups that follow each other keep a cleanup waiting for only a day", () => {
  const rig = new Rig();
  const kinds = Array.from({ length: 27 }, () => {
    rig.driver.do({ verb: "backupjob.run", job: "nightly" });
    const task = rig.claim("node1")!;
    rig.driver.wait(HOUR_MS);
    rig.finish(task);
    return task.work.kind;
  });
  assert.equal(kinds.indexOf("cleanup"), 25);
});

test("a cleanup that keeps failing goes before each backup only once, also for a node whose clock is ahead", () => {
  const rig = new Rig();
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  rig.finish(rig.claim("node1")!);
  rig.finish(rig.claim("node1")!, "failed");
  rig.driver.wait(DAY_MS);
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  const cleanup = rig.claim("node1")!;
  assert.equal(cleanup.work.kind, "cleanup");
  rig.finish(cleanup, "failed");
  const next = core.nextBackupTask(rig.state, { name: "node1", isOrderer: true }, rig.wallMs + 2 * HOUR_MS);
  assert.equal(next?.work.kind, "backup");
});

test("a task that pauses on a node lets its other tasks begin", () => {
  const rig = new Rig();
  for (const role of ["a", "b"]) rig.database(role);
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  const failed = rig.claim("node2")!;
  rig.finish(failed, "failed");
  const isPausing = ({ failure }: BackupTask) => failure?.id === failed.claim!.id;
  const next = core.nextBackupTask(rig.state, { name: "node2", isOrderer: false, isPausing }, rig.wallMs + HOUR_MS);
  assert.equal(next?.work.kind, "backup");
  assert.notEqual(taskKey(next.work), taskKey(failed.work));
});

test("a target is verified after its first backup, and then by its interval", () => {
  const rig = new Rig();
  rig.driver.do({ verb: "backuptarget.set", target: "nas", verifyDays: 7 });
  assert.deepEqual(rig.sendDuties(), []);
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  rig.finish(rig.claim("node1")!);
  assert.deepEqual(rig.sendDuties(), ["backup.verify"]);
  rig.finish(rig.claim("node1")!);
  const verification = rig.claim("node1")!;
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  rig.finish(rig.claim("node1")!);
  rig.finish(verification);
  rig.driver.wait(6 * DAY_MS);
  assert.deepEqual(rig.sendDuties(), []);
  rig.driver.wait(DAY_MS);
  assert.deepEqual(rig.sendDuties(), ["backup.verify"]);
});

test("a deleted role leaves its jobs, and a restore of the configuration brings targets and jobs back", () => {
  const rig = new Rig();
  rig.database("db");
  rig.database("other");
  rig.driver.do({ verb: "backupjob.set", job: "nightly", roles: ["db", "other"] });
  rig.driver.do({ verb: "backupjob.run", job: "nightly" });
  rig.driver.do({ verb: "group.delete", group: "other", force: true });
  assert.deepEqual(
    [core.describeBackupStatus(rig.state).jobs[0]!.roles, core.backupTasks(rig.state).length],
    [["db"], 1],
  );
  const empty = Driver.started(3);
  for (const command of core.changesBackTo(empty.state, core.describeBackup(rig.state), { deletes: false }).commands)
    empty.do(command);
  assert.deepEqual(core.describeBackup(empty.state).backups, core.describeBackup(rig.state).backups);
});

test("roles without a job, and targets on the cluster itself, are risks", () => {
  const { state, driver } = new Rig();
  assert.deepEqual(core.backupRisks(state), []);
  const own = ["/ClusterStorage/data/backups", "sftp:root@node2:/backups", "s3:http://NODE3.example.com:9000/b"];
  for (const repository of own) assert.notEqual(core.whyTargetIsAtRisk(state, "t", repository), null, repository);
  assert.equal(core.whyTargetIsAtRisk(state, "t", "sftp://backup@nas:22//node2"), null);
  for (const repository of ["relative", "sftp:-oProxyCommand=true:/x", "s3:https://user:password@host/b"])
    driver.refused({ verb: "backuptarget.create", name: "t", repository, password: "x" }, "MUSTER_INVALID_ARGUMENT");
});

// ---- the repository -------------------------------------------------------------

function stored(number: number, atWallMs: number, more: Partial<StoredBackup> = {}): StoredBackup {
  const id = String(number).padStart(8, "0");
  return {
    id,
    target: "nas",
    clusterId: "c",
    job: "nightly",
    role: "a, b",
    atWallMs,
    consistency: "crash",
    sizeBytes: 1,
    ...more,
  };
}

function snapshotsOf(backup: StoredBackup): ResticSnapshot[] {
  const tags = [partTags(backup, 0), partTags(backup, 1), manifestTags(backup, 2)];
  return tags.map((one, at) => ({ id: `${backup.id}-${at}`, tags: one }));
}

test("a backup is complete only with its manifest and every part", () => {
  const backup = stored(1, 5);
  const all = snapshotsOf(backup);
  assert.ok(all.every(({ tags }) => tags!.every((tag) => !tag.includes(","))));
  const foreign = [
    { id: "x", tags: null },
    { id: "y", tags: ["muster", "backup=%"] },
  ];
  assert.deepEqual(readCatalogue("nas", [...foreign, ...all.toReversed()]), [
    { id: backup.id, clusterId: "c", backup, snapshots: all.map(({ id }) => id) },
  ]);
  for (const at of all.keys()) assert.equal(readCatalogue("nas", all.toSpliced(at, 1))[0]!.backup, null);
});

test("retention keeps days, weeks and months, and the night before a backup by hand", () => {
  const nights = Array.from({ length: 70 }, (_, day) => stored(day, Date.UTC(2026, 0, 1 + day, 2)));
  const backups = [...nights, stored(99, Date.UTC(2026, 2, 11, 10))];
  const expired = expiredBackups(backups, { keepLast: 0, keepDaily: 3, keepWeekly: 3, keepMonthly: 3 });
  const kept = backups
    .filter((one) => !expired.includes(one))
    .map((one) => new Date(one.atWallMs).toISOString().slice(5, 13));
  assert.deepEqual(kept, [
    "01-31T02",
    "02-28T02",
    "03-01T02",
    "03-08T02",
    "03-09T02",
    "03-10T02",
    "03-11T02",
    "03-11T10",
  ]);
});

// ---- restores -------------------------------------------------------------------

test("a copy shares no file, identity or network with its original", () => {
  const { state } = Driver.started(3);
  const guest = {
    Uuid: "00000000-0000-4000-8000-000000000001",
    MachineType: "pc-q35-7.2",
    StateDirectory: "/srv/web/web",
    Disks: [
      "a source=/srv/web/web/a.qcow2 format=qcow2 slot=8",
      "b source=rbd:rbd/b slot=9",
      "c source=/iso/c media=cdrom slot=10",
    ],
    Networks: ["net0 bridge=br0 mac=52:54:00:00:00:01 slot=11"],
  };
  const resources = {
    data: { type: "Physical Disk", properties: { MountPoint: "/srv/web" } },
    "web address": { type: "IP Address" },
    "web machine": { type: "Virtual Machine", needs: "[data] and [web address]", properties: guest },
  };
  const fresh = { uuid: guest.Uuid.replace(/1$/, "2"), dataId: "d", credential: "own key" };
  const { document } = core.destinationAsCopy(state, { resources }, { from: "web", to: "old" }, fresh);
  assert.deepEqual(Object.keys(document.resources!), ["old-data", "old machine"]);
  const { needs, properties } = document.resources!["old machine"]!;
  const { uuid, networks, disks, stateDirectory } = vmSpecOf(properties!);
  assert.deepEqual([needs, uuid, networks, stateDirectory], ["([old-data])", fresh.uuid, [], "/srv/old/old"]);
  assert.deepEqual(
    disks.map(({ source }) => source),
    ["/srv/old/old/a.qcow2", "rbd:rbd/old-b", "/iso/c"],
  );
});

test("a restored copy of a replicated role has its own key", () => {
  const resources = { db: { type: "PostgreSQL Server", properties: { Directory: "/srv/db", Credential: "original" } } };
  const fresh = { uuid: "", dataId: "d", credential: "own key" };
  const { document } = core.destinationAsCopy(new Rig().state, { resources }, { from: "db", to: "old" }, fresh);
  assert.equal(Object.values(document.resources!)[0]!.properties!["Credential"], "own key");
});

test("a new cluster keeps its own witness and fence agents when the configuration is restored", () => {
  const [old, fresh] = [new Rig(), new Rig()];
  old.driver.do({ verb: "node.set", node: "node2", properties: { FenceAgent: "fence_ipmilan" } });
  fresh.driver.do({ verb: "node.set", node: "node1", properties: { FenceAgent: "fence_redfish" } });
  const kept = describeBackup(old.state);
  const saved = { ...kept, document: { ...kept.document, witness: { kind: "daemon" } } } as ClusterBackup;
  const { witness, nodes = {} } = configurationAfterRoles(fresh.state, saved, []).document;
  assert.deepEqual([witness, nodes["node2"]?.properties ?? {}], [undefined, {}]);
  const { commands } = changesBackTo(fresh.state, configurationAfterRoles(fresh.state, saved, []), { deletes: false });
  assert.doesNotMatch(JSON.stringify(commands), /Fence|witness/);
});
