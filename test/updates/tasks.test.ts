import assert from "node:assert/strict";
import { test } from "node:test";
import { TASKS_KEPT } from "../../src/drivers/updates/host.ts";
import { LOG_BYTES_MAX } from "../../src/drivers/updates/shell.ts";
import { NO_RESTARTS, UPDATE_LIST_MAX } from "../../src/model/updates/tasks.ts";
import { debianHost, offerUpdates } from "./support/debs.ts";
import { eventually, listed, work } from "./support/host.ts";

const TASKS = "/var/lib/muster/updating/tasks";
const script = (path: string) => ({ kind: "script", path }) as const;

test("an installation runs once, outlasts the service, and holds up the next one", async (t) => {
  const host = await debianHost(t);
  const wait = "echo waiting; until [ -e /run/go ]; do sleep 0.05; done";
  const scan = "[ $1 = install ] || { [ -e /run/calls ] || echo 'update: bios 2'; exit 0; }";
  host.write("/root/first", `#!/bin/sh\n${scan}\n${wait}; echo "first $MUSTER_NODE" >> /run/calls\n`, 0o755);
  host.write("/root/second", "#!/bin/sh\necho second >> /run/calls\n", 0o755);
  const task = host.task(work("install", "script:/root/first"));
  assert.match((await host.run(task, 1)).error!, /stopped waiting/);
  await host.restartService();
  await eventually(async () => (await host.ask({ call: "activity" })) === "waiting");
  assert.match((await host.run(host.task(script("/root/second"), { limitMs: 300 }))).error!, /earlier update task/);
  const results = Promise.all([host.run(task), host.run(host.task(script("/root/second"))), host.run(task)]);
  await host.sh("touch /run/go");
  assert.deepEqual(
    [...(await results), await host.run(task)].map(({ error }) => error),
    [null, null, null, null],
  );
  assert.equal(await host.sh("cat /run/calls"), "first n1\nsecond");
  assert.equal(await host.ask({ call: "activity" }), null);
});

test("the next task kills a script that no run waits for, and a scan checks the scripts of its run", async (t) => {
  const host = await debianHost(t);
  host.write("/root/hangs", "#!/bin/sh\necho waiting; sleep 602\n", 0o755);
  const abandoned = host.task(script("/root/hangs"));
  await host.run(abandoned, 1);
  await eventually(async () => (await host.ask({ call: "activity" })) === "waiting");
  const scan = { kind: "scan", plugins: [], scripts: ["/root/hangs", "/etc/passwd"] } as const;
  assert.match((await host.run(host.task(scan, { limitMs: 60_000 }))).error!, /passwd.*chmod u\+x/);
  assert.match((await host.run(abandoned)).error!, /was cancelled/);
  await eventually(async () => (await host.sh("grep -la '^sleep.602' /proc/[0-9]*/cmdline || true")) === "");
});

test("time, logs and old tasks are bounded, and a killed worker fails its task", async (t) => {
  const host = await debianHost(t);
  await host.sh(`mkdir -p ${TASKS}; cd ${TASKS}; mkdir $(seq 30)`);
  host.write("/root/noisy", "#!/bin/sh\nseq 1000000; exit 4\n", 0o755);
  assert.match((await host.run(host.task(script("/root/noisy")))).error!, /exit code 4.*1000000/);
  assert.ok(Number(await host.sh(`cat ${TASKS}/*/output.log* | wc -c`)) < 2.2 * LOG_BYTES_MAX);
  assert.equal(Number(await host.sh(`ls ${TASKS} | wc -l`)), TASKS_KEPT);
  host.write("/root/hangs", "#!/bin/sh\nsetsid sleep 601 & sleep 601\n", 0o755);
  assert.match((await host.run(host.task(script("/root/hangs"), { limitMs: 2_000 }))).error!, /time limit of 2 s/);
  await eventually(async () => (await host.sh("grep -la '^sleep.601' /proc/[0-9]*/cmdline || true")) === "");
  host.write("/root/kills", "#!/bin/sh\nkill -9 $PPID\n", 0o755);
  assert.match((await host.run(host.task(script("/root/kills")))).error!, /without a result/);
  assert.match((await host.run({ ...host.task(script("/bin/true")), id: ".." })).error!, /not a valid task id/);
});

test("the script plug-in: its protocol, its checks, and a reboot that is remembered", async (t) => {
  const host = await debianHost(t);
  const plugin = "script:/root/firmware";
  const define = (scan: string, install: string): void =>
    host.write("/root/firmware", `#!/bin/sh\nif [ $1 = scan ]; then ${scan}; else ${install}; fi\n`);
  const pending = "echo 'warning: Old battery.'; [ -e /var/flashed ] || echo 'update: bios 2 1'";
  define(pending, "true");
  await host.fails(/chmod u\+x/, "scan", plugin);
  await host.sh("chmod +x /root/firmware; chown nobody /root/firmware");
  await host.fails(/root does not own/, "scan", plugin);
  assert.match((await host.run(host.task(script("/root/firmware")))).error!, /root does not own/);
  await host.sh("chown root /root/firmware");
  await host.fails(/still lists bios 2/, "install", plugin);

  define(pending, "touch /var/flashed; exit 10");
  const result = await host.succeeds("install", plugin);
  assert.deepEqual([listed(result), result.restarts.reboot], [["bios 1 2"], "/root/firmware requires it"]);
  assert.match(result.warnings.join(), /cannot reboot this node because systemd.*Old battery/);
  assert.match(await host.ask({ call: "restart", kind: "reboot" }), /systemd does not run it/);
  assert.notEqual((await host.succeeds("scan", plugin)).restarts.reboot, null);
  await host.powerOff();
  await host.boot();
  assert.deepEqual((await host.succeeds("scan", plugin)).restarts, NO_RESTARTS);

  define("seq -f 'update: part%g 2' 150", "true");
  const many = await host.succeeds("scan", plugin);
  assert.deepEqual([many.count, many.updates.length], [150, UPDATE_LIST_MAX]);
  define("echo 'update: bios'", "true");
  await host.fails(/Expected 'update: NAME/, "scan", plugin);
});

test("a new package of Muster needs a restart of the service until that has happened", async (t) => {
  const host = await debianHost(t);
  await offerUpdates(host, { name: "muster" });
  await host.restartService();
  const mark = await host.ask({ call: "startMark", kind: "service" });
  for (const kind of ["scan", "install", "scan"] as const)
    assert.match((await host.succeeds(kind, "apt")).restarts.service ?? "", /package muster/);
  await host.restartService();
  assert.notEqual(await host.ask({ call: "startMark", kind: "service" }), mark);
  assert.deepEqual((await host.succeeds("scan", "apt")).restarts, NO_RESTARTS);
});
