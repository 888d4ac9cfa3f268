import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, renameSync } from "node:fs";
import { rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Pins } from "../../../src/drivers/qemu/pins.ts";

const root = realpathSync(mkdtempSync(join(tmpdir(), "muster-pins-")));
after(() => rmSync(root, { recursive: true }));
mkdirSync(`${root}/real`);
writeFileSync(`${root}/real/disk`, "the disk");
writeFileSync(`${root}/canary`, "the canary");

function pinning<Result>(work: (pins: Pins) => Promise<Result>): Promise<Result> {
  return Pins.with(new AbortController().signal, work);
}

test("a link on storage that others can write is refused, at any position in the path", () =>
  pinning(async (pins) => {
    symlinkSync(`${root}/canary`, `${root}/file-link`);
    symlinkSync("real", `${root}/directory-link`);
    symlinkSync(`${root}/absent`, `${root}/dangling`);
    await assert.rejects(pins.file(`${root}/file-link`), /file-link is a symbolic link/);
    await assert.rejects(pins.file(`${root}/file-link`, { mayBeLink: true }), /file-link is a symbolic link/);
    await assert.rejects(pins.file(`${root}/directory-link/disk`), /directory-link is a symbolic link/);
    await assert.rejects(pins.file(`${root}/real/../directory-link/disk`), /directory-link is a symbolic link/);
    await assert.rejects(pins.directory(`${root}/dangling/state`), /dangling is a symbolic link/);
    assert.equal(existsSync(`${root}/absent`), false);
  }));

const IF_ROOT_OWNS = { skip: statSync("/").uid !== 0 && "in this user namespace, the system's files are not root's" };

test("the system's own links to directories are followed, and its links to files only on request", IF_ROOT_OWNS, () =>
  pinning(async (pins) => {
    assert.equal(statSync((await pins.directory("/var/run"))!).ino, statSync("/run").ino);
    await assert.rejects(pins.file("/bin/sh"), /sh is a symbolic link/);
    assert.equal((await pins.file("/bin/sh", { mayBeLink: true })).sizeBytes, statSync("/bin/sh").size);
  }),
);

test("a pinned file stays the same when its name is replaced", () =>
  pinning(async (pins) => {
    writeFileSync(`${root}/replaced`, "the disk");
    const { path, head, sizeBytes } = await pins.file(`${root}/replaced`, { headBytes: 3 });
    symlinkSync(`${root}/canary`, `${root}/next`);
    renameSync(`${root}/next`, `${root}/replaced`);
    assert.deepEqual([readFileSync(path, "utf8"), String(head), sizeBytes], ["the disk", "the", 8]);
  }));

test("pipes, directories and character devices are not disks", () =>
  pinning(async (pins) => {
    execFileSync("mkfifo", [`${root}/pipe`]);
    for (const path of [`${root}/pipe`, `${root}/real`, "/dev/null", "/"])
      await assert.rejects(pins.file(path, { headBytes: 1 }), /neither a regular file nor a block device/);
    await assert.rejects(pins.file(`${root}/canary/disk`), /canary is not a directory/);
    await assert.rejects(pins.file(`${root}/none/disk`), /there is no file .*none\/disk/);
  }));

test("an error names the file, and the descriptor is closed afterwards", async () => {
  let pinned = "";
  const failing = pinning(async (pins) => {
    pinned = (await pins.file(`${root}/real/disk`)).path;
    throw new Error(`Could not open '${pinned}'`);
  });
  await assert.rejects(failing, { message: `Could not open '${root}/real/disk'` });
  while (existsSync(pinned)) await new Promise((resolve) => setTimeout(resolve, 10));
});

test("an aborted request is rejected", async () => {
  const reading = Pins.with(AbortSignal.abort(), (pins) => pins.file(`${root}/real/disk`));
  await assert.rejects(reading, /real\/disk cannot be read/);
});
