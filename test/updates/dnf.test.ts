import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { NO_RESTARTS } from "../../src/model/updates/tasks.ts";
import { TestHost, listed, work } from "./support/host.ts";

const LONG = "a-package-with-a-name-that-is-much-too-long-for-one-column-of-the-table-of-dnf";

async function rpmHost(t: TestContext, hasSystemd = false): Promise<TestHost> {
  const host = new TestHost(hasSystemd);
  t.after(() => host.remove());
  await host.create();
  host.write("/etc/dnf/dnf.conf", "[main]\ngpgcheck=0\nplugins=0\nskip_if_unavailable=True\n");
  host.write("/etc/dnf/vars/releasever", "1\n");
  repository(host, "file:///srv/repository");
  await build(host, "/srv/first", "base", "1", "Provides: /bin/sh");
  await host.sh("rpm -i /srv/first/*.rpm; rm -r /srv/first; mkdir /srv/repository; createrepo_c /srv/repository");
  return host;
}

function repository(host: TestHost, url: string): void {
  host.write("/etc/yum.repos.d/test.repo", `[test]\nname=test\nbaseurl=${url}\nskip_if_unavailable=True\nretries=1\n`);
}

/** A package with the program /usr/bin/NAME. */
async function build(host: TestHost, folder: string, name: string, version: string, fields = "", post = "true") {
  const head = `Name: ${name}\nVersion: ${version}\nRelease: 1\nSummary: test\nLicense: MIT\nAutoReqProv: no`;
  const file = `/usr/bin/${name}`;
  const body = `%install\ninstall -D /bin/sleep %{buildroot}${file}\n%post\n${post}\n%files\n${file}`;
  host.write("/tmp/test.spec", `${head}\n${fields}\n%description\ntest\n${body}\n`);
  const macros = [
    `_rpmdir ${folder}`,
    "_rpmfilename %%{NAME}-%%{VERSION}.rpm",
    "_build_id_links none",
    "__os_install_post true",
  ];
  await host.sh(`rpmbuild -bb ${macros.map((macro) => `--define '${macro}'`).join(" ")} /tmp/test.spec`);
}

async function offer(host: TestHost, name: string, fields = "", post = "true"): Promise<void> {
  await build(host, "/srv/first", name, "1");
  await build(host, "/srv/repository", name, "2", fields, post);
  await host.sh("rpm -i /srv/first/*.rpm; rm -r /srv/first; createrepo_c /srv/repository");
}

test("dnf finds an update despite its cache, installs it, and starts no stopped unit", async (t) => {
  const host = await rpmHost(t, true);
  await host.sh("dnf makecache");
  await build(host, "/srv/repository", "extra", "1");
  await offer(host, LONG, "Epoch: 3\nRequires: extra", "systemctl restart standby");
  await offer(host, "app");
  for (const unit of ["app", "standby"])
    host.write(`/etc/systemd/system/${unit}.service`, "[Service]\nExecStart=/usr/bin/app 600\n");
  await host.sh("systemctl start app");
  const scan = await host.succeeds("scan", "system");
  assert.deepEqual([listed(scan), scan.restarts.units], [[`${LONG} 1-1 3:2-1`, "app 1-1 2-1"], ["app.service"]]);
  await host.succeeds("download", "dnf");
  assert.deepEqual(listed(await host.succeeds("install", "dnf")), [...listed(scan), "extra - 1-1"]);
  assert.equal(await host.sh("systemctl is-active app standby || true"), "active\ninactive");
  const again = await host.succeeds("scan", "dnf");
  assert.deepEqual([again.count, again.restarts], [0, NO_RESTARTS]);
});

test("dnf: an update that cannot be installed and an unreachable repository are errors", async (t) => {
  const host = await rpmHost(t);
  await offer(host, "app", "Requires: absent");
  await host.fails(/nothing provides absent/, "scan", "dnf");
  repository(host, "file:///srv/absent");
  await host.sh("dnf --refresh check-update");
  await host.fails(/could not be refreshed/, "scan", "dnf");
});

test("dnf: after a power loss a scan fails, and the next install repairs", async (t) => {
  const host = await rpmHost(t);
  await offer(host, "app", "", "[ -e /var/hung ] || { touch /var/hung; sleep 600; }");
  await host.run(host.task(work("install", "dnf")), 1);
  await host.untilExists("/var/hung");
  await host.powerOff();
  await host.boot();
  await host.fails(/incomplete \(app\).*dnf remove --duplicates/, "scan", "dnf");
  await host.succeeds("install", "dnf");
  assert.equal(await host.sh("rpm -q --qf '%{VERSION} ' app"), "2");
});

test("a folder of rpm files", async (t) => {
  const host = await rpmHost(t);
  for (const version of ["9", "10"]) await build(host, "/srv/fixes", "base", version, "Provides: /bin/sh");
  assert.deepEqual(listed(await host.succeeds("install", "folder:/srv/fixes")), ["base 1-1 10-1"]);
  assert.equal((await host.succeeds("scan", "folder:/srv/fixes")).count, 0);
});
