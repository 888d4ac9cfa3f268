import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, mock, test } from "node:test";
import { openDisk } from "../../src/drivers/qemu/hot-plug.ts";
import { removeFiles } from "../../src/drivers/qemu/images.ts";
import { createFiles } from "../../src/drivers/qemu/new-disks.ts";
import { Pins } from "../../src/drivers/qemu/pins.ts";
import type { PinRequest } from "../../src/drivers/qemu/pins.ts";
import { MOVED_DISKS } from "../../src/model/vms/requests.ts";
import { BareQemu, emptyDisk } from "./support/bare-qemu.ts";

/** Who gets a disk. Local files are treated as those on NFS 4.2, which nfs.test.ts uses. */

const directory = mkdtempSync(join(tmpdir(), "muster-owners-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const { find } = Pins.prototype;
mock.method(Pins.prototype, "find", async function (this: Pins, request: PinRequest) {
  const found = await find.call(this, request);
  return found && { ...found, checksCaller: true };
});

for (const format of ["raw", "qcow2"]) {
  test(`a hot plug does not take a ${format} disk from a running guest`, async () => {
    const disk = await emptyDisk(`${directory}/plugged.${format}`);
    await BareQemu.with([disk], null, async ({ qemu }) => {
      await BareQemu.with([], null, (other) =>
        openDisk(other.qemu, disk).catch(({ message }: Error) => assert.match(message, /lock/)),
      );
      assert.equal(statSync(disk.source).uid, qemu.user.userId);
    });
  });
}

test("a machine that resumes from a saved state does not take a disk from a running guest", async () => {
  const disk = await emptyDisk(`${directory}/resumed.qcow2`);
  await BareQemu.with([disk], null, async ({ qemu }) => {
    await BareQemu.with([disk], `unix:${directory}/memory`, async () => undefined);
    assert.equal(statSync(disk.source).uid, qemu.user.userId);
  });
});

test("a guest gets a disk that has moved to a volume which all users can enter", async () => {
  const volume = mkdtempSync(`${directory}/volume-`);
  chmodSync(volume, 0o755);
  const like = await emptyDisk(`${directory}/like.qcow2`);
  const disks = ["web", "db"].map((name) => ({ ...like, source: `${volume}/${MOVED_DISKS}/${name}-disk0.qcow2` }));
  const control = { signal: new AbortController().signal, progress: () => undefined };
  for (const disk of disks) {
    const images = [{ disk, content: { kind: "empty", sizeBytes: 2 ** 24 } }] as const;
    for (const dryRun of [true, false]) await createFiles({ directory: null, images, dryRun }, control);
    await BareQemu.with([], null, async ({ qemu }) => {
      await openDisk(qemu, disk);
      assert.equal(statSync(disk.source).uid, qemu.user.userId);
    });
  }
  for (const [at, disk] of disks.entries()) {
    await removeFiles({ directory: null, disks: [disk] });
    assert.equal(existsSync(`${volume}/${MOVED_DISKS}`), at === 0);
  }
});
