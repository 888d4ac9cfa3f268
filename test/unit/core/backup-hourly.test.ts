import assert from "node:assert/strict";
import { test } from "node:test";
import { shownBackups } from "../../../src/cli/backup-rows.ts";
import { expiredBackups } from "../../../src/core/backups/retention.ts";
import * as core from "../../../src/core/index.ts";
import { REMOVED_MAX, REPORTED_MAX } from "../../../src/model/backups/inventory.ts";
import { DAY_MS, HOUR_MS, taskKey } from "../../../src/model/backups/records.ts";
import type { BackupTask, StoredBackup } from "../../../src/model/backups/records.ts";
import { NO_RULES } from "../../../src/model/backups/times.ts";
import type { ListedBackup } from "../../../src/model/backups/views.ts";
import { nextTimeOf } from "../../../src/service/backups/schedule.ts";
import { FIGURES } from "../../support/model-repository.ts";
import { RecordsRig } from "./backup-records-rig.ts";

/** Jobs that run every hour, and the thousands of backups that they make. */

const MINUTE_MS = 60_000;

function backupAt(hours: number): StoredBackup {
  const owner = { target: "nas", clusterId: "test", job: "nightly", role: "db", roleId: "db" };
  return { ...FIGURES, ...owner, id: String(hours), atWallMs: hours * HOUR_MS };
}

/** The job `nightly` runs at these times of UTC. */
function scheduled(at: string[], keepLast = 3): RecordsRig {
  const rig = new RecordsRig(keepLast);
  rig.driver.do({ verb: "backupjob.set", job: "nightly", roles: ["db"], at });
  sendDuties(rig);
  return rig;
}

function sendDuties({ driver, state }: RecordsRig): void {
  for (const duty of core.backupDuties(state, driver.now, (job) => nextTimeOf(job, driver.now, "UTC"))) driver.do(duty);
}

/** @param backupMs how long each backup takes @returns the hours at which each kind of task began */
async function runFor(rig: RecordsRig, hours: number, backupMs = MINUTE_MS) {
  const began = { backup: [], cleanup: [], verification: [], sweep: [] } as Record<string, number[]>;
  const { driver } = rig;
  const running = new Map<BackupTask, number>();
  for (const endMs = driver.now + hours * HOUR_MS; driver.now < endMs || running.size > 0; driver.now += MINUTE_MS) {
    for (const [task, untilMs] of running) {
      if (untilMs > driver.now) continue;
      driver.do(await rig.perform(task));
      running.delete(task);
    }
    if (driver.now >= endMs) continue;
    sendDuties(rig);
    for (let task = rig.claim(); task !== null; task = rig.claim()) {
      began[task.work.kind]!.push(Math.floor(driver.now / HOUR_MS));
      running.set(task, driver.now + (task.work.kind === "backup" ? backupMs : MINUTE_MS));
    }
  }
  return began;
}

test("an hourly job keeps 48 hours by default, and a job of release 0.5 keeps its shape", () => {
  const { driver, state } = new RecordsRig(1);
  const create = (name: string, more: object) => {
    driver.do({ verb: "backupjob.create", name, target: "nas", roles: null, ...more });
    const { at, keepHourly, keepDaily } = core.findBackupJob(state, name);
    return [at.join(), keepHourly, keepDaily];
  };
  assert.deepEqual(create("a", { at: ["*:00", "hourly"] }), ["hourly", 48, 7]);
  assert.deepEqual(create("b", { at: ["*:30", "hourly"], keepHourly: 6 }), ["*:00,*:30", 6, 0]);
  assert.deepEqual(create("c", {}), ["02:00", undefined, 7]);
  for (const time of ["*:60", "*", "02:*", "hourly "])
    driver.refused({ verb: "backupjob.set", job: "a", at: [time] }, "MUSTER_INVALID_ARGUMENT");
  driver.refused({ verb: "backupjob.set", job: "b", keepHourly: 0 }, "MUSTER_INVALID_ARGUMENT");
});

test("an hourly time is local, and comes every 60 minutes also at the change to winter time", () => {
  const times = [Date.parse("2026-10-24T23:15Z")];
  for (let count = 0; count < 4; count++) times.push(nextTimeOf({ at: ["*:15"] }, times.at(-1)!, "Europe/Berlin"));
  assert.deepEqual(
    times.map((ms) => (ms - times[0]!) / HOUR_MS),
    [0, 1, 2, 3, 4],
  );
  assert.equal(nextTimeOf({ at: ["hourly"] }, 5_000, "Asia/Kolkata"), 30 * MINUTE_MS);
});

test("the hourly rule keeps the last backup of each hour, and one by hand does not displace the one before", () => {
  const backups = [1, 2, 2.5, 7, 8, 8.2].map(backupAt);
  const expired = expiredBackups(backups, { ...NO_RULES, keepHourly: 3 });
  assert.deepEqual(
    expired.map(({ id }) => id),
    ["2", "1"],
  );
});

test("on the server, hours are rounded up to whole days", () => {
  const entries = Array.from({ length: 10 * 24 }, (_, hour) => {
    const backup = backupAt(hour);
    return { ...backup, backup, snapshots: [], firstAtWallMs: backup.atWallMs, lastAtWallMs: backup.atWallMs };
  });
  const expired = core.expiredOnServer(entries, { ...NO_RULES, keepHourly: 30 }, 20 * DAY_MS);
  assert.deepEqual(expired, entries.slice(0, 8 * 24));
});

test("an hourly job has one cleanup a day, and a nightly job one each night, each with a check", async () => {
  for (const [at, cleanups] of [
    ["hourly", [1, 25, 49, 73]],
    ["02:00", [2, 26, 50, 74]],
  ] as const) {
    const rig = scheduled([at], at === "hourly" ? 3 : 100);
    assert.deepEqual((await runFor(rig, 80))["cleanup"], cleanups);
    assert.deepEqual([rig.store.checks, rig.store.prunes, rig.problems], [4, 4, ""]);
    assert.equal(core.recordsOf(rig.state, "nas").length, at === "hourly" ? 3 + 6 : 4);
  }
});

test("a backup by hand, a deletion and a failed backup do not wait for the daily cleanup", async () => {
  const rig = scheduled(["hourly"]);
  const { driver, store } = rig;
  await runFor(rig, 3.5);
  driver.do({ verb: "backupjob.run", job: "nightly" });
  await rig.settle();
  driver.do({ verb: "backup.delete", target: "nas", id: store.ids[0]! });
  await rig.settle();
  await runFor(rig, 2);
  assert.equal(store.prunes, 3);
  driver.now += HOUR_MS;
  sendDuties(rig);
  const { work, claim } = rig.claim()!;
  driver.do({ verb: "backup.finish", task: taskKey(work), id: claim!.id, outcome: "failed", problem: "it is full" });
  await rig.settle();
  assert.equal(store.prunes, 4);
});

test("a job that takes longer than its interval starves neither cleanups nor verifications", async () => {
  const rig = scheduled(["hourly"]);
  await runFor(rig, 2);
  rig.driver.do({ verb: "backuptarget.set", target: "nas", verifyDays: 1 });
  const { cleanup, verification } = await runFor(rig, 7 * 24, 90 * MINUTE_MS);
  assert.ok(cleanup!.length >= 6 && cleanup!.length <= 7, cleanup!.join());
  assert.ok(verification!.length >= 3, verification!.join());
});

test("endless backups to another target do not keep a cleanup, and the backups behind it, waiting", async () => {
  const rig = scheduled(["hourly"]);
  rig.driver.do({ verb: "backuptarget.create", name: "far", repository: "/far", password: "x", verifyDays: 0 });
  rig.driver.do({ verb: "backupjob.create", name: "slow", target: "far", roles: ["db"], at: [] });
  await rig.backUp();
  rig.driver.now += DAY_MS;
  rig.driver.do({ verb: "backupjob.run", job: "slow" });
  assert.deepEqual(rig.claim()!.work, { kind: "cleanup", target: "nas" });
});

test("more expired backups than one cleanup removes are all gone before the next backup", async () => {
  const rig = new RecordsRig(1);
  const records = Array.from({ length: REMOVED_MAX + 10 }, (_, at) => {
    const backup = { ...backupAt(0), id: (0xa0000000 + at).toString(16), atWallMs: at, run: "r" };
    return { ...backup, snapshots: rig.store.add(backup) };
  });
  for (let at = 0; at < records.length; at += REPORTED_MAX)
    rig.driver.do({ verb: "backup.adopt", target: "nas", backups: records.slice(at, at + REPORTED_MAX) });
  rig.driver.now += DAY_MS;
  rig.request();
  for (const count of [10, 1]) {
    rig.driver.do(await rig.perform(rig.claim()!));
    assert.equal(core.recordsOf(rig.state, "nas").length, count);
  }
});

test("a verification measures a role's newest backup, and those without a record", async () => {
  const rig = new RecordsRig(9);
  const ids = [await rig.backUp(), await rig.backUp(), await rig.backUp()];
  rig.store.add({ id: "000000ff", atWallMs: 1, clusterId: "other" });
  await rig.run("backup.verify");
  assert.deepEqual(rig.store.measured, [ids[2], "000000ff"]);
});

test("unchanged files come from the role's own newest backup, and from none in a damaged target", async () => {
  const rig = new RecordsRig(9);
  const [roleId, parentOf] = [rig.idOf("db"), (id: string) => core.parentOfFiles(rig.state, "nas", id)?.id];
  const [older, newest] = [await rig.backUp(), await rig.backUp()];
  rig.driver.do({ verb: "group.set", group: "db", name: "shop" });
  rig.createRole("db");
  assert.deepEqual([parentOf(roleId), parentOf(rig.idOf("db"))], [newest, undefined]);
  await rig.backUp();
  assert.equal(parentOf(roleId), newest);
  rig.store.lose(older);
  await rig.run("backup.compare");
  assert.equal(parentOf(roleId), undefined);
});

test("a long list shows each role's newest backups, and all that are lost", () => {
  const listed = (hours: number, more = {}) => ({ ...backupAt(hours), state: "whole", ...more }) as ListedBackup;
  const old = [listed(-2, { roleId: "rare" }), listed(-1, { state: "missing" })];
  const hourly = Array.from({ length: 2_000 }, (_, hour) => listed(hour));
  assert.deepEqual(shownBackups([...old, ...hourly]), [...old, ...hourly.slice(-50)]);
  assert.equal(shownBackups([...old, ...hourly.slice(-98)]).length, 100);
});
