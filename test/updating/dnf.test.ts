import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { NO_RESTARTS } from "../../src/model/update-tasks.ts";
import { TestMachine, listed, work } from "./support/machine.ts";

const LONG = "a-package-with-a-name-that-is-much-too-long-for-one-column-of-the-table-of-dnf";

async function rpmMachine(t: TestContext, hasSystemd = false): Promise<TestMachine> {
  const machine = new TestMachine(hasSystemd);
  t.after(() => machine.remove());
  await machine.create();
  machine.write("/etc/dnf/dnf.conf", "[main]\ngpgcheck=0\nplugins=0\nskip_if_unavailable=True\n");
  machine.write("/etc/dnf/vars/releasever", "1\n");
  repository(machine, "file:///srv/repository");
  await build(machine, "/srv/first", "base", "1", "Provides: /bin/sh");
  await machine.sh("rpm -i /srv/first/*.rpm; rm -r /srv/first; mkdir /srv/repository; createrepo_c /srv/repository");
  return machine;
}

function repository(machine: TestMachine, url: string): void {
  machine.write(
    "/etc/yum.repos.d/test.repo",
    `[test]\nname=test\nbaseurl=${url}\nskip_if_unavailable=True\nretries=1\n`,
  );
}

/** A package with the program /usr/bin/NAME. */
async function build(machine: TestMachine, folder: string, name: string, version: string, fields = "", post = "true") {
  const head = `Name: ${name}\nVersion: ${version}\nRelease: 1\nSummary: test\nLicense: MIT\nAutoReqProv: no`;
  const file = `/usr/bin/${name}`;
  const body = `%install\ninstall -D /bin/sleep %{buildroot}${file}\n%post\n${post}\n%files\n${file}`;
  machine.write("/tmp/test.spec", `${head}\n${fields}\n%description\ntest\n${body}\n`);
  const macros = [
    `_rpmdir ${folder}`,
    "_rpmfilename %%{NAME}-%%{VERSION}.rpm",
    "_build_id_links none",
    "__os_install_post true",
  ];
  await machine.sh(`rpmbuild -bb ${macros.map((macro) => `--define '${macro}'`).join(" ")} /tmp/test.spec`);
}

async function offer(machine: TestMachine, name: string, fields = "", post = "true"): Promise<void> {
  await build(machine, "/srv/first", name, "1");
  await build(machine, "/srv/repository", name, "2", fields, post);
  await machine.sh("rpm -i /srv/first/*.rpm; rm -r /srv/first; createrepo_c /srv/repository");
}

test("dnf finds an update despite its cache, installs it, and starts no stopped unit", async (t) => {
  const machine = await rpmMachine(t, true);
  await machine.sh("dnf makecache");
  await build(machine, "/srv/repository", "extra", "1");
  await offer(machine, LONG, "Epoch: 3\nRequires: extra", "systemctl restart standby");
  await offer(machine, "app");
  for (const unit of ["app", "standby"])
    machine.write(`/etc/systemd/system/${unit}.service`, "[Service]\nExecStart=/usr/bin/app 600\n");
  await machine.sh("systemctl start app");
  const scan = await machine.succeeds("scan", "system");
  assert.deepEqual([listed(scan), scan.restarts.units], [[`${LONG} 1-1 3:2-1`, "app 1-1 2-1"], ["app.service"]]);
  await machine.succeeds("download", "dnf");
  assert.deepEqual(listed(await machine.succeeds("install", "dnf")), [...listed(scan), "extra - 1-1"]);
  assert.equal(await machine.sh("systemctl is-active app standby || true"), "active\ninactive");
  const again = await machine.succeeds("scan", "dnf");
  assert.deepEqual([again.count, again.restarts], [0, NO_RESTARTS]);
});

test("dnf: an update that cannot be installed and an unreachable repository are errors", async (t) => {
  const machine = await rpmMachine(t);
  await offer(machine, "app", "Requires: absent");
  await machine.fails(/nothing provides absent/, "scan", "dnf");
  repository(machine, "file:///srv/absent");
  await machine.sh("dnf --refresh check-update");
  await machine.fails(/could not be refreshed/, "scan", "dnf");
});

test("dnf: after a power loss a scan fails, and the next install repairs", async (t) => {
  const machine = await rpmMachine(t);
  await offer(machine, "app", "", "[ -e /var/hung ] || { touch /var/hung; sleep 600; }");
  await machine.run(machine.task(work("install", "dnf")), 1);
  await machine.untilExists("/var/hung");
  await machine.powerOff();
  await machine.boot();
  await machine.fails(/incomplete \(app\).*dnf remove --duplicates/, "scan", "dnf");
  await machine.succeeds("install", "dnf");
  assert.equal(await machine.sh("rpm -q --qf '%{VERSION} ' app"), "2");
});

test("a folder of rpm files", async (t) => {
  const machine = await rpmMachine(t);
  for (const version of ["9", "10"]) await build(machine, "/srv/fixes", "base", version, "Provides: /bin/sh");
  assert.deepEqual(listed(await machine.succeeds("install", "folder:/srv/fixes")), ["base 1-1 10-1"]);
  assert.equal((await machine.succeeds("scan", "folder:/srv/fixes")).count, 0);
});
