import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { BackupManifest } from "../../../src/model/backup-manifest.ts";
import { DAY_MS } from "../../../src/model/backups/records.ts";
import type { StoredBackup } from "../../../src/model/backups/views.ts";
import { FIGURES } from "../../support/model-repository.ts";
import { RecordsRig } from "./backup-records-rig.ts";

const [DAMAGED, SOUND, UNRECORDED] = [20273, 20274, 20275];
const OF_RELEASE_5 = { roleId: undefined, run: undefined };

test("retention follows a renamed role, and not the role that takes its name", async () => {
  const rig = new RecordsRig(1);
  await rig.backUp();
  rig.driver.do({ verb: "group.set", group: "db", name: "orders" });
  const renamed = await rig.backUp("orders");
  rig.driver.do({ verb: "group.set", group: "orders", name: "archive" });
  rig.driver.do({ verb: "group.delete", group: "archive", force: true });
  rig.createRole("orders");
  const namesake = await rig.backUp("orders");
  await rig.settle();
  assert.deepEqual(
    rig.listed.map(({ id, roleNow, hasRole }) => `${id} ${roleNow} ${hasRole}`),
    [`${renamed} archive false`, `${namesake} orders true`],
  );
});

test("the backups of one request are a run, and a later request takes over those that wait", async () => {
  const rig = new RecordsRig(9);
  rig.createRole("web");
  const request = () => rig.driver.do({ verb: "backupjob.run", job: "nightly", roles: ["db", "web"] });
  request();
  const running = rig.claim()!;
  request();
  rig.driver.do(await rig.perform(running));
  await rig.settle();
  assert.deepEqual([...Map.groupBy(rig.listed, ({ run }) => run).values()].map(({ length }) => length).sort(), [1, 2]);
});

test("missing backups are reported, stop the cleanup, and cause one new backup, until they are back", async () => {
  const rig = new RecordsRig(2);
  const [first, second] = [await rig.backUp(), await rig.backUp()];
  await rig.settle();
  const [taken, prunes] = [rig.store.all.splice(0), rig.store.prunes];
  rig.driver.do({ verb: "backup.verify", target: "nas" });
  rig.driver.do(await rig.perform(rig.claim()!));
  assert.match(
    rig.problems,
    /^Backup target 'nas' is damaged: 2 backups .* are missing.* muster backup target repair nas$/,
  );
  assert.equal(core.describeBackupStatus(rig.state).backups.find(({ role }) => role === "db")!.state, "Failed");
  rig.driver.wait(1);
  await rig.settle();
  await rig.run("backup.verify");
  assert.deepEqual(
    rig.listed.map(({ state }) => state),
    ["missing", "missing", "whole"],
  );
  assert.deepEqual([rig.store.prunes, rig.eventCount(DAMAGED)], [prunes, 1]);
  rig.store.all.push(...taken);
  rig.driver.wait(DAY_MS);
  await rig.settle();
  assert.deepEqual([rig.problems, rig.eventCount(SOUND)], ["", 1]);
  assert.deepEqual(
    [first, second].map((id) => rig.store.ids.includes(id)),
    [false, true],
  );
});

test("a backup that has lost a part stays until its loss is accepted", async () => {
  const rig = new RecordsRig(1);
  const [whole, damaged] = [await rig.backUp(), await rig.backUp()];
  rig.store.all.splice(2, 1);
  await rig.run("backup.repair");
  assert.deepEqual(
    rig.listed.map(({ state }) => state),
    ["whole", "damaged", "whole"],
  );
  rig.driver.refused({ verb: "backup.repair", target: "nas", lost: [whole] }, "MUSTER_INVALID_ARGUMENT");
  await rig.run("backup.repair", [damaged]);
  assert.deepEqual([rig.problems, rig.store.ids.length, rig.listed.length], ["", 1, 1]);
});

test("a backup with a short disk displaces no whole one, and shared damage causes no loop", async () => {
  const rig = new RecordsRig(2);
  const [whole, short] = [await rig.backUp(), await rig.backUp()];
  rig.store.short.add(short);
  await rig.run("backup.verify");
  rig.store.short.add(rig.store.ids.at(-1)!);
  await rig.run("backup.verify");
  assert.deepEqual(
    rig.listed.map(({ state }) => state),
    ["whole", "damaged", "damaged"],
  );
  assert.ok(core.events(rig.state).some(({ text }) => /has succeeded.*may share the damaged data/.test(text)));
  await rig.run("backup.repair", [...rig.store.short]);
  assert.deepEqual([rig.problems, rig.store.ids.length, rig.store.ids[0]], ["", 2, whole]);
});

test("another repository in the place of the target is accepted only on request", async () => {
  const rig = new RecordsRig(1);
  await rig.run("backup.compare");
  rig.store.repositoryId = "second";
  await rig.run("backup.repair");
  assert.match(rig.problems, /another repository has taken its place/);
  await rig.run("backup.repair", []);
  assert.equal(rig.problems, "");
});

test("snapshots that restic has rewritten count as damage, until they are adopted", async () => {
  const rig = new RecordsRig(9);
  await rig.backUp();
  rig.store.all = rig.store.all.map((one) => ({ ...one, id: `copy of ${one.id}` }));
  await rig.settle();
  assert.match(rig.problems, /cannot be restored completely/);
  const { records } = core.adoptionFrom(rig.state, rig.listing, { fromCluster: undefined, nowWallMs: DAY_MS });
  rig.driver.do({ verb: "backup.adopt", target: "nas", backups: records });
  await rig.settle();
  assert.deepEqual([rig.problems, rig.listed.length], ["", 2]);
});

test("partial backups never make the last whole one expire", async () => {
  const rig = new RecordsRig(1);
  const whole = await rig.backUp();
  await rig.backUp("db", { isPartial: true });
  const partial = await rig.backUp("db", { isPartial: true });
  await rig.settle();
  assert.deepEqual(rig.store.ids, [whole, partial]);
});

test("a torn backup is a problem until another has succeeded", async () => {
  const rig = new RecordsRig(1);
  rig.driver.do({ verb: "backupjob.run", job: "nightly", roles: ["db"] });
  const { verb, task, id, outcome } = await rig.perform(rig.claim()!, { isPartial: true });
  rig.driver.do({ verb, task, id, outcome, backup: { ...FIGURES, id, isPartial: true, isTorn: true } });
  assert.match(rig.problems, /backup .*'db'.* is partial.*--before.* muster backup job set nightly --help$/);
  await rig.backUp();
  assert.equal(rig.problems, "");
});

test("nothing expires after a failed verification, or without its job, but a deletion is obeyed", async () => {
  const rig = new RecordsRig(1);
  rig.driver.do({ verb: "backup.verify", target: "nas" });
  rig.driver.do({ verb: "backup.finish", task: "verification/nas", id: rig.claim()!.claim!.id, outcome: "failed" });
  const ids = [await rig.backUp(), await rig.backUp(), await rig.backUp()];
  rig.driver.do({ verb: "backup.delete", target: "nas", id: ids.pop()! });
  rig.driver.do(await rig.perform(rig.claim()!));
  rig.driver.do({ verb: "backupjob.delete", job: "nightly" });
  await rig.settle();
  assert.deepEqual([rig.store.ids, rig.problems], [ids, ""]);
});

test("forged entries are reported, and neither count nor take the place of recorded snapshots", async () => {
  const rig = new RecordsRig(2);
  const real = [await rig.backUp(), await rig.backUp()];
  const snapshots = rig.store.all.slice(0, 2).map(({ id }) => id);
  for (const id of ["f0000001", "f0000002", real[0]!])
    rig.store.add({ id, atWallMs: 999 * DAY_MS, roleId: rig.idOf("db") });
  rig.store.all.reverse();
  await rig.settle();
  assert.deepEqual(
    rig.listed.map(({ ownership }) => ownership),
    ["own", "own", "unrecorded", "unrecorded"],
  );
  assert.deepEqual(core.entryOfBackup(rig.state, rig.listing.catalogue, rig.listed[0]!)!.snapshots, snapshots);
  assert.match(rig.problems, /has 2 backups .* in the name of this cluster/);
  assert.equal(rig.eventCount(UNRECORDED), 1);
  assert.deepEqual(
    core.adoptionFrom(rig.state, rig.listing, { fromCluster: undefined, nowWallMs: DAY_MS }).records,
    [],
  );
});

test("lost reports of a backup and of a cleanup cause no alarm", async () => {
  const rig = new RecordsRig(1);
  rig.request();
  const unreported = await rig.loseReport();
  await rig.run("backup.compare");
  assert.deepEqual(rig.store.ids, [unreported]);
  await rig.backUp();
  const last = await rig.backUp();
  await rig.loseReport();
  rig.driver.do({ verb: "backupjob.set", job: "nightly", keepLast: 5 });
  await rig.run("backup.verify");
  await rig.run("backup.compare");
  assert.deepEqual([rig.store.ids, core.recordsOf(rig.state, "nas").length], [[last], 1]);
  assert.equal(rig.eventCount(DAMAGED) + rig.eventCount(UNRECORDED), 0);
});

test("a listing that a backup and a cleanup overtake shows nothing as lost", async () => {
  const rig = new RecordsRig(1);
  await rig.backUp();
  const listing = { ...rig.listing, before: core.fork(rig.state) };
  await rig.backUp();
  await rig.settle();
  assert.deepEqual(core.differencesOf(rig.state, listing), { missing: [], incomplete: [], unrecorded: [] });
});

test("inherited backups neither expire nor are missed until they are adopted", async () => {
  const rig = new RecordsRig(2);
  for (const at of [1, 2, 3])
    rig.store.add({ id: `a000000${at}`, atWallMs: at, clusterId: "o", clusterName: "old", roleId: rig.idOf("db") });
  const own = await rig.backUp();
  await rig.settle();
  rig.store.lose("a0000002");
  await rig.run("backup.verify");
  assert.deepEqual([rig.problems, rig.store.ids.length], ["", 3]);
  const { records } = core.adoptionFrom(rig.state, rig.listing, { fromCluster: "old", nowWallMs: DAY_MS });
  rig.driver.do({ verb: "backup.adopt", target: "nas", backups: records });
  await rig.settle();
  assert.deepEqual(rig.store.ids, ["a0000003", own]);
  rig.store.lose("a0000003");
  await rig.run("backup.compare");
  assert.match(rig.problems, /a0000003\) is missing/);
});

test("backups of release 0.5 stay, and are recorded once", async () => {
  const rig = new RecordsRig(1);
  for (let at = 100; at < 400; at++) rig.store.add({ id: `a0000${at}`, atWallMs: at });
  const last = await rig.backUp("db", OF_RELEASE_5);
  rig.forgetRecords();
  const idsOf = (ownership: string) => rig.listed.filter((one) => one.ownership === ownership).map(({ id }) => id);
  assert.deepEqual([idsOf("own"), idsOf("doubtful").length], [[last], 300]);
  const next = await rig.backUp();
  await rig.settle();
  rig.store.add({ id: "f0000001", atWallMs: 1 });
  assert.deepEqual([idsOf("own"), idsOf("doubtful").length, idsOf("unrecorded")], [[next], 300, ["f0000001"]]);
});

test("a manifest of release 0.5 proves a renamed role, but not one that has only got its disk", () => {
  const rig = new RecordsRig(1);
  rig.driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "scsi" });
  rig.driver.do({ verb: "resource.move", resource: "data", group: "db" });
  const { resources } = core.describeDocument(rig.state, true).roles!["db"]!;
  const ownerOf = (role: string, saved: unknown) =>
    core.ownerByManifest(
      rig.state,
      { id: "a", role } as StoredBackup,
      { role: { document: { resources: saved } } } as BackupManifest,
    );
  assert.equal(ownerOf("former", resources), rig.idOf("db"));
  assert.equal(ownerOf("other", { data: resources!["data"] }), undefined);
  assert.equal(ownerOf("db", { ...resources, data: { properties: { DiskId: "another" } } }), undefined);
});

test("the cluster deletes nothing in an append-only target, and misses only what its rules keep", async () => {
  const rig = new RecordsRig(2, true);
  const ids = [await rig.backUp(), await rig.backUp(), await rig.backUp()];
  await rig.settle();
  assert.deepEqual([rig.store.ids, rig.store.prunes], [ids, 0]);
  rig.driver.refused({ verb: "backup.delete", target: "nas", id: ids[0]! }, "MUSTER_INVALID_ARGUMENT");
  rig.store.lose(ids[0]!);
  await rig.run("backup.compare");
  assert.deepEqual([rig.problems, core.recordsOf(rig.state, "nas").length], ["", 2]);
  rig.store.lose(ids[1]!);
  await rig.run("backup.compare");
  assert.match(rig.problems, /is missing/);
  await rig.run("backup.repair", [ids[1]!]);
  assert.deepEqual([rig.problems, core.describeBackup(rig.state).backups!.targets[0]!.appendOnly], ["", true]);
});

function received(id: string, day: number, claimedDay = day): core.ReceivedEntry {
  const [clusterId, atWallMs] = ["c", claimedDay * DAY_MS];
  const backup = { id, clusterId, job: "nightly", role: "db", roleId: "c/1", atWallMs } as StoredBackup;
  return { id, clusterId, backup, snapshots: [], firstAtWallMs: day * DAY_MS, lastAtWallMs: day * DAY_MS };
}

test("on the server, neither forged dates nor a flood expire a real backup", () => {
  const real = Array.from({ length: 10 }, (_, at) => received(`real ${at}`, 100.1 + at));
  const forged = Array.from({ length: 50 }, (_, at) => [
    received(`future ${at}`, 109.5, 200 + at),
    received(`past ${at}`, 109.5, 109.2 - at),
    received(`flood ${at}`, 109.5 + at / 1_000),
  ]).flat();
  for (const rule of ["keepLast", "keepDaily"])
    for (const today of [109.6, 130]) {
      const retention = { keepLast: 0, keepDaily: 0, keepWeekly: 0, keepMonthly: 0, [rule]: 7 };
      const expired = core.expiredOnServer([...real, ...forged], retention, today * DAY_MS);
      assert.deepEqual(expired, real.slice(0, today === 130 ? 3 : 2));
    }
});

test("the server keeps a backup that the cluster counts for the day before", () => {
  const entries = [received("a", 100.5), received("b", 101.5), received("c", 102.01, 101.99)];
  assert.deepEqual(
    core.expiredOnServer(entries, { keepLast: 0, keepDaily: 2, keepWeekly: 0, keepMonthly: 0 }, 200 * DAY_MS),
    [],
  );
});
