import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { install } from "../scripts/testing/packages.ts";
import * as core from "../src/core/index.ts";
import { Repository } from "../src/drivers/backups/repository.ts";
import { MANIFEST_FILE, MANIFEST_FORMATS } from "../src/model/backup-manifest.ts";
import { manifestTags, partTags } from "../src/model/backups/catalogue.ts";
import { BACKUP_RECORDS_MAX, REPORTED_MAX } from "../src/model/backups/inventory.ts";
import type { BackupRecord } from "../src/model/backups/inventory.ts";
import { HOUR_MS, KEEP_MAX, taskKey } from "../src/model/backups/records.ts";
import type { BackupTarget, UpkeepWork } from "../src/model/backups/records.ts";
import { runUpkeep } from "../src/service/backups/upkeep.ts";
import { RecordsRig } from "../test/unit/core/backup-records-rig.ts";
import { goal, print, summarize } from "./report.ts";
import { chosen, printNote, readOptions } from "./support/options.ts";
import { ResticWriter } from "./support/restic-writer.ts";

/**
 * A target with 2,000 hourly backups, and the cluster's record of up to 20,000: `npm run bench -- backup-catalogue`
 * [--only directory|sftp|core] [--trials 3] [--json]. See docs/benchmarks.md.
 */

const BACKUPS = 2_000;
const UNCHANGED = { files: 100, bytes: 1_000 };
const SFTP_SERVER = "/usr/lib/openssh/sftp-server";

const { trials, only, json } = readOptions();
const figures = new Map<string, number[]>();

/** The core only computes, so its figures need not depend on the load of the machine. */
function processorMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

async function timed<Result>(name: string, work: () => Result | Promise<Result>): Promise<Result> {
  const nowMs = name.includes(" records: ") ? processorMs : () => performance.now();
  const beganMs = nowMs();
  const result = await work();
  const ms = nowMs() - beganMs;
  figures.set(name, [...(figures.get(name) ?? []), ms]);
  printNote(`${name}: ${Math.round(ms)} ms`);
  return result;
}

/** A cluster whose roles have `each` hourly backups. @param store adds one to the target */
function clusterWith(roles: number, each: number, store: (rig: RecordsRig, backup: BackupRecord) => string[]) {
  const rig = new RecordsRig(each);
  const names = Array.from({ length: roles }, (_, at) => (at === 0 ? "db" : `db${at}`));
  for (const name of names.slice(1)) rig.createRole(name);
  rig.driver.now += (each + 1) * HOUR_MS;
  const records = Array.from({ length: roles * each }, (_, at): BackupRecord => {
    const [id, role] = [(0xa0000000 + at).toString(16), names[at % roles]!];
    const owner = { target: "nas", clusterId: "test", job: "nightly", role, roleId: rig.idOf(role), run: id };
    const sizeBytes = id.length + UNCHANGED.files * UNCHANGED.bytes;
    const atWallMs = Math.floor(at / roles) * HOUR_MS;
    const backup = { id, ...owner, atWallMs, consistency: "crash", sizeBytes, snapshots: [] } as const;
    return { ...backup, snapshots: store(rig, backup) };
  });
  for (let at = 0; at < records.length; at += REPORTED_MAX)
    rig.driver.do({ verb: "backup.adopt", target: "nas", backups: records.slice(at, at + REPORTED_MAX) });
  return rig;
}

async function fill(repository: Repository, top: string): Promise<RecordsRig> {
  await repository.create();
  mkdirSync(`${top}/files`);
  for (let at = 0; at < UNCHANGED.files; at++) writeFileSync(`${top}/files/${at}`, `${at}`.padEnd(UNCHANGED.bytes));
  const { snapshot } = await repository.storePath(`${top}/files`, { host: "office", tags: [] });
  const { tree } = JSON.parse(await repository.restic(["cat", "snapshot", snapshot]));
  const writer = new ResticWriter(`${top}/repo`, JSON.parse(await repository.restic(["cat", "masterkey"])));
  const rig = clusterWith(1, BACKUPS, (_rig, backup) => {
    const { id, atWallMs, sizeBytes } = backup;
    const parts = [{ kind: "files", resource: "data", name: "changed", sizeBytes }];
    const manifest = JSON.stringify({ format: MANIFEST_FORMATS.plain, notes: [id], parts });
    return [
      writer.addSnapshot("changed", id, atWallMs, partTags(backup, 0), tree),
      writer.addSnapshot(MANIFEST_FILE, manifest, atWallMs, manifestTags(backup, 1)),
    ];
  });
  writer.writeIndex();
  return rig;
}

async function doUpkeep(rig: RecordsRig, repository: Repository): Promise<void> {
  const { work, claim } = rig.claim()!;
  const result = await runUpkeep(() => rig.state, repository, work as UpkeepWork, claim!);
  assert.equal(result.outcome, "succeeded", result.problem);
  rig.driver.do({ verb: "backup.finish", task: taskKey(work), id: claim!.id, ...result });
}

async function measureTarget(kind: string, top: string): Promise<void> {
  const address = `${kind === "sftp" ? "sftp:nas:" : ""}${top}/repo`;
  // This has the protocol and its round trips, without a network.
  writeFileSync(`${top}/ssh`, `#!/bin/sh\nexec ${SFTP_SERVER}\n`, { mode: 0o755 });
  const environment = `PATH=${top}:${process.env["PATH"]}`;
  const target = { name: "nas", repository: address, password: "secret", bandwidth: 0, environment } as BackupTarget;
  const repository = new Repository({ target, cacheDirectory: `${top}/cache`, signal: new AbortController().signal });
  const rig = await fill(repository, top);
  const list = async () => core.describeBackups(rig.state, { target: "nas", catalogue: await repository.catalogue() });
  assert.equal((await timed(`${kind}: list, with an empty cache`, list)).length, BACKUPS);
  for (let trial = 1; trial <= (trials ?? 3); trial++) {
    await timed(`${kind}: list`, list);
    await timed(`${kind}: choose and open a backup`, async () => {
      const backup = core.chooseRoleBackup(rig.state, await list(), { role: "db", nowWallMs: rig.driver.now });
      await repository.manifest(core.entryOfBackup(rig.state, await repository.catalogue(), backup)!);
    });
    rig.driver.do({ verb: "backupjob.set", job: "nightly", keepLast: BACKUPS - trial });
    await timed(`${kind}: ${trial === 1 ? "first " : ""}cleanup that expires one`, () => doUpkeep(rig, repository));
    assert.equal(core.recordsOf(rig.state, "nas").length, BACKUPS - trial);
    rig.driver.do({ verb: "backup.verify", target: "nas" });
    await timed(`${kind}: verification`, () => doUpkeep(rig, repository));
  }
}

async function measureCore(count: number): Promise<void> {
  const rig = clusterWith(10, count / 10, ({ store }, backup) => store.add(backup));
  const { driver } = rig;
  const name = (what: string): string => `${count} records: ${what}`;
  await rig.settle();
  for (let trial = 1; trial <= (trials ?? 3); trial++) {
    driver.do({ verb: "backupjob.set", job: "nightly", keepLast: KEEP_MAX });
    rig.request();
    const made = await rig.perform(rig.claim()!);
    await timed(name("step that records a backup"), () => driver.do(made));
    const { listing } = rig;
    await timed(name("list"), () => core.describeBackups(rig.state, listing));
    driver.do({ verb: "backupjob.set", job: "nightly", keepLast: count / 10 - 24 * trial });
    const task = await timed(name("step that begins a cleanup"), () => rig.claim()!);
    const report = await timed(name("decisions of a cleanup"), () => rig.perform(task));
    await timed(name("step that finishes a cleanup"), () => driver.do(report));
  }
}

for (const kind of chosen(["directory", "sftp", "core"], only)) {
  if (kind === "core") for (const count of [BACKUPS, BACKUP_RECORDS_MAX]) await measureCore(count);
  else {
    install(["restic", "sshd"]);
    const top = mkdtempSync(`${tmpdir()}/muster-catalogue-`);
    await measureTarget(kind, top).finally(() => rmSync(top, { recursive: true }));
  }
}

const rows = [...figures].map(([name, values]) => summarize(name, "ms", values));
function slowest(pattern: RegExp): number | null {
  const medians = rows.flatMap((row) => (pattern.test(row.case) ? row.median : []));
  return medians.length === 0 ? null : Math.max(...medians);
}
const goals = [
  goal("list of 2,000 backups, ms", slowest(/^\w+: list$/), "<= 5000"),
  goal("choice of a backup among 2,000, ms", slowest(/choose/), "<= 10000"),
  goal("cleanup with 2,000 backups, ms", slowest(/expires one/), "<= 60000"),
  goal("verification of 2,000 small backups, ms", slowest(/verification/), "<= 60000"),
  goal("longest step of the core with 2,000 records, ms", slowest(/^2000 records: step/), "<= 25"),
  goal("longest step of the core with 20,000 records, ms", slowest(/^20000 records: step/), "<= 250"),
];
print("backup-catalogue", rows, goals, json);
