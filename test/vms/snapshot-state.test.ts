import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { changeSnapshot } from "../../src/drivers/qemu/disk-changes.ts";
import { removeFiles } from "../../src/drivers/qemu/images.ts";
import { STATE_FILES } from "../../src/model/vms/spec.ts";
import type { VmDisk } from "../../src/model/vms/spec.ts";

test("a snapshot has the TPM and the UEFI variables that its disks need", async (t) => {
  const directory = mkdtempSync(`${tmpdir()}/muster-snapshot-`);
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const source = `${directory}/disk0.qcow2`;
  execFileSync("qemu-img", ["create", "-q", "-f", "qcow2", source, "1M"]);
  const disks: VmDisk[] = [
    { name: "disk0", source, kind: "file", format: "qcow2", media: "disk", slot: 8, settings: {} },
  ];
  const control = { signal: new AbortController().signal, progress: () => undefined };
  const change = (action: "create" | "revert" | "delete", name: string) =>
    changeSnapshot({ uuid: "", isRunning: false, disks, directory, action, name }, control);
  const paths = [STATE_FILES.tpm, STATE_FILES.variables].map((name) => `${directory}/${name}`);
  const write = (text: string): void => paths.forEach((path) => writeFileSync(path, text));
  const read = (): string[] => paths.map((path) => readFileSync(path, "utf8"));

  for (const name of ["first", "second"]) {
    write(name);
    await change("create", name);
  }
  write("third");
  for (const name of ["first", "second", "first"]) {
    await change("revert", name);
    assert.deepEqual(read(), [name, name]);
  }
  await change("delete", "first");
  assert.doesNotMatch(readdirSync(directory).join(), /first/);
  await removeFiles({ directory, disks });
  assert.equal(existsSync(directory), false);
});
