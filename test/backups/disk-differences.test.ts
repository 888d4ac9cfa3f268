import assert from "node:assert/strict";
import { watch } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { VmDisk } from "../../src/model/vms/spec.ts";
import { checkSafety } from "../support/safety.ts";
import { Guest } from "./support/chained-guest.ts";
import { loseContents, Standby } from "./support/standby.ts";

/** Restores of only the new increments of guests' disks, with real restic and QEMU's tools. As root. */

/** The images in `live` have the guest's first backup. */
async function openSite(t: TestContext, format: VmDisk["format"], count = 1) {
  const guest = await Guest.open(t, { count, size: "8193k" });
  const { bench } = guest;
  const disks = guest.disks.map((one) => ({ ...one, format, source: `${bench.top}/live/${one.name}` }));
  const standby = new Standby(
    bench,
    disks.map((disk, part) => ({ kind: "disk", part, disk })),
  );
  await standby.restore(guest.last!);
  const requireEqual = async (): Promise<void> => {
    for (const { name } of disks) {
      const answer = await bench.sh(`qemu-img compare -f qcow2 -F ${format} ${name}.qcow2 live/${name} || :`);
      checkSafety("lost write", () => assert.equal(answer, "Images are identical."));
    }
    assert.equal(await bench.sh("ls -A live"), disks.map(({ name }) => name).join("\n"));
  };
  const check = async (): Promise<string> => {
    const method = await standby.restore(await guest.backUp());
    await requireEqual();
    return method;
  };
  return { guest, bench, standby, requireEqual, check };
}

for (const format of ["qcow2", "raw"] as const) {
  test(`only the new increments are read, and are applied to the same ${format} file`, async (t) => {
    const { guest, bench, standby, check } = await openSite(t, format);
    const inode = await bench.sh("stat -c %i live/disk0");
    await loseContents(bench);
    await guest.io("write -P 7 70k 512", "write -z 128k 4k", "discard 1M 1M", "write -P 8 8192k 1k");
    assert.equal(await check(), "difference");
    await loseContents(bench);
    await guest.io("write -P 9 64k 128k", "write -P 9 5M 1k");
    await guest.backUp();
    await guest.io("write -z -u 64k 64k");
    assert.equal(await check(), "difference");
    const version = await bench.sh("stat -c '%i %y' live/disk0");
    assert.equal(await standby.restore(guest.last!), "difference");
    assert.equal(await bench.sh("stat -c '%i %y' live/disk0"), version);
    assert.equal(version.split(" ")[0], inode);
  });

  test(`increments are applied to a ${format} file again after a kill`, async (t) => {
    const { guest, bench, standby, requireEqual } = await openSite(t, format);
    for (const command of ["write -P 5 2M 4M", "discard 3M 2M", "write -P 6 4M 3M"]) {
      await guest.io(command);
      await guest.backUp();
    }
    const before = await bench.sh("md5sum live/disk0");
    await standby.stage(guest.last!);
    assert.equal(await bench.sh("md5sum live/disk0"), before);
    for (const events of [1, 3, 6]) {
      const stop = new AbortController();
      let seen = 0;
      const watcher = watch(`${bench.top}/live/disk0`, () => ++seen === events && stop.abort(new Error("killed")));
      await standby.take("commit", stop.signal).catch((error: Error) => assert.equal(error.message, "killed"));
      watcher.close();
    }
    for (const step of ["resume", "commit", "revert"] as const) await standby.take(step);
    assert.deepEqual(await standby.finish(), ["difference"]);
    await requireEqual();
  });
}

test("another chain is restored in full, also if its files have the same names and sizes", async (t) => {
  const { guest, bench, standby, requireEqual, check } = await openSite(t, "qcow2");
  const sizesOf = async () => (await bench.partsOf(guest.last!)).map((one) => [one.sizeBytes, one.increments]);
  await guest.io("write -P 4 0 4k");
  assert.equal(await check(), "difference");
  const sizes = await sizesOf();
  // First the base differs, and then only the first increment.
  for (const [base, increment] of [
    [5, 4],
    [5, 6],
  ]) {
    await guest.io("write -P 1 0 3M", `write -P ${base} 1M 4k`);
    guest.last = undefined;
    await guest.backUp();
    await guest.io(`write -P ${increment} 0 4k`);
    await guest.backUp();
    assert.deepEqual(await sizesOf(), sizes);
    assert.equal(await standby.restore(guest.last!), "full");
    await requireEqual();
  }
  const older = guest.last!;
  assert.equal(await check(), "difference");
  assert.equal(await standby.restore(older), "full");
  await bench.sh("qemu-img resize live/disk0 9M");
  assert.equal(await check(), "full");
  await bench.sh("rm live/disk0");
  await standby.restore(await guest.backUp());
  await requireEqual();
});

test("a revert completes the full restore of one disk beside the difference of another", async (t) => {
  const { guest, bench, standby, requireEqual } = await openSite(t, "qcow2", 2);
  await guest.io("write -P 4 0 4k");
  await bench.sh("qemu-img resize disk1.qcow2 9M; qemu-io -c 'write -P 5 0 4k' disk1.qcow2");
  await standby.stage(await guest.backUp());
  await standby.take("revert");
  assert.deepEqual(await standby.finish(), ["difference", "full"]);
  await requireEqual();
});

test("an increment that differs from the manifest is refused, and none is applied", async (t) => {
  const { guest, bench, standby } = await openSite(t, "qcow2");
  const before = await bench.sh("md5sum live/*");
  await guest.backUp();
  await guest.io("write -P 4 0 4k");
  const made = await guest.backUp();
  const [part] = await bench.partsOf(made);
  const increments = part!.increments!.map((one, at) => ({ ...one, sizeBytes: part!.increments![1 - at]!.sizeBytes }));
  await assert.rejects(standby.stage(made, { parts: [{ ...part!, increments }] }), /does not have the size/);
  await assert.rejects(standby.take("commit"), /list: No such file/);
  await standby.take("finish");
  assert.equal(await bench.sh("md5sum live/*"), before);
});
