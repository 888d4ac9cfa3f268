import assert from "node:assert/strict";
import { test } from "node:test";
import { withIsolatedCommand } from "../../../src/core/backups/copy-isolation.ts";
import * as core from "../../../src/core/index.ts";
import { DAY_MS, RETRY_MS, taskKey } from "../../../src/model/backups/records.ts";
import type { BackupOutcome, BackupTask } from "../../../src/model/backups/records.ts";
import type { Proof, TestWork } from "../../../src/model/backups/restore-tests.ts";
import { Driver } from "./driver.ts";

const NODES = ["node1", "node2", "node3"];
const FIGURES = { id: "", consistency: "application", sizeBytes: 1, addedBytes: 1, note: "" } as const;
const TEST_FAILED = 20_277;

/** Three nodes, with the databases `db` on node1 and `shop` on node2. Each has one backup. */
class Rig {
  readonly driver = Driver.started(3);
  #attempts = 0;

  constructor(testDays = 0) {
    const { driver } = this;
    driver.do({ verb: "backuptarget.create", name: "nas", repository: "/mnt/nas", password: "x", verifyDays: 0 });
    driver.do({ verb: "backupjob.create", name: "nightly", target: "nas", roles: null, at: [], testDays });
    for (const [at, name] of ["db", "shop"].entries()) {
      const privateProperties = {
        CommandLine: "/bin/postgres",
        DatabaseServer: "postgresql",
        DataDirectory: `/${name}`,
      };
      driver.do({ verb: "group.create", name });
      driver.do({
        verb: "resource.create",
        name: `${name} data`,
        group: name,
        type: "Generic Application",
        privateProperties,
      });
      driver.do({ verb: "group.online", group: name, node: NODES[at]! });
    }
    assert.deepEqual(this.sendDuties(), [], "nothing is tested before the first backup");
    driver.do({ verb: "backupjob.run", job: "nightly" });
    for (let task = this.claim(); task !== null; task = this.claim()) this.finish(task);
  }

  get state() {
    return this.driver.state;
  }

  get wallMs(): number {
    this.driver.do({ verb: "backuptarget.set", target: "nas" });
    return core.events(this.state).at(-1)!.wallTimeMs;
  }

  get problems(): string {
    return core
      .describeHealth(this.state, null)
      .broken.map(({ text, command }) => `${text} ${command}`)
      .join();
  }

  view(role = "db") {
    return core.describeBackupStatus(this.state).restores!.find((one) => one.role === role)!;
  }

  request(group = "db"): void {
    this.driver.do({ verb: "backup.test", group, target: "nas" });
  }

  /** Has the first node that has a task claim it. */
  claim(): BackupTask | null {
    for (const node of NODES) {
      const next = core.nextBackupTask(this.state, { name: node, isOrderer: node === "node1" }, this.wallMs);
      if (next === null) continue;
      const id = String(++this.#attempts).padStart(8, "0");
      this.driver.do({ verb: "backup.begin", task: taskKey(next.work), id, node, incarnation: 1 });
      return core.taskOf(this.state, next.work);
    }
    return null;
  }

  finish(task: BackupTask, outcome: BackupOutcome = "succeeded", kind: Proof["kind"] = "checked"): void {
    const { work, claim } = task;
    const isLastNode = core.isLastNodeFor(this.state, task, claim!.node);
    const restore = { backup: "00000001", tookMs: 42_000, proofs: [{ resource: "db data", kind, text: "it works" }] };
    const report = { outcome, isLastNode, backup: FIGURES, restore, problem: "it lacks something" };
    this.driver.do({ verb: "backup.finish", task: taskKey(work), id: claim!.id, ...report });
  }

  sendDuties(): string[] {
    const duties = core.backupDuties(this.state, this.wallMs, () => 0);
    for (const duty of duties) this.driver.do(duty);
    return duties.map(({ verb }) => verb);
  }
}

test("one test runs at a time, on the least busy node, beside backups, and keeps a cleanup waiting", () => {
  const rig = new Rig();
  rig.driver.do({ verb: "group.offline", group: "shop" });
  for (const role of ["shop", "db"]) rig.request(role);
  const first = rig.claim()!;
  assert.deepEqual([first.work.kind, first.claim!.node, rig.claim()], ["test", "node3", null]);
  assert.match(rig.view().reason, /waits for the test of the backup of role 'shop'/);
  rig.driver.refused({ verb: "backup.test", group: "shop", target: "nas" }, "MUSTER_INVALID_ARGUMENT");
  // A cleanup that has waited for a day would otherwise keep backups from beginning.
  for (let day = 0; day < 3; day++, rig.driver.wait(DAY_MS)) {
    rig.driver.do({ verb: "backupjob.run", job: "nightly", roles: ["db"] });
    const backup = rig.claim()!;
    assert.equal(backup.work.kind, "backup");
    rig.finish(backup);
    assert.equal(rig.claim(), null);
  }
  rig.finish(first);
  const cleanup = rig.claim()!;
  assert.deepEqual([cleanup.work.kind, rig.claim()], ["cleanup", null]);
  assert.deepEqual(
    [rig.view("shop").state, rig.view("shop").last!.tookMs, rig.view().last],
    ["Succeeded", 42_000, null],
  );
});

test("a job tests each role at its interval, and a failure is reported until a test passes", () => {
  const rig = new Rig(7);
  assert.deepEqual([rig.sendDuties(), rig.sendDuties()], [["backup.test", "backup.test"], []]);
  for (let task = rig.claim(); task !== null; task = rig.claim())
    rig.finish(task, core.titleOfWork(rig.state, task.work).includes("'db'") ? "failed" : "succeeded");
  assert.match(rig.problems, /role 'db' has failed.*on node3, it lacks something.* muster backup test '?db/);
  assert.equal(core.events(rig.state).filter(({ code }) => code === TEST_FAILED).length, 1);
  assert.deepEqual([rig.sendDuties(), rig.claim()], [[], null]);
  rig.driver.do({ verb: "backup.restored", group: "db", target: "nas", id: "00000001", tookMs: 5 });
  assert.deepEqual([rig.view().last!.by, rig.view().state], ["restore", "Failed"]);

  rig.driver.wait(DAY_MS);
  assert.deepEqual(rig.sendDuties(), ["backup.test"]);
  rig.finish(rig.claim()!);
  assert.equal(rig.problems, "");
  rig.driver.wait(6 * DAY_MS);
  assert.deepEqual([rig.sendDuties(), rig.view("shop").state], [["backup.test"], "Waiting"]);
  rig.driver.do({ verb: "backup.cancel" });
  assert.deepEqual([rig.sendDuties(), rig.claim()], [[], null]);
  rig.driver.wait(DAY_MS);
  assert.equal(rig.sendDuties().length, 2);
  rig.driver.do({ verb: "backupjob.set", job: "nightly", testDays: 0 });
  assert.deepEqual([rig.claim(), rig.view().last!.by], [null, "test"]);
  rig.driver.do({ verb: "group.delete", group: "db", force: true });
  assert.equal(rig.view(), undefined);
});

test("each target is tested at the interval of its job, and only its own test clears its failure", () => {
  const rig = new Rig(7);
  const { driver } = rig;
  /** Does all that is due. @returns the targets in which `db` was tested */
  const tested = (failing = ""): string[] => {
    const targets: string[] = [];
    for (let task; rig.sendDuties(), (task = rig.claim());) {
      const target = core.titleOfWork(rig.state, task.work).includes("test of the backup of role 'db'")
        ? (task.work as TestWork).target
        : null;
      rig.finish(task, target === failing ? "failed" : "succeeded");
      if (target !== null) targets.push(target);
    }
    return targets;
  };
  driver.do({ verb: "backuptarget.create", name: "cloud", repository: "/mnt/cloud", password: "x", verifyDays: 0 });
  driver.do({ verb: "backupjob.create", name: "offsite", target: "cloud", roles: ["db"], at: [], testDays: 30 });
  driver.do({ verb: "backupjob.run", job: "offsite" });
  assert.deepEqual(tested(), ["nas", "cloud"]);
  driver.wait(7 * DAY_MS);
  assert.deepEqual(tested(), ["nas"]);
  driver.wait(23 * DAY_MS);
  assert.deepEqual(tested("cloud"), ["cloud"]);
  driver.wait(DAY_MS);
  assert.deepEqual(tested("cloud"), ["nas", "cloud"]);
  rig.request();
  assert.deepEqual([tested("cloud"), rig.view().state], [["nas"], "Failed"]);
  assert.match(rig.problems, /role 'db' has failed.* muster backup test '?db'? --target cloud/);
  const subjects = core.events(rig.state).flatMap(({ code, subject }) => (code === TEST_FAILED ? [subject] : []));
  assert.ok(!subjects.includes(core.events(rig.state).findLast(({ text }) => /has passed/.test(text))!.subject));
  driver.do({ verb: "backupjob.delete", job: "offsite" });
  assert.equal(rig.problems, "");
});

test("a job without --test-days tests nothing", () => {
  const rig = new Rig();
  rig.driver.wait(400 * DAY_MS);
  assert.deepEqual(rig.sendDuties(), []);
});

test("when no node can spare enough, a user's test is given up, and a job's waits, without an alert", () => {
  const rig = new Rig(7);
  const refuseAll = (): string[] =>
    NODES.map(() => {
      const task = rig.claim()!;
      rig.finish(task, "postponed");
      return task.claim!.node;
    });
  rig.request();
  assert.deepEqual([refuseAll(), rig.claim()], [["node3", "node1", "node2"], null]);
  assert.match(rig.view().reason, /^It could not run: on node3, it lacks something; on node1, .*; on node2, /);
  assert.deepEqual(rig.sendDuties(), ["backup.test"]);
  refuseAll();
  assert.deepEqual([rig.view("shop").state, rig.claim(), rig.problems], ["Waiting", null, ""]);
  assert.match(rig.view("shop").reason, /repeated at .*, because on node3, it lacks something/);
  rig.driver.wait(RETRY_MS.longest);
  assert.equal(rig.claim()!.claim!.node, "node3");
});

test("a test must stop when its node gets a role, and does not begin on a node that starts one", () => {
  const rig = new Rig();
  rig.request();
  const task = rig.claim()!;
  const viewNow = () => core.viewOfAttempt(rig.state, task.work, "node3");
  const before = viewNow();
  rig.driver.do({ verb: "group.move", group: "shop", node: "node1" });
  assert.equal(viewNow(), before);
  rig.driver.command({ verb: "group.move", group: "shop", node: "node3" });
  assert.equal(viewNow(), null);
  rig.driver.answer(rig.driver.orders.shift()!);
  assert.deepEqual([rig.driver.resourceState("shop data"), viewNow()], ["OnlinePending", null]);
  rig.driver.settle();
  assert.ok(viewNow() !== null && viewNow() !== before);
  rig.finish(task, "interrupted");
  rig.driver.wait(RETRY_MS.interrupted);
  assert.deepEqual([rig.claim()!.claim!.node, rig.problems], ["node2", ""]);
});

test("an agent that has answered is expected until the user withdraws that", () => {
  const rig = new Rig();
  const hasAgent = () => core.testOf(rig.state, rig.state.groupIdNamed("db")!)!.test!.hasAgent;
  rig.request();
  rig.finish(rig.claim()!, "succeeded", "booted");
  rig.request();
  rig.finish(rig.claim()!, "failed");
  assert.equal(hasAgent(), true);
  rig.driver.do({ verb: "backup.test", group: "db", target: "nas", forgetAgent: true });
  assert.equal(hasAgent(), undefined);
});

test("the command line of a copy does not turn archiving or subscriptions on", () => {
  const CommandLine = "postgres -c archive_mode=always --max-logical-replication-workers=8 -p 5432";
  assert.deepEqual(withIsolatedCommand({ CommandLine }), {
    CommandLine: "postgres -c archive_mode=off --max-logical-replication-workers=0 -p 5432",
  });
});
