import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { Volume, VolumeWork } from "../../src/drivers/storage/contract.ts";
import { recordedErrors } from "../../src/drivers/storage/file-system-check.ts";
import { releaseVolume, takeVolume } from "../../src/drivers/storage/file-system.ts";
import type { DiskConsent, FileSystem } from "../../src/model/storage/disks.ts";
import { runTool, TOOL_PATH } from "../../src/platform/run.ts";
import { localShell, sh } from "../support/sh.ts";
import { until } from "../support/until.ts";

/** Damaged and busy file systems on loop devices, with the real tools and mount namespaces. */

const LIMIT_MS = 60_000;
const run = (script: string) => sh(localShell({ PATH: TOOL_PATH }), script, { limitMs: LIMIT_MS, stopsAtError: true });

/** An empty plain disk. Its mount point is in a shared mount, as everything is under systemd. */
async function loopDisk(context: TestContext, fileSystem: FileSystem = "ext4", size = "320M") {
  const directory = mkdtempSync(join(tmpdir(), "muster-file-system-"));
  const device = await run(`cd ${directory}; truncate -s ${size} image; losetup --find --show image`);
  await run(`cd ${directory}; mkdir shared; mount -t tmpfs --make-shared none shared`);
  const path = join(directory, "shared", "data");
  const disk = { driver: "plain", id: device, settings: {} } as const;
  const uuid = crypto.randomUUID();
  const volume: Volume = {
    name: "data",
    disk,
    fileSystem,
    uuid,
    mountPoint: path,
    mountOptions: "",
    check: "ifNeeded",
  };
  const claimant = { clusterId: "test", nodeName: "n1", diskName: "data", generation: 1, consent: {} };
  const warnings: string[] = [];
  const work: VolumeWork = {
    signal: context.signal,
    progress: () => undefined,
    log: () => undefined,
    warn: (text) => warnings.push(text),
    ledger: () => assert.fail("a plain disk has no ledger"),
    async run(program, args) {
      const { code, output, errors } = await runTool(program, args, LIMIT_MS);
      return { code, output: output + errors };
    },
  };
  const release = () => releaseVolume(disk, claimant, null, work.log);
  const take = (consent: DiskConsent = {}) => takeVolume(volume, { ...claimant, consent }, work);
  const cleanups: (() => unknown)[] = [];
  context.after(async () => {
    for (const cleanup of cleanups) await cleanup();
    await run(`umount --recursive --lazy ${directory}/shared; losetup --detach ${device}`);
    rmSync(directory, { recursive: true });
  });
  /** Starts a process, and returns when it has printed something. */
  const start = async (...args: string[]) => {
    const child = spawn(args[0]!, args.slice(1), { stdio: ["ignore", "pipe", "inherit"] });
    const exited = once(child, "exit");
    cleanups.push(() => (child.kill("SIGKILL"), exited));
    await once(child.stdout, "data");
    return { child, exited };
  };
  return { device, path, warnings, cleanups, take, release, start };
}

test("recorded errors are found while it is mounted, a start quotes e2fsck, and a repair fixes it", async (context) => {
  const { device, path, warnings, take, release } = await loopDisk(context);
  const mounted = await take({ format: "ifEmpty" });
  await run(`cd ${path}; mkdir unimportant; touch unimportant/file; echo rows > table`);
  assert.equal(recordedErrors(mounted.number), null);
  await release();
  await run(`debugfs -w -R 'zap_block -f unimportant 0' ${device}`);
  await take();
  await run(`ls ${path}/unimportant || :`);
  await until("the error is recorded", () => recordedErrors(mounted.number) !== null);
  assert.match(recordedErrors(mounted.number)!, /recorded errors, the first in \w+ at inode \d+/);
  await release();
  await assert.rejects(take(), /\(e2fsck: Directory inode \d+, .*directory corrupted\).*muster disk repair data$/);
  await take({ repair: "safe" });
  assert.equal(readFileSync(`${path}/table`, "utf8"), "rows\n");
  assert.equal(recordedErrors(mounted.number), null);
  assert.match(warnings.join(), /repaired.*lost\+found/);
});

test("a lost superblock is repaired from its backup, but only from one of this file system", async (context) => {
  const { device, path, take, release } = await loopDisk(context);
  const eraseSuperblock = `dd if=/dev/zero of=${device} bs=1024 seek=1 count=1 conv=fsync`;
  await take({ format: "ifEmpty" });
  writeFileSync(`${path}/table`, "rows");
  await release();
  await run(eraseSuperblock);
  await assert.rejects(take(), /superblock may be damaged: muster disk repair data\./);
  await take({ repair: "safe" });
  assert.equal(readFileSync(`${path}/table`, "utf8"), "rows");
  await release();
  const stranger = await run(`mkfs.ext4 -qF ${device}; ${eraseSuperblock}; cksum ${device}`);
  await assert.rejects(take({ repair: "force" }), /no backup of its superblock/);
  assert.equal(await run(`cksum ${device}`), stranger);
});

test("a repair of XFS replays its log, and discards one that cannot be replayed only by force", async (context) => {
  const { device, path, warnings, take, release } = await loopDisk(context, "xfs");
  const crashAfter = async (file: string): Promise<void> => {
    await run(`echo rows > ${path}/${file}; xfs_io -x -c fsync -c 'shutdown -f' ${path}/${file}`);
    await release();
  };
  await take({ format: "ifEmpty" });
  await crashAfter("table");
  await take({ repair: "force" });
  assert.deepEqual([readFileSync(`${path}/table`, "utf8"), warnings], ["rows\n", []]);
  await crashAfter("newest");
  // The headers of the last allocation group, which the log does not restore.
  await run(`dd if=/dev/zero of=${device} bs=512 seek=$((240 * 2048 + 1)) count=2 conv=fsync`);
  await assert.rejects(take(), /needs a repair \(mount: .*muster disk repair data$/);
  await assert.rejects(take({ repair: "safe" }), /log cannot be replayed.*muster disk repair data --force$/);
  await take({ repair: "force" });
  assert.equal(readFileSync(`${path}/table`, "utf8"), "rows\n");
  assert.match(warnings.join(), /discarded/);
});

test("a disk is not erased for a file system that cannot be created on it", async (context) => {
  const { device, take } = await loopDisk(context, "xfs", "32M");
  await run(`mkfs.ext4 -q ${device}`);
  await assert.rejects(take({ format: "force" }), /mkfs\.xfs/);
  assert.equal(await run(`blkid -p -o value -s TYPE ${device} || :`), "ext4");
});

for (const propagation of ["slave", "private"])
  test(`a user in a ${propagation} mount namespace is stopped, and a bystander is not`, async (context) => {
    const { path, take, release, start } = await loopDisk(context);
    await take({ format: "ifEmpty" });
    const inNamespace = (script: string) =>
      start("unshare", "--mount", "--propagation", propagation, "sh", "-c", `${script}; echo; exec sleep 900`);
    const users = [await inNamespace(`cd ${path}`), await inNamespace(`trap '' TERM; exec 3> ${path}/file`)];
    const bystander = await inNamespace("cd /");
    assert.equal(await release(), null);
    assert.deepEqual(await Promise.all(users.map(async ({ exited }) => (await exited)[1])), ["SIGTERM", "SIGKILL"]);
    assert.equal(bystander.child.signalCode, null);
    assert.equal(existsSync(`${path}/file`), false);
  });

test("a user that cannot be killed is named", async (context) => {
  const [{ path, take, release, start, cleanups }, other] = [await loopDisk(context), await loopDisk(context)];
  await take({ format: "ifEmpty" });
  await other.take({ format: "ifEmpty" });
  await run(`fsfreeze --freeze ${other.path}`);
  cleanups.push(() => run(`fsfreeze --unfreeze ${other.path}`));
  const { child } = await start("sh", "-c", `cd ${path}; echo; exec touch ${other.path}/file`);
  await until("it waits", () => readFileSync(`/proc/${child.pid}/stat`, "utf8").includes("(touch) D"));
  assert.match((await release()) ?? "", new RegExp(`process ${child.pid} \\(touch\\) .*does not exit`));
});
