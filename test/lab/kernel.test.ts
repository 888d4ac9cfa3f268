import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Lab } from "../../src/lab/lab.ts";
import { OUTSIDE } from "../../src/lab/whole/image.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { reboot } from "../matrix/stories/whole-site.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { shWith } from "../support/sh.ts";
import { untilWith } from "../support/until.ts";
import { withLab } from "./support/with-lab.ts";

/** The commands and faults of a lab whose hosts have their own kernel. No cluster runs here. */

const sh = shWith({ limitMs: PATIENCE_MS });
const until = untilWith({ everyMs: 200 });

async function answers(lab: Lab, host: string): Promise<boolean> {
  return (await lab.client.run(["ping", "-c1", "-W2", host])).code === 0;
}

function readDisk(lab: Lab): string {
  return `dd if=${lab.storage!.disks[0]!.device} iflag=direct bs=4096 count=1 status=none`;
}

async function programs(lab: Lab): Promise<void> {
  const n1 = lab.host("n1");
  const options = { input: "in ", environment: { WORD: "w" }, workingDirectory: "/var" };
  const result = await n1.run(["sh", "-c", "cat; echo $WORD $PWD $(hostname); echo bad >&2; exit 3"], options);
  assert.deepEqual(result, { code: 3, signal: null, stdout: "in w /var n1\n", stderr: "bad\n" });
  assert.equal((await n1.run(["no-such-program"])).code, 127);
  assert.equal((await sh(n1, "head -c 3000000 /dev/zero")).length, 3_000_000);
  assert.notEqual(await sh(n1, "uname -r"), await sh(lab.client, "uname -r"));
  const exit = once(n1.spawn(["sleep", "1234"], { stdio: "ignore" }), "exit");
  await until("it runs", () => n1.processId(/^sleep 1234/) !== null);
  await lab.kill("n1", "sleep 1234", "SIGTERM");
  assert.deepEqual(await exit, [null, "SIGTERM"]);
  await assert.rejects(n1.run(["sleep", "4321"], { timeoutMs: 3_000 }), { code: "MUSTER_TIMEOUT" });
  await until("it is killed at its time limit", () => n1.processId("sleep 4321") === null);
}

async function network(lab: Lab): Promise<void> {
  const n1 = lab.host("n1");
  await lab.cut("n1", { from: "client" });
  assert.equal(await answers(lab, "n1"), false);
  await lab.cut("n1", { network: "net1", unplug: true });
  assert.deepEqual((await sh(n1, "ip -brief link")).match(/^eth\d(?=.*NO-CARRIER)/gm), ["eth1"]);
  await lab.heal();
  assert.equal(await sh(n1, "cat /sys/class/net/eth1/operstate"), "up");
  await until("it answers after the cut", () => answers(lab, "n1"));
  await lab.pause("n1");
  assert.equal(await answers(lab, "n1"), false);
  await lab.resume("n1");
  await until("it answers after the pause", () => answers(lab, "n1"));
}

async function disks(lab: Lab): Promise<void> {
  const n1 = lab.host("n1");
  await sh(n1, `echo hello | dd of=${lab.storage!.disks[0]!.device} oflag=direct conv=sync bs=4096`);
  await lab.breakDisk("disk1", "hang");
  const held = sh(n1, readDisk(lab));
  assert.equal(await Promise.race([held, sleepMs(3_000)]), undefined);
  await lab.heal();
  assert.match(await held, /^hello/);
  await lab.breakDisk("disk1", "error");
  assert.match((await n1.run(["sh", "-c", readDisk(lab)], { timeoutMs: PATIENCE_MS })).stderr, /Remote I.O error/);
  await lab.heal("storage");
  await assert.rejects(lab.breakDisk("disk2", "error"), /no disk 'disk2'/);
  // The paths are listed in the order in which their logins have finished.
  const paths = async () => String((await sh(n1, "multipath -ll")).match(/failed|active ready/g)?.sort());
  for (const network of ["net0", "net1"]) {
    await lab.cut("n1", { from: "storage", network });
    await until("one path fails", async () => (await paths()) === "active ready,failed");
    assert.match(await sh(n1, readDisk(lab)), /^hello/);
    await lab.heal();
    await until("both paths work", async () => (await paths()) === "active ready,active ready");
  }
}

async function power(lab: Lab): Promise<void> {
  const n1 = lab.host("n1");
  await sh(n1, "echo 1 > /srv/synced; sync; echo 2 > /srv/cached");
  await lab.powerOff("n1");
  await lab.powerOn("n1");
  assert.equal(await sh(n1, "cat /srv/synced /srv/cached || :"), "1");
  assert.match(await sh(n1, readDisk(lab)), /^hello/);
  n1.spawn(["sh", "-c", "echo b > /proc/sysrq-trigger"], { stdio: "ignore" });
  await until("a reset switches it off", () => !n1.isOn);
}

async function completeDebian(lab: Lab): Promise<void> {
  const n1 = lab.host("n1");
  await sh(n1, "for unit in systemd-udevd networking ssh; do systemctl is-active $unit || exit; done");
  assert.match(await sh(n1, "cat /sys/fs/cgroup/cgroup.controllers"), /cpu .*memory/);
  assert.equal(await sh(n1, "dpkg --search $(command -v muster)"), "muster: /usr/bin/muster");
  await reboot(n1);
  await until("it answers after the reboot", () => answers(lab, "n1"));
  n1.spawn(["poweroff"], { stdio: "ignore" });
  await until("it has shut down", () => !n1.isOn);
  await lab.powerOn("n1");
}

/** Only a whole machine has the systemd of Debian 13. */
async function inhibitedReboot(lab: Lab): Promise<void> {
  const launch = import.meta.resolve("../../src/drivers/updates/launch.ts");
  const script = `import("${launch}").then((it) => it.requestReboot()).catch((error) => console.log(error.message))`;
  const locks = "systemd-inhibit --what=sleep --who=Player systemd-inhibit --what=shutdown:sleep --who=Backup";
  const refusal = await sh(lab.host("n1"), `${locks} ${OUTSIDE}${process.execPath}`, { input: script });
  assert.match(refusal, /^The reboot is blocked by 'Backup' \(process \d+\)\. .*systemd-inhibit --list$/);
}

for (const whole of [undefined, {}])
  test(whole === undefined ? "hosts with their own kernel" : "whole machines", (t) =>
    withLab({ hosts: 1, kernel: { storage: "iscsi", disks: [64 * 1024 ** 2], whole } }, async (lab) => {
      if (whole !== undefined) await t.test("run Debian and the package, and reboot", () => completeDebian(lab));
      if (whole !== undefined) await t.test("name what blocks the reboot of an update", () => inhibitedReboot(lab));
      await t.test("run programs", () => programs(lab));
      await t.test("are cut, unplugged and paused", () => network(lab));
      await t.test("have a disk that hangs, fails and loses a path", () => disks(lab));
      await t.test("lose their page cache with the power", () => power(lab));
    }),
  );

test("wrong options are refused before anything is fetched", async () => {
  const kernel = { storage: "iscsi", disks: [1024 ** 2] } as const;
  await assert.rejects(Lab.up({ hosts: 1, kernel: { ...kernel, disks: [1_000] } }), /--disks/);
  await assert.rejects(Lab.up({ hosts: ["storage"], kernel }), /name of the storage host/);
  await assert.rejects(Lab.up({ hosts: 1, kernel, stateBytesMax: 1024 ** 2 }), /--state-size/);
  await assert.rejects(Lab.up({ hosts: 1, kernel: { memoryMb: 1 } }), /--memory/);
  await assert.rejects(Lab.up({ hosts: 1, kernel: { whole: { packageFile: "/absent.deb" } } }), /--package/);
});
