import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdtempSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { hasSharedLocks, storageNamer } from "../../../src/drivers/backups/guest-snapshots.ts";
import { parseMounts } from "../../../src/drivers/storage/mounts.ts";
import { headroomBytes, INCREMENTS_MAX, whyNewBase } from "../../../src/model/backups/chains.ts";
import type { BackupTask } from "../../../src/model/backups/records.ts";
import { VIRTUAL_MACHINE } from "../../../src/model/vms/spec.ts";
import type { VmDisk } from "../../../src/model/vms/spec.ts";
import { KeptSnapshots } from "../../../src/service/backups/kept-snapshots.ts";
import { RecordsRig } from "./backup-records-rig.ts";

/** Which backup continues which. The role's kind does not matter to the core: its node reports the chain. */

const GIB = 1024 ** 3;
const DISK = { disk: "disk0", part: 0, snapshotId: "1", increments: 0, sizeBytes: 9, baseBytes: GIB, changedBytes: 0 };

class Rig extends RecordsRig {
  get work() {
    return { kind: "backup", job: "nightly", role: this.state.groupIdNamed("db")! } as const;
  }

  /** The id of the parent, or why there is none. */
  get parent(): string | undefined {
    const parent = core.chainPlanOf(this.state, this.work)?.parent;
    return typeof parent === "object" ? parent.backup : parent;
  }

  get wanted(): string[] {
    return core.wantedSnapshotsOf(this.state, this.work.role).map((name) => name.slice(-8));
  }

  get isSweepDue(): boolean {
    return core.taskOf(this.state, { kind: "sweep", role: this.work.role }).dueSinceWallMs !== undefined;
  }

  begin(): BackupTask {
    this.request();
    let task = this.claim()!;
    for (; task.work.kind === "sweep"; task = this.claim()!)
      this.driver.do({
        verb: "backup.finish",
        task: `sweep/${this.work.role}`,
        id: task.claim!.id,
        outcome: "succeeded",
      });
    return task;
  }

  async complete(task = this.begin()): Promise<string> {
    const report = await this.perform(task);
    const chain = { backup: report.id, disks: [DISK] };
    this.driver.do({ ...report, backup: { ...(report as { backup: object }).backup, increments: 1, chain } as never });
    return report.id;
  }
}

test("only the job's last complete backup is continued, by the recorded id of its snapshot", async () => {
  const rig = new Rig(1);
  assert.equal(rig.parent, "first");
  const first = await rig.complete();
  const { claim } = rig.begin();
  assert.deepEqual(rig.wanted, [first, claim!.id]);
  const failure = { verb: "backup.finish", task: `backup/nightly/${rig.work.role}`, outcome: "interrupted" } as const;
  rig.driver.do({ ...failure, id: claim!.id });
  assert.deepEqual([rig.wanted, rig.listed[0]!.increments], [[first], 1]);
  const parent = { backup: first, disks: [{ ...DISK, resticId: rig.store.all[0]!.id }] };
  assert.deepEqual(core.chainPlanOf(rig.state, rig.work), { keepsSnapshot: true, parent });
  rig.driver.do({ ...failure, id: rig.begin().claim!.id, endsChain: true });
  assert.deepEqual([rig.parent, rig.wanted, rig.isSweepDue], ["failed", [], true]);
});

test("the former snapshot is swept when the next backup is recorded", async () => {
  const rig = new Rig(5);
  await rig.complete();
  assert.equal(rig.isSweepDue, false);
  const second = await rig.complete();
  assert.deepEqual([rig.wanted, rig.isSweepDue], [[second], true]);
});

test("a deleted parent, a damaged target and an older functional level lead to a full backup", async () => {
  const rig = new Rig(5);
  const lost = await rig.complete();
  rig.driver.do({ verb: "backup.delete", target: "nas", id: await rig.complete() });
  assert.equal(rig.parent, "parentGone");
  await rig.settle();
  assert.equal(rig.parent, "parentGone");
  await rig.complete();
  rig.store.lose(lost);
  for (const kind of ["sweep", "cleanup"]) {
    const task = rig.claim()!;
    assert.equal(task.work.kind, kind);
    rig.driver.do(await rig.perform(task));
  }
  assert.equal(rig.parent, "damaged");
});

test("a chain that is given up during a backup does not return with its report", async () => {
  const commands = {
    space: { verb: "backup.release", group: "db" },
    requested: { verb: "backupjob.run", job: "nightly", full: true },
    optedOut: { verb: "backupjob.set", job: "nightly", alwaysFull: true },
  } as const;
  for (const [reason, command] of Object.entries(commands)) {
    const rig = new Rig(5);
    await rig.complete();
    const running = rig.begin();
    rig.driver.do(command);
    await rig.complete(running);
    assert.deepEqual([rig.parent, rig.wanted, rig.isSweepDue], [reason, [], true]);
  }
});

test("the snapshot of a job that is removed is swept", async () => {
  const rig = new Rig(5);
  await rig.complete();
  assert.equal(rig.isSweepDue, false);
  rig.driver.do({ verb: "backupjob.delete", job: "nightly" });
  assert.deepEqual([rig.wanted, rig.isSweepDue], [[], true]);
});

test("an hourly job with small changes reads a disk completely at most once a day", () => {
  assert.equal(whyNewBase({ ...DISK, increments: 23, changedBytes: 0.4 * GIB }, 0.05 * GIB), null);
  assert.equal(whyNewBase({ ...DISK, baseBytes: 0, increments: 23 }, 0.2 * GIB), null);
  assert.equal(whyNewBase({ ...DISK, changedBytes: 0.4 * GIB }, 0.2 * GIB), "large");
  assert.equal(whyNewBase({ ...DISK, increments: INCREMENTS_MAX }, 0), "long");
});

test("storage is short below 15 %, but not with more than 100 GiB free", () => {
  const isShort = (used: number, free: number) => headroomBytes({ usedBytes: used * GIB, freeBytes: free * GIB }) < 0;
  assert.deepEqual(
    [isShort(84, 16), isShort(86, 14), isShort(9_000, 101), isShort(0, 0.05)],
    [false, true, false, true],
  );
});

test("the image of a stopped guest is changed only where its lock stops a start on any node", () => {
  const mounts = parseMounts(
    ["/ - ext4 sda rw", "/a - nfs4 s:/ rw,local_lock=none", "/b - nfs s:/ rw,nolock", "/c - cifs //s rw,nobrl"]
      .concat("/e - fuse muster-1 rw", "/f - fuse other rw")
      .map((line) => `1 1 0:1 / ${line}`)
      .join("\n"),
  );
  const paths = ["/srv/d", "/a/d", "/b/d", "/c/d", "/dev/sdb", "/e/d", "/f/d"];
  assert.deepEqual(
    paths.filter((path) => hasSharedLocks(path, mounts)),
    ["/srv/d", "/a/d", "/e/d"],
  );
});

test("a disk below a link to a directory is on the storage that the link leads to", (t) => {
  const top = realpathSync(mkdtempSync(`${tmpdir()}/muster-links-`));
  t.after(() => rmSync(top, { recursive: true }));
  symlinkSync(`${top}/smb/guests`, `${top}/guests`);
  symlinkSync("guests", `${top}/images`);
  symlinkSync("loop", `${top}/loop`);
  const mounts = parseMounts(`1 1 0:1 / / - ext4 sda rw\n1 1 0:2 / ${top}/smb - cifs //s rw,nobrl`);
  const paths = ["guests/d", "images/web/d", "other/../smb/d", "loop/d", "other/d"];
  assert.deepEqual(
    paths.filter((path) => hasSharedLocks(`${top}/${path}`, mounts)),
    ["other/d"],
  );
  assert.equal(storageNamer(mounts)({ kind: "file", source: `${top}/images/web/d` } as VmDisk), `${top}/smb`);
});

test("after a restore of the configuration, a guest loses its old snapshots before its job has run", async () => {
  const { driver } = new Rig(1);
  const privateProperties = { Uuid: randomUUID(), MachineType: "pc-q35-7.2" };
  driver.do({ verb: "group.create", name: "web" });
  driver.do({ verb: "resource.create", name: "guest", group: "web", type: VIRTUAL_MACHINE, privateProperties });
  driver.do({ verb: "group.online", group: "web" });
  const started: string[] = [];
  const pass = { state: driver.state, nowMs: 0, start: (key: string) => started.push(key) > 0 };
  await new KeptSnapshots({ nodeName: "node1", state: () => driver.state, log: assert.fail }).reconcile(pass as never);
  assert.deepEqual(started, [`tidy ${driver.state.groupIdNamed("web")}`]);
});

test("a sweep that keeps failing is repeated every minute, to follow the restart of a hung guest", async () => {
  const rig = new Rig(1);
  await rig.complete();
  await rig.complete();
  const work = { kind: "sweep", role: rig.work.role } as const;
  const pauses = [1, 2, 3].map((attempt) => {
    const claim = { task: `sweep/${work.role}`, id: `0000000${attempt}` };
    rig.driver.do({ verb: "backup.begin", ...claim, node: "node1", incarnation: 1 });
    rig.driver.do({ verb: "backup.finish", ...claim, outcome: "failed", problem: "QEMU does not answer" });
    const { retry, failure } = core.taskOf(rig.state, work);
    return retry!.atWallMs - failure!.atWallMs;
  });
  assert.deepEqual(pauses, [60_000, 60_000, 60_000]);
});
