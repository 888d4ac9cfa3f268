import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { closeSync, constants, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { isInUse } from "../../src/drivers/storage/mounts.ts";

test("simultaneous probes of a device do not take each other for its user", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-in-use-"));
  context.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "disk"), Buffer.alloc(65_536));
  const device = execFileSync("losetup", ["--find", "--show", join(directory, "disk")], { encoding: "utf8" }).trim();
  context.after(() => execFileSync("losetup", ["--detach", device]));

  // `cluster apply` checks all disks of its file at once.
  const many = Array.from({ length: 64 }, () => device);
  for (let round = 0; round < 10; round++) assert.ok(!(await Promise.all(many.map(isInUse))).includes(true));
  const held = openSync(device, constants.O_RDONLY | constants.O_EXCL);
  context.after(() => closeSync(held));
  assert.equal(await isInUse(device), true);
});
