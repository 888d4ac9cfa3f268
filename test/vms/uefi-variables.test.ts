import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { uefiVariablesPath } from "../../src/model/vms.ts";
import { UEFI_CODE } from "../../src/qemu/arguments.ts";
import { copyVariables, whyVariablesUnusable } from "../../src/qemu/uefi-variables.ts";

/** With the files of Debian's OVMF. */
const WITH_KEYS = "/usr/share/OVMF/OVMF_VARS_4M.snakeoil.fd";

test("UEFI variables are copied if the firmware can use them, and never over others", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-uefi-"));
  context.after(() => rmSync(directory, { recursive: true }));
  assert.equal(await whyVariablesUnusable(WITH_KEYS), null);
  assert.match((await whyVariablesUnusable(UEFI_CODE))!, /has \d+ bytes, and the firmware needs 540672/);
  assert.match((await whyVariablesUnusable(join(directory, "none.fd")))!, /none\.fd/);
  await copyVariables(WITH_KEYS, directory);
  assert.ok(readFileSync(uefiVariablesPath(directory)).equals(readFileSync(WITH_KEYS)));
  assert.equal(statSync(uefiVariablesPath(directory)).mode & 0o777, 0o600);
  await assert.rejects(copyVariables(WITH_KEYS, directory), /exists/);
});
