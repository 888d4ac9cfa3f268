import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_RESTARTS } from "../../src/model/updates/tasks.ts";
import { debianHost, offerUpdates, program, publishDebs } from "./support/debs.ts";
import type { TestHost } from "./support/host.ts";
import { eventually, work } from "./support/host.ts";

/** Machines with systemd. */

function writeUnit(host: TestHost, name: string, lines: string): void {
  host.write(`/etc/systemd/system/${name}.service`, `[Service]\n${lines}\n[Install]\nWantedBy=multi-user.target\n`);
}

const mainProcess = (host: TestHost, unit: string): Promise<string> =>
  host.sh(`systemctl show -p MainPID --value ${unit}`);

test("old code is predicted and classified; only units without a role are restarted", async (t) => {
  const host = await debianHost(t, true);
  // As debhelper and older packages do it.
  const restart = ["db", "db@main", "standby", "corosync", "plain"].map(
    (unit) => `deb-systemd-invoke restart ${unit}.service`,
  );
  const postinst = [...restart, "invoke-rc.d --quiet standby start || true"].join("\n");
  await offerUpdates(host, { name: "shared", files: program("shared"), postinst });
  const old = "ExecStart=/usr/bin/shared 600";
  for (const unit of ["web", "db@", "standby", "corosync", "getty@"]) writeUnit(host, unit, old);
  writeUnit(host, "plain", "ExecStart=/bin/sleep 600");
  writeUnit(host, "db", "ExecStart=/bin/sleep 600");
  writeUnit(host, "orphans", "KillMode=process\nExecStart=/bin/sh -c 'shared 600 & exec sleep 600'");
  const claim = "# MUSTER_ROLE_TOKEN=c1:database:1\n[Unit]\nBindsTo=muster.service\n";
  host.write("/run/systemd/system/db@main.service.d/zz-muster-1.conf", claim.replace("muster.service", "basic.target"));
  await host.sh(`
    systemctl daemon-reload; systemctl enable standby corosync; systemctl start web db db@main plain orphans getty@x
    cd /sys/fs/cgroup/system.slice/muster.service
    inside() { sh -c 'echo $$ > cgroup.procs; exec "$@"' - "$@" >/dev/null 2>&1 & }
    inside shared 600
    inside env MUSTER_ROLE_TOKEN=c1:app:1 shared 600`);
  const processes = (): Promise<string[]> =>
    Promise.all(
      ["web", "plain", "db", "db@main", "standby", "corosync", "muster"].map((unit) => mainProcess(host, unit)),
    );
  const before = await processes();

  const scan = await host.succeeds("scan", "apt");
  const service = "its process shared uses an old version of /usr/bin/shared";
  const expected = { reboot: null, service, units: [], resources: ["app", "database"] };
  assert.deepEqual(scan.restarts, { ...expected, units: ["orphans.service", "web.service"] });
  assert.match(scan.warnings.join(), /not restarted: getty@x.service/);
  const install = await host.succeeds("install", "apt");
  assert.deepEqual(install.restarts, expected);
  assert.match(install.warnings.join(), /orphans.service still uses/);
  const hasChanged = (await processes()).map((id, at) => id !== before[at]);
  assert.deepEqual(hasChanged, [true, true, false, false, false, false, false]);
  assert.equal(await host.sh("ls /usr/sbin/policy-rc.d* 2>/dev/null || true"), "");
  assert.deepEqual((await host.succeeds("scan", "apt")).restarts, expected);

  const mark = await host.ask({ call: "startMark", kind: "service" });
  await host.sh("systemctl stop db@main");
  await host.ask({ call: "restart", kind: "service" }).catch(() => null);
  await eventually(async () => (await host.ask({ call: "startMark", kind: "service" }).catch(() => mark)) !== mark);
  assert.deepEqual((await host.succeeds("scan", "apt")).restarts, NO_RESTARTS);
});

test("an installation outlasts muster.service, and fails if a unit does not start again", async (t) => {
  const host = await debianHost(t, true);
  const postinst = "touch /run/busy; until [ -e /run/go ]; do sleep 0.05; done";
  await offerUpdates(host, { name: "app", files: program("app"), postinst });
  writeUnit(host, "app", "ExecStartPre=/bin/test ! -e /run/go\nExecStart=/usr/bin/app 600");
  await host.sh("systemctl start app");
  const task = host.task(work("install", "apt"));
  await host.run(task, 1);
  await host.untilExists("/run/busy");
  await host.restartService();
  await host.sh("touch /run/go");
  const { error, count } = await host.run(task);
  assert.match(error!, /app.service did not start after the update/);
  assert.equal(count, 1);
});

test("a new kernel, the bus and /run/reboot-required need one reboot", async (t) => {
  const host = await debianHost(t, true);
  const reboot = async (kind: "scan" | "install"): Promise<string> =>
    (await host.succeeds(kind, "apt")).restarts.reboot ?? "none";
  await host.sh("systemctl start dbus; cd /usr/bin; cp dbus-daemon new; mv new dbus-daemon");
  assert.match(await reboot("scan"), /dbus.service uses an old version/);
  await host.sh("touch /run/reboot-required");
  assert.match(await reboot("scan"), /reboot-required/);
  await offerUpdates(host, { name: "linux-image-any", fields: "Depends: linux-image-99.0.0-1-any" });
  const files = "mkdir boot; touch boot/vmlinuz-99.0.0-1-any";
  await publishDebs(host, { name: "linux-image-99.0.0-1-any", version: "1", files });
  assert.match(await reboot("scan"), /99.0.0-1-any will be installed/);
  assert.match(await reboot("install"), /99.0.0-1-any was installed/);

  const mark = await host.ask({ call: "startMark", kind: "reboot" });
  await host.sh("systemctl disable muster");
  assert.match(await host.ask({ call: "restart", kind: "reboot" }), /systemctl enable muster.service/);
  await host.sh("systemctl enable muster");
  assert.equal(await host.ask({ call: "restart", kind: "reboot" }).catch(() => null), null);
  await host.untilOff();
  await host.boot();
  assert.notEqual(await host.ask({ call: "startMark", kind: "reboot" }), mark);
  const { restarts, warnings } = await host.succeeds("scan", "apt");
  assert.deepEqual(restarts, NO_RESTARTS);
  assert.match(warnings.join(), /although 99.0.0-1-any is installed/);
});
