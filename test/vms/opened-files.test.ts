import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readlinkSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { diskToolArguments } from "../../src/drivers/qemu/arguments.ts";
import { qemuCapabilities, qemuPath } from "../../src/drivers/qemu/capabilities.ts";
import { Qmp } from "../../src/drivers/qemu/qmp.ts";
import { requireSingleFiles } from "../../src/drivers/qemu/vm-files.ts";
import type { VmDisk } from "../../src/model/vms/spec.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { BareQemu, emptyDisk, isTrimmed } from "./support/bare-qemu.ts";

/** The guards behind the check of the header, for an image that changes after it: QEMU gets the image unchecked. */

const directory = mkdtempSync(join(tmpdir(), "muster-images-"));
after(() => rmSync(directory, { recursive: true }));

async function open(name: string, ...options: string[]): Promise<{ problem: string; files: string[] }> {
  const source = join(directory, name);
  execFileSync("qemu-img", ["create", "-q", "-f", "qcow2", ...options, source, "1M"]);
  const disk: VmDisk = { name, source, kind: "file", format: "qcow2", media: "disk", slot: 8, settings: {} };
  const launch = { version: (await qemuCapabilities()).version, user: { userId: 65_534, groupId: 65_534 } };
  const child = spawn(
    qemuPath(),
    diskToolArguments(disk, { path: source, isDevice: false, checksCaller: false, isDirect: false }, launch),
  );
  try {
    const qmp = await Qmp.overPipes(child, PATIENCE_MS);
    const problem = await requireSingleFiles(qmp, [disk]).then(() => "", String);
    const files = readdirSync(`/proc/${child.pid}/fd`).map((one) => readlinkSync(`/proc/${child.pid}/fd/${one}`));
    return { problem, files: files.filter((path) => path.startsWith(directory)) };
  } finally {
    child.kill("SIGKILL");
    await once(child, "exit");
  }
}

test("QEMU does not open a backing file, and reports it and a data file before any use", async () => {
  assert.deepEqual(await open("plain"), { problem: "", files: [join(directory, "plain")] });
  const backed = await open("backed", "-b", join(directory, "plain"), "-F", "qcow2");
  assert.deepEqual(backed.files, [join(directory, "backed")]);
  assert.match(backed.problem, /has a backing file/);
  assert.match((await open("split", "-o", `data_file=${directory}/data`)).problem, /has an external data file/);
});

test("without root, QEMU writes, trims, copies and grows local files, which stay root's", async () => {
  const disks = [await emptyDisk(`${directory}/a.qcow2`), await emptyDisk(`${directory}/b.raw`)];
  await BareQemu.with(disks, null, async (vm) => {
    for (const disk of disks) {
      await vm.write(disk);
      assert.ok(await isTrimmed(disk), `${disk.source} has kept its space`);
      await vm.mirror(disk, await emptyDisk(`${directory}/${disk.name}2.qcow2`));
      await vm.change(disk);
      assert.equal(statSync(disk.source).uid, 0);
    }
  });
});
