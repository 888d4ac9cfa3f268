import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, statSync, readFileSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { Attempt, MadeBackup } from "../../src/drivers/backups/attempt.ts";
import { mountAt } from "../../src/drivers/backups/files.ts";
import type { FilesSource } from "../../src/model/backups/contents.ts";
import { until } from "../support/until.ts";
import { Bench } from "./support/bench.ts";

/** A database with its data on one disk and its log on another, with real restic and real freezes. */

/** The log always has as many bytes as the data, or one more. */
const WRITER = "while :; do printf x >> second/log; printf x >> disk/shop.db; sleep 0.001; done";

async function withTwoDisks(t: TestContext, body: (bench: Bench, sources: FilesSource[]) => Promise<void>) {
  const bench = await Bench.open(t);
  await bench.useCheapKey();
  await bench.sh("mkdir second; truncate -s 32M other; mkfs.ext4 -q other; mount -o loop --make-private other second");
  const directory = `${bench.top}/second`;
  const snapshot = { kind: "none", why: "it is not in a pool", diskId: directory } as const;
  const sources = [bench.files(), bench.files({ resource: "log", directory, shownAt: "/srv/log", snapshot })];
  const writer = spawn("sh", ["-c", WRITER], { cwd: bench.top, stdio: "ignore" });
  try {
    await until("it writes", async () => (await bench.sh("ls disk")).includes("shop.db"));
    await body(bench, sources);
  } finally {
    writer.kill("SIGKILL");
    await once(writer, "exit");
  }
}

async function assertOneInstant(bench: Bench, made: MadeBackup): Promise<void> {
  const reader = await bench.reader(made);
  const out = `${bench.top}/out`;
  mkdirSync(out);
  for (const at of [0, 1]) await reader.restore(at, out, null);
  const sizeOf = (at: number, file: string): number => statSync(`${out}/${reader.parts[at]!.name}/${file}`).size;
  const lead = sizeOf(1, "log") - sizeOf(0, "shop.db");
  assert.ok(lead === 0 || lead === 1, `the log is ${lead} bytes ahead`);
  assert.deepEqual([made.consistency, made.isPartial, made.note], ["crash", undefined, ""]);
}

/** In the place of a pool: a snapshot is a copy of the disk's image. @param command runs before that, while frozen */
function withSnapshots(sources: readonly FilesSource[], command = ":"): Partial<Attempt> {
  const inPool = (one: FilesSource): FilesSource => {
    const disk = { driver: "plain", id: one.directory, settings: {} } as const;
    return { ...one, snapshot: { kind: "disk", disk, copy: "copy", fileSystem: "ext4" } };
  };
  return {
    sources: sources.map(inPool),
    async snapshotDisk({ directory }, _name, freeze) {
      const number = mountAt(directory);
      const image = readFileSync(`/sys/dev/block/${number}/loop/backing_file`, "utf8").trim();
      const copy = ["sh", "-c", `${command}; cp "$0" "$0.snapshot"`, image];
      const { code, isLate } = await freeze(directory, { mountPoint: directory, number }, copy);
      if (code !== 0 || isLate) throw new Error("it was not taken");
      return `${image}.snapshot`;
    },
  };
}

test("the snapshots of all disks are of one instant", (t) =>
  withTwoDisks(t, async (bench, sources) => assertOneInstant(bench, await bench.backUp(withSnapshots(sources)))));

test("disks without snapshots are copied as of one instant, also one that has only the log", (t) =>
  withTwoDisks(t, async (bench, sources) => assertOneInstant(bench, await bench.backUp({ sources }))));

test("a copy and a snapshot are of one instant", (t) =>
  withTwoDisks(t, async (bench, [data, log]) => {
    const pool = withSnapshots([data!]);
    await assertOneInstant(bench, await bench.backUp({ ...pool, sources: [...pool.sources!, log!] }));
  }));

test("if the disk of the log is read while it changes, the backup is partial", (t) =>
  withTwoDisks(t, async (bench, [data, log]) => {
    await bench.sh("mkdir small; mount -t tmpfs -o size=64k tmpfs small; head -c 1M /dev/zero > second/large");
    const pool = withSnapshots([data!]);
    const made = await bench.backUp({ ...pool, sources: [...pool.sources!, log!], spool: `${bench.top}/small` });
    assert.deepEqual([made.isPartial, made.isTorn], [true, true]);
    assert.match(made.note, /^It may have torn 1 database \(\/srv\/data\/shop.db\)/);
  }));

test("disks that cannot stay frozen together are thawed, and give a partial backup", (t) =>
  withTwoDisks(t, async (bench, sources) => {
    // The first attempt of each lasts until the writer has continued.
    const size = `$(stat -c %s ${bench.top}/disk/shop.db)`;
    const slowOnce = `if mkdir "$0.tried"; then at=${size}; while [ ${size} = $at ]; do sleep 0.1; done; fi`;
    const made = await bench.backUp(withSnapshots(sources, slowOnce));
    assert.deepEqual([made.consistency, made.isTorn], ["crash", true]);
    assert.match(made.note, /not from the same instant/);
  }));
