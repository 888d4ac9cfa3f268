import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { boots, prepareKit } from "../../src/lab/kernel/kit.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { withLab } from "./support/with-lab.ts";

/** The lab where user-mode Linux does not boot. */

test("a kernel that does not run its first process is distinguished from one that does", async () => {
  process.env["MUSTER_LAB_KERNEL"] = "uml";
  assert.equal(await boots((await prepareKit()).kernel), true);
  assert.equal(await boots("/bin/echo"), false);
});

test("two hosts in QEMU reach each other, share a disk, and can be paused and powered off", async () => {
  process.env["MUSTER_LAB_KERNEL"] = "qemu";
  await withLab({ hosts: 2, kernel: { disks: [1024 ** 2] } }, async (lab) => {
    const sh = async (host: string, script: string): Promise<string> => {
      const { code, stdout, stderr } = await lab.host(host).run(["sh", "-ec", script], { timeoutMs: PATIENCE_MS });
      assert.equal(code, 0, `${script}: ${stderr}`);
      return stdout.trim();
    };
    const answers = async (): Promise<boolean> => (await lab.client.run(["ping", "-c1", "-W3", "n2"])).code === 0;
    assert.match(await sh("n1", "uname -r"), /-amd64$/);
    await sh("n1", "ping -c1 -w20 n2; printf shared | dd of=/dev/ubdb conv=fsync; echo state > /var/lib/muster/file");
    assert.equal(await sh("n2", "head -c6 /dev/ubdb"), "shared");
    assert.equal(readFileSync(join(lab.host("n1").stateDirectory, "file"), "utf8"), "state\n");
    await lab.pause("n2");
    assert.equal(await answers(), false);
    await lab.resume("n2");
    assert.equal(await answers(), true);
    await lab.powerOff("n2");
    assert.equal(await answers(), false);
  });
});
