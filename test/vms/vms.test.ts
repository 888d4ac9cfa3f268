import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { PropertyBag } from "../../src/model/properties/definition.ts";
import { VM_USER_IDS, savedStatePath } from "../../src/model/vms/spec.ts";
import { sh, until } from "../storage/rounds/commands.ts";
import { IS_SAMPLE, sampleOf } from "../support/sample.ts";
import type { Sampled } from "../support/sample.ts";
import { faultInPhase, frozenOwner, migrateUnderLoad } from "./migrations.ts";
import { VmSite } from "./support/site.ts";
import { nextHost, Trial } from "./support/trial.ts";

/** Real QEMU on hosts that are namespaces. `npm run matrix -- stories/migration` has the long runs. */

interface Scenario extends Sampled {
  readonly name: string;
  run(site: VmSite): Promise<void>;
}

const MIB = 1024 ** 2;
const VARIABLES = "/sys/firmware/efi/efivars";
const VENDOR = "6d757374-6572-4000-8000-000000000001";

async function confinement(trial: Trial): Promise<void> {
  const host = trial.site.lab.host(await trial.owner());
  const status = readFileSync(`/proc/${host.processId(`-uuid ${trial.vm.uuid}`)}/status`, "utf8");
  const userId = Number(/^Uid:\t(\d+)/m.exec(status)![1]);
  assert.ok(userId >= VM_USER_IDS.first, `QEMU runs as ${userId}`);
  assert.match(status, new RegExp(`^Uid:(\t${userId}){4}$`, "m"));
  for (const line of [/^CapPrm:\t0+$/m, /^NoNewPrivs:\t1$/m, /^Seccomp:\t2$/m]) assert.match(status, line);
}

async function onRbd(trial: Trial): Promise<void> {
  await trial.writer.start();
  await migrateUnderLoad(trial, 1);
  await confinement(trial);
  await faultInPhase(trial, "copying", "cancel");
  await frozenOwner(trial, false);
}

async function onVolume(trial: Trial): Promise<void> {
  await trial.writer.start();
  await migrateUnderLoad(trial, 2);
  // QEMU is no longer root, and the files belong to root.
  await trial.copies.execute(await trial.owner(), "block_resize", { "node-name": "disk0", size: 512 * MIB });
  await trial.migrate();
  await trial.writer.untilMore();
  await trial.writer.verify();
}

async function saving(trial: Trial): Promise<void> {
  const { site, vm, writer } = trial;
  const saved = savedStatePath(String(vm.values["StateDirectory"]));
  const onHost = (script: string): Promise<string> => sh(site.lab.host("n1"), script);
  await writer.start();
  const target = nextHost(await trial.owner());
  await site.muster("role", "move", vm.name, "--to", target, "--migration", "quick");
  assert.equal(await trial.owner(), target);
  await writer.untilMore();
  await onHost(`test ! -e ${saved}`);

  await trial.stop("save");
  await onHost(`cp -r ${saved} /tmp/old-state`);
  await trial.set({ Memory: 128 });
  await site.start(vm);
  await writer.untilMore(20);

  const bootId = await vm.guest.bootId();
  await trial.stop("shutDown");
  await onHost(`mv /tmp/old-state ${saved}`);
  await site.start(vm);
  await writer.verify();
  assert.notEqual(await vm.guest.bootId(), bootId);
  assert.equal(await vm.guest.run("cat /data/ends"), "shut-down");
  await trial.untilEvent("ResourceWarning", /saved state was discarded/);
}

async function notConverging(trial: Trial): Promise<void> {
  const { vm, writer } = trial;
  const source = await trial.owner();
  await writer.start();
  const rewrite = "while [ ! -e /run/enough ]; do dd if=/dev/urandom of=/run/noise bs=1M count=8 conv=notrunc; done";
  await vm.guest.run(`(${rewrite}) < /dev/null > /dev/null 2>&1 &`);
  await trial.set({ MigrationBandwidth: 10, MigrationDowntime: 10 });
  const { status, result } = await (await trial.beginMove(nextHost(source)))();
  assert.equal(status, "failed");
  assert.match(result, /changes its memory faster .* MigrationDowntime=\d+/);
  assert.equal(await trial.owner(), source);
  await writer.untilMore();
  await vm.guest.run("touch /run/enough");
  await trial.set({ MigrationBandwidth: 0, MigrationDowntime: 300 });
  await trial.migrate();
  await writer.untilMore();
}

async function uefi(trial: Trial): Promise<void> {
  const { site, vm } = trial;
  // The first four bytes make the variable non-volatile.
  const store = (name: string): Promise<string> =>
    vm.guest.run(`printf '\\7\\0\\0\\0${name}' > /run/value; cat /run/value > ${VARIABLES}/${name}-${VENDOR}`);
  assert.equal(await store("Before"), "");
  await trial.migrate();
  assert.equal(await store("After"), "");
  const [bootId, owner] = [await vm.guest.bootId(), await trial.owner()];
  await site.muster("role", "move", vm.name, "--to", nextHost(owner), "--migration", "restart");
  await trial.untilRebooted(bootId);
  const values = await vm.guest.run(`for file in ${VARIABLES}/*-${VENDOR}; do tail -c +5 $file; done`);
  assert.equal(values, "AfterBefore");
}

async function guestFailures(trial: Trial): Promise<void> {
  const { vm } = trial;
  const failures = [
    ["echo c > /proc/sysrq-trigger", /kernel has panicked/],
    ["start-watchdog", /watchdog has expired/],
    ["sleep 6; kill -STOP $(pidof qemu-ga)", /agent has not answered/],
    ["touch /run/failed/web.service", /web.service is not active/],
  ] as const;
  for (const [script, reason] of failures) {
    const bootId = await vm.guest.bootId();
    await vm.guest.run(`(sleep 1; ${script}) < /dev/null > /dev/null 2>&1 &`);
    await trial.untilEvent("ResourceFailed", reason);
    await trial.untilRebooted(bootId);
  }
  await vm.guest.run("(sleep 1; poweroff -f) &");
  await trial.untilRole("is offline", ({ state, wantedState }) => state === "Offline" && wantedState === "Offline");
  assert.equal((await trial.events("ResourceFailed")).length, failures.length);
}

async function cannotBeSaved(trial: Trial): Promise<void> {
  const { site, vm } = trial;
  await trial.set({ OfflineAction: 1 });
  await site.muster("vm", "stop", vm.name);
  await trial.untilEvent("ResourceWarning", /cannot be saved, and is shut down instead: .*No space/);
  await site.start(vm);
  assert.equal(await vm.guest.run("cat /data/ends"), "shut-down");
}

async function fullStateDirectory(site: VmSite): Promise<void> {
  for (const host of site.lab.hosts) await sh(host, "mkdir /run/tiny; mount -t tmpfs -o size=1M tiny /run/tiny");
  await Trial.with(site, { disk: "rbd", values: { StateDirectory: "/run/tiny" } }, cannotBeSaved);
}

async function fullDisk(site: VmSite): Promise<void> {
  const prepare = `mkdir /run/small; mount -t tmpfs -o size=16M small /run/small
    truncate --size 64M /run/small/disk; head -c 12M /dev/zero > /run/small/other`;
  for (const host of site.lab.hosts) await sh(host, prepare);
  const values = { Disks: ["disk0 source=/run/small/disk slot=8"] };
  await Trial.with(site, { disk: "none", values }, async (trial) => {
    const { guest } = trial.vm;
    const [owner, bootId] = [await trial.owner(), await guest.bootId()];
    const writing = guest.run("yes | head -c 8388608 | dd of=/dev/vda bs=1M conv=fsync 2>/dev/null; echo $?");
    await trial.untilEvent("ConditionStopsWork", /paused because the storage of \/run\/small\/disk is full/);
    const { length } = trial.copies.runs;
    await until("the write was tried twice more", () => trial.copies.runs.length >= length + 2);
    await sh(site.lab.host(owner), "rm /run/small/other");
    assert.equal(await writing, "0");
    assert.deepEqual([await trial.owner(), await guest.bootId()], [owner, bootId]);
    assert.deepEqual(await trial.events("ResourceFailed"), []);
    const warnings = await trial.events("ConditionStopsWork");
    assert.equal(warnings.length, 1, warnings.join("\n"));
  });
}

async function missingParts(site: VmSite): Promise<void> {
  const mistakes: readonly (readonly [PropertyBag, RegExp])[] = [
    [{ MachineType: "pc-q35-99.0" }, /no machine type pc-q35-99.0/],
    [{ CpuModel: "qemu64,+avx512-4fmaps" }, /lacks avx512-4fmaps/],
    [{ Memory: 16 * MIB }, /the guest needs 16777216 MiB/],
    [{ Networks: ["net0 bridge=br9 mac=52:54:00:00:00:01 slot=9"] }, /no bridge 'br9'/],
    [{ Disks: ["disk0 source=/srv/none.img slot=8"] }, /no file \/srv\/none.img/],
    [{ Disks: ["disk0 source=rbd:rbd/none slot=8"] }, /no image rbd\/none/],
  ];
  for (const [at, [values, reason]] of mistakes.entries())
    await assert.rejects(site.createVm(`wrong${at}`, { disk: "none", values }), reason);
}

const WATCHED = {
  disk: "none",
  values: { HeartbeatTimeout: 5_000, MonitoredServices: ["db.service", "web.service"] },
  properties: { IsAlivePollInterval: 2_000, LooksAlivePollInterval: 1_000 },
} as const;

const SCENARIOS: readonly Scenario[] = [
  {
    name: "on RBD: it migrates, survives a cancel, and fails over from a frozen host that then cannot write",
    isSampled: true,
    run: (site) => Trial.with(site, { disk: "rbd", words: ["lines=1"] }, onRbd),
  },
  {
    name: "a qcow2 image on a volume grows while it migrates",
    run: (site) => Trial.with(site, { disk: "volume" }, onVolume),
  },
  {
    name: "a saved guest continues on any node with its old hardware, and old memory is never restored",
    run: (site) => Trial.with(site, { disk: "volume" }, saving),
  },
  {
    name: "a guest that does not converge stays, with the reason",
    run: (site) => Trial.with(site, { disk: "rbd" }, notConverging),
  },
  {
    name: "UEFI variables follow the machine",
    run: (site) => Trial.with(site, { disk: "volume", values: { Firmware: "uefi", Memory: 192 } }, uefi),
  },
  {
    name: "panic, watchdog, silence, a failed service and a power-off are told apart",
    run: (site) => Trial.with(site, WATCHED, guestFailures),
  },
  { name: "a guest that cannot be saved is shut down, with a warning", run: fullStateDirectory },
  { name: "a full disk pauses the guest until there is space", run: fullDisk },
  { name: "what a node lacks is named before anything is created", isSampled: true, run: missingParts },
];

/** `SCENARIO=UEFI node --test …` runs only those whose names match. */
const chosen = new RegExp(IS_SAMPLE ? "" : (process.env["SCENARIO"] ?? ""));

test("virtual machines", (t) =>
  VmSite.with({}, async (site) => {
    for (const { name, run } of sampleOf(SCENARIOS).filter((one) => chosen.test(one.name))) {
      let failure: unknown;
      await t.test(name, () => run(site).catch((error: unknown) => Promise.reject((failure = error))));
      // The next one would begin with a damaged cluster.
      if (failure !== undefined) throw failure;
    }
  }));
