import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { boots, prepareKit } from "../../src/lab/kernel/kit.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { sh } from "../support/sh.ts";
import { withLab } from "./support/with-lab.ts";

/** The lab where user-mode Linux does not boot. */

test("a kernel that does not run its first process is distinguished from one that does", async () => {
  process.env["MUSTER_LAB_KERNEL"] = "uml";
  const { kernel, preload } = await prepareKit();
  assert.equal(await boots(kernel, preload), true);
  assert.equal(await boots("/bin/echo"), false);
});

test("two hosts in QEMU reach each other, share a disk, and can be paused and powered off", async () => {
  process.env["MUSTER_LAB_KERNEL"] = "qemu";
  await withLab({ hosts: 2, kernel: { disks: [1024 ** 2] } }, async (lab) => {
    const on = (host: string, script: string): Promise<string> =>
      sh(lab.host(host), script, { limitMs: PATIENCE_MS, stopsAtError: true });
    const answers = async (): Promise<boolean> => (await lab.client.run(["ping", "-c1", "-W3", "n2"])).code === 0;
    assert.match(await on("n1", "uname -r"), /-amd64$/);
    await on("n1", "ping -c1 -w20 n2; printf shared | dd of=/dev/ubdb conv=fsync; echo state > /var/lib/muster/file");
    assert.equal(await on("n2", "head -c6 /dev/ubdb"), "shared");
    assert.equal(readFileSync(join(lab.host("n1").stateDirectory, "file"), "utf8"), "state\n");
    await lab.pause("n2");
    assert.equal(await answers(), false);
    await lab.resume("n2");
    assert.equal(await answers(), true);
    await lab.powerOff("n2");
    assert.equal(await answers(), false);
  });
});
