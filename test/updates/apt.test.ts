import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_RESTARTS } from "../../src/model/updates/tasks.ts";
import { buildDebs, debianHost, installDebs, offerUpdates, program, publishDebs } from "./support/debs.ts";
import { eventually, listed, work } from "./support/host.ts";

test("apt takes new dependencies, removes nothing, keeps configuration, and then finds nothing", async (t) => {
  const host = await debianHost(t);
  const config = (value: string): string =>
    `mkdir etc; echo ${value} > etc/app.conf; echo /etc/app.conf > DEBIAN/conffiles`;
  await installDebs(host, { name: "app", version: "1", files: config("old") });
  await offerUpdates(host, { name: "rival", fields: "Conflicts: base" }, { name: "held" });
  const postinst = 'echo "$NEEDRESTART_SUSPEND $DEBIAN_FRONTEND" > /run/seen';
  const app = { name: "app", version: "1:2", fields: "Depends: extra", files: config("new"), postinst };
  await publishDebs(host, app, { name: "extra", version: "1" });
  await host.sh("echo mine > /etc/app.conf; apt-mark hold held");

  const scan = await host.succeeds("scan", "system");
  assert.deepEqual(listed(scan), ["app 1 1:2", "extra - 1"]);
  assert.match(scan.warnings.join(), /rival is held back.*held is held back/);
  await host.succeeds("download", "apt");
  assert.equal(await host.sh("ls /var/cache/apt/archives/*.deb | wc -l; dpkg-query -W app"), "2\napp\t1");
  assert.deepEqual(listed(await host.succeeds("install", "apt")), listed(scan));
  assert.equal(await host.sh("cat /etc/app.conf /run/seen; dpkg-query -W base"), "mine\n1 noninteractive\nbase\t1");
  const again = await host.succeeds("scan", "apt");
  assert.deepEqual([again.count, again.restarts], [0, NO_RESTARTS]);
  await host.fails(/need to be removed/, "scan", "apt:rival");
});

test("apt updates only the packages that are named", async (t) => {
  const host = await debianHost(t);
  await offerUpdates(host, { name: "one" }, { name: "two" });
  await host.fails(/absent is not installed/, "scan", "apt:one,absent");
  await host.sh("apt-mark auto one");
  assert.deepEqual(listed(await host.succeeds("install", "apt:one")), ["one 1 2"]);
  assert.equal(await host.sh("apt-mark showauto one two"), "one");
  await host.fails(/not the name of a package/, "scan", "apt:--purge");
});

test("an unreachable repository is an error", async (t) => {
  const host = await debianHost(t);
  host.write("/etc/apt/sources.list", "deb [trusted=yes] http://127.0.0.1:1/ ./\n");
  host.write("/etc/apt/apt.conf.d/retries", 'Acquire::Retries "0";\n');
  await host.sh("apt-get update");
  await host.fails(/could not be refreshed.*Failed to fetch.*output\.log/, "scan", "apt");
});

for (const script of ["preinst", "postinst"])
  test(`after a power loss in ${script} the task fails, a scan fails, and the next install repairs`, async (t) => {
    const host = await debianHost(t);
    const hang = "[ -e /var/hung ] || { touch /var/hung; sleep 600; }";
    await offerUpdates(host, { name: "app", [script]: hang }, { name: "other", fields: "Depends: app (= 2)" });
    host.write("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 104\n", 0o755);
    const task = host.task(work("install", "apt"));
    await host.run(task, 1);
    await host.untilExists("/var/hung");
    await host.powerOff();
    await host.boot();

    assert.match((await host.run(task)).error!, /power loss interrupted/);
    assert.equal(await host.sh("/usr/sbin/policy-rc.d any start || echo $?"), "104");
    await host.fails(/incomplete \(app.*dpkg --configure -a/, "scan", "apt");
    const { updates } = await host.succeeds("install", "apt");
    assert.deepEqual(
      updates.map(({ name, to }) => name + to),
      ["app2", "other2"],
    );
    assert.equal(await host.sh("dpkg --audit; cat /usr/sbin/policy-rc.d*"), "#!/bin/sh\nexit 104");
    assert.equal((await host.succeeds("scan", "apt")).count, 0);
  });

test("a failed version check fails the task, and a retry installs again", async (t) => {
  const host = await debianHost(t);
  await offerUpdates(host, { name: "app" });
  await buildDebs(host, "/srv/old", { name: "app", version: "1" });
  const undo = "DPKG_FRONTEND_LOCKED=1 dpkg -i /srv/old/app_1.deb; rm /etc/apt/apt.conf.d/undo";
  host.write("/etc/apt/apt.conf.d/undo", `DPkg::Post-Invoke { "${undo}"; };\n`);
  await host.fails(/app 2 is not installed \(found: 1\)/, "install", "apt");
  assert.deepEqual(listed(await host.succeeds("install", "apt")), ["app 1 2"]);
});

test("a failing package is quoted", async (t) => {
  const host = await debianHost(t);
  await offerUpdates(host, { name: "app", postinst: "exit 3" });
  await host.fails(/installation failed.*error processing package app.*exit status 3/, "install", "apt");
});

test("a policy that forbids the installation is found by the scan", async (t) => {
  const host = await debianHost(t);
  await offerUpdates(host, { name: "app", files: program("app"), fields: "Installed-Size: 1" });
  const policies: readonly [string, string, RegExp][] = [
    ["mount --bind -o ro /usr /usr", "umount -l /usr", /\/usr is read-only/],
    ["mount --bind -o ro /var/lib/dpkg /var/lib/dpkg", "umount /var/lib/dpkg", /dpkg is read-only/],
    ["mount --bind -o noexec /var/lib/dpkg /var/lib/dpkg", "umount /var/lib/dpkg", /may not run.*noexec/],
    ["chmod -x /usr/bin/dpkg", "chmod +x /usr/bin/dpkg", /dpkg is not executable/],
    ["chattr +i /usr/bin/dpkg", "chattr -i /usr/bin/dpkg", /chattr -i \/usr\/bin\/dpkg/],
    ["chattr +i /usr/bin/app", "chattr -i /usr/bin/app", /chattr -i \/usr\/bin\/app/],
    ["mount -t tmpfs -o size=1m x /var/cache/apt/archives", "umount /var/cache/apt/archives", /only 1 MB are free/],
  ];
  for (const [impose, lift, message] of policies) {
    await host.sh(impose);
    await host.fails(message, "scan", "system");
    await host.sh(lift);
  }
  await publishDebs(host, { name: "app", version: "3", fields: "Installed-Size: 2000000000" });
  await host.fails(/need \d{7} MB in \/usr/, "scan", "apt");
});

test("a scan waits for a running dpkg, and does not take it for an interrupted one", async (t) => {
  const host = await debianHost(t);
  const postinst = "touch /run/busy; until [ -e /run/go ]; do sleep 0.05; done";
  const other = installDebs(host, { name: "slow", version: "1", postinst });
  await host.untilExists("/run/busy");
  const scan = host.succeeds("scan", "apt");
  await eventually(async () => /lock/.test((await host.ask<string | null>({ call: "activity" })) ?? ""));
  await host.sh("touch /run/go");
  await Promise.all([other, scan]);
});

test("all nodes get the same phased updates", async (t) => {
  const host = await debianHost(t);
  const fields = "Phased-Update-Percentage: 50";
  await offerUpdates(host, ...Array.from({ length: 12 }, (_, at) => ({ name: `phased${at}`, fields })));
  const lists = [];
  for (const digit of "12") {
    host.write("/etc/machine-id", `${digit.repeat(32)}\n`);
    lists.push(listed(await host.succeeds("scan", "apt")));
  }
  assert.deepEqual(lists[0], lists[1]);
  assert.ok(lists[0]!.length > 0 && lists[0]!.length < 12, String(lists[0]));
});

test("files that a package creates in the mount point of an absent disk are reported", async (t) => {
  const host = await debianHost(t);
  await offerUpdates(host, { name: "db", postinst: "touch /srv/absent/data/ibdata1 /srv/mounted/ibdata1" });
  await host.sh("mkdir -p /srv/absent/data /srv/mounted; mount -t tmpfs disk /srv/mounted");
  const mountPoints = ["/srv/absent", "/srv/mounted", "/srv/missing"];
  const { error, warnings } = await host.run(host.task(work("install", "apt"), { mountPoints }));
  assert.deepEqual([error, warnings.length], [null, 1]);
  assert.match(warnings[0]!, /files in \/srv\/absent, .*\(data\/ibdata1\)/);
});

test("a folder: newer files for all nodes and for this one, if only root can write them", async (t) => {
  const host = await debianHost(t);
  const folder = "folder:/srv/fixes";
  await installDebs(host, { name: "ahead", version: "5" });
  const [nine, ten] = [
    { name: "base", version: "9" },
    { name: "base", version: "10" },
  ];
  await buildDebs(host, "/srv/fixes", nine, ten, { name: "ahead", version: "4" });
  await buildDebs(host, "/srv/fixes/n1", { name: "mine", version: "1" });
  await buildDebs(host, "/srv/fixes/n2", { name: "theirs", version: "1" });
  for (const path of ["/srv", "/srv/fixes/n1", "/srv/fixes/base_9.deb"]) {
    await host.sh(`chmod g+w ${path}`);
    await host.fails(new RegExp(`chmod go-w ${path}$`), "scan", folder);
    await host.sh(`chmod g-w ${path}`);
  }
  assert.deepEqual(listed(await host.succeeds("scan", folder)), ["base 1 10", "mine - 1"]);
  await host.succeeds("download", folder);
  assert.deepEqual(listed(await host.succeeds("install", folder)), ["base 1 10", "mine - 1"]);
  assert.equal((await host.succeeds("scan", folder)).count, 0);
});
