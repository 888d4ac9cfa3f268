import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { qemuCapabilities } from "../../src/drivers/qemu/capabilities.ts";
import type { ProcedureOutcome } from "../../src/model/procedures/declaration.ts";
import type { VmView } from "../../src/model/vms/requests.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { GuestClient } from "./support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "./support/guest.ts";
import { BRIDGE, VmSite } from "./support/site.ts";
import { nextHost, Trial } from "./support/trial.ts";

/** With real QEMU: a guest is not stopped, put back in time or deleted without consent, and its state is shown. */

const SUSPEND = "(sleep 1; echo mem > /sys/power/state) < /dev/null > /dev/null 2>&1 &";
const POLLING = { everyMs: 500, ignoresErrors: true };
const QUICK_CHECKS = { LooksAlivePollInterval: 500, IsAlivePollInterval: 1_000 };
/** The space is checked only at the start. */
const RARE_CHECKS = { IsAlivePollInterval: 3_600_000 };

/** Everything that the command prints. */
async function printed({ cluster }: VmSite, ...args: string[]): Promise<{ code: number | null; text: string }> {
  const { code, stdout, stderr } = await cluster.try("n1", ...args);
  return { code, text: stdout + stderr };
}

function untilPrinted(site: VmSite, pattern: RegExp, ...args: string[]): Promise<unknown> {
  let text = "";
  const check = async (): Promise<boolean> => pattern.test(({ text } = await printed(site, ...args)).text);
  return until(() => `${args.join(" ")} shows ${pattern}: ${text}`, check, POLLING);
}

/** Each host gets a directory of its own under this path. */
async function localDirectory({ lab }: VmSite, path: string, size: string): Promise<void> {
  for (const host of lab.hosts) await sh(host, `mkdir ${path}; mount -t tmpfs -o size=${size} local ${path}`);
}

async function withoutSpace(site: VmSite): Promise<void> {
  await localDirectory(site, "/run/state", "128M");
  const options = { disk: "none", values: { StateDirectory: "/run/state" }, properties: RARE_CHECKS } as const;
  await Trial.with(site, options, async (trial) => {
    const { name, guest } = trial.vm;
    const [owner, bootId] = [await trial.owner(), await guest.bootId()];
    const host = site.lab.host(owner);
    assert.match(await site.muster("role", "move", name, "--dry-run"), /saved and restored .* do not answer meanwhile/);
    await sh(host, "head -c 120M /dev/zero > /run/state/other");
    const drain = await printed(site, "node", "drain", owner);
    assert.notEqual(drain.code, 0);
    assert.match(drain.text, /keeps running on .* less than the 112 MiB/);
    await site.muster("node", "resume", owner);
    assert.match((await printed(site, "status")).text, /cannot be saved on/);
    assert.match((await printed(site, "vm", "stop", name, "--save")).text, /cannot be saved/);

    // With space, the write itself fails.
    await sh(host, "rm /run/state/other; mount -o remount,nr_inodes=3 /run/state");
    await untilPrinted(site, /saved and restored/, "role", "move", name, "--dry-run");
    assert.match((await printed(site, "role", "move", name)).text, /keeps running .* could not be saved: .*No space/);
    assert.deepEqual([await trial.owner(), await guest.bootId()], [owner, bootId]);

    // The target has the same path, but not the state.
    await sh(host, "mount -o remount,nr_inodes=100 /run/state");
    const move = await printed(site, "role", "move", name);
    assert.notEqual(move.code, 0);
    assert.match(move.text, /has saved is not in \/run\/state here/);
    assert.deepEqual([await trial.owner(), await guest.bootId()], [owner, bootId]);
  });
}

/** Without a Trial, whose checker occupies the socket through which `vm wake` reaches QEMU. */
async function sleeping(site: VmSite): Promise<void> {
  // On q35, the power button no longer works after a suspend (findings/qemu-q35-acpi-after-suspend.sh).
  const MachineType = (await qemuCapabilities()).machineTypes.find((type) => type.startsWith("pc-i440fx-"))!;
  const vm = await site.createVm("sleeper", { disk: "directory", values: { MachineType }, properties: QUICK_CHECKS });
  await site.start(vm);
  const bootId = await vm.guest.bootId();
  const sleep = async (): Promise<void> => {
    await vm.guest.untilReady();
    await vm.guest.run(SUSPEND);
    await untilPrinted(site, /Asleep/, "vm", "list");
  };
  await sleep();
  const { code, text } = await printed(site, "status", "--check");
  assert.equal(code, 1);
  await site.muster(.../suspended itself.*\n +Next: muster (.*)/.exec(text)![1]!.split(" "));
  assert.doesNotMatch(await site.muster("role", "list"), /Asleep/);
  await sleep();
  await site.muster("role", "move", vm.name);
  await vm.guest.untilReady();
  assert.equal(await vm.guest.bootId(), bootId);
  await sleep();
  assert.equal((await printed(site, "vm", "stop", vm.name, "--shut-down")).text.trim(), "sleeper is offline.");
  await site.start(vm);
  assert.equal(await vm.guest.run("cat /data/ends"), "shut-down");
  await vm.guest.run("(sleep 1; poweroff -f) &");
  await untilPrinted(site, /Offline .* the guest has powered itself off/, "vm", "list");
}

async function migratingAsleep(trial: Trial): Promise<void> {
  const { guest } = trial.vm;
  const bootId = await guest.bootId();
  await guest.run(SUSPEND);
  await untilPrinted(trial.site, /Asleep/, "vm", "list");
  await trial.migrate();
  await guest.untilReady();
  assert.equal(await guest.bootId(), bootId);
}

async function paused(site: VmSite): Promise<void> {
  await localDirectory(site, "/run/small", "4M");
  for (const host of site.lab.hosts) await sh(host, "truncate --size 64M /run/small/disk");
  const values = { Disks: ["disk0 source=/run/small/disk slot=8"] };
  await Trial.with(site, { disk: "none", values, properties: QUICK_CHECKS }, async (trial) => {
    const { name, guest } = trial.vm;
    await guest.run(
      "(sleep 1; yes | head -c 8388608 | dd of=/dev/vda bs=1M conv=fsync) < /dev/null > /dev/null 2>&1 &",
    );
    await untilPrinted(site, /Paused .* storage of \/run\/small\/disk is full/, "vm", "list");
    for (const args of [["role", "list"], ["why", name], ["status"]])
      assert.match((await printed(site, ...args)).text, /Paused/, args[0]);
    await sh(site.lab.host(await trial.owner()), "mount -o remount,size=32M /run/small");
    await untilPrinted(site, /Online/, "vm", "list");
  });
}

async function media(site: VmSite): Promise<void> {
  const [first, second] = ["first", "second"].map((text) => {
    writeFileSync(`${site.shared}/${text}.iso`, Buffer.alloc(1024 ** 2, `${text}\n`), { mode: 0o600 });
    return `${site.shared}/${text}.iso`;
  }) as [string, string];
  for (const host of site.lab.hosts) await sh(host, "ip link add br5 type bridge");
  const values = { Disks: [`iso source=${first} media=cdrom slot=8`] };
  await Trial.with(site, { disk: "none", values }, async (trial) => {
    const { name, guest, resource } = trial.vm;
    const holds = (pattern: RegExp) =>
      until(`the drive has ${pattern}`, async () => pattern.test(await guest.run("head -1 /dev/sr0")), POLLING);
    assert.doesNotMatch((await printed(site, "vm", "set", name, "--eject")).text, /Restart pending/);
    rmSync(first);
    await holds(/No medium/);
    await trial.migrate();
    await site.muster("vm", "set", name, "--iso", second);
    await holds(/^second/);
    await trial.migrate();
    await holds(/^second/);

    await site.muster("vm", "set", name, "--add-network", "br5");
    await site.muster("resource", "restart", resource);
    assert.match((await printed(site, "vm", "set", name, "--remove-network", "net1")).text, /net0,net1 → net0\. /);
    const target = nextHost(await trial.owner());
    await sh(site.lab.host(target), "ip link delete br5");
    await printed(site, "node", "check");
    await untilPrinted(site, /could not receive .* no bridge 'br5'/, "status");
    assert.match((await printed(site, "role", "move", name, "--to", target, "--dry-run")).text, /no bridge 'br5'/);
    await site.muster("role", "move", name, "--to", target, "--migration", "restart");
    assert.doesNotMatch((await printed(site, "status")).text, /br5/);
  });
}

async function creating(site: VmSite): Promise<void> {
  await localDirectory(site, "/run/local", "32M");
  const { kernel, initrd } = await testGuest();
  const boot = ["--kernel", kernel, "--initrd", initrd, "--append", guestArguments("addr=10.79.0.150/24")];
  const create = ["vm", "create", "own", "--size", "1G", "--memory", `${GUEST_MEMORY}M`, "--bridge", BRIDGE, ...boot];
  assert.match((await printed(site, ...create, "--image", "https://a.example/b.img")).text, /not a URL/);
  assert.match((await printed(site, ...create, "--path", "/run/local")).text, /not the same directory on n2, n3/);
  assert.match((await printed(site, ...create, "--path", "/run/local", "--force")).text, /space for only 32/);
  assert.notEqual((await printed(site, "role", "move", "own", "--migration", "restart")).code, 0);
  const guest = new GuestClient(site.lab.client, "10.79.0.150");
  await guest.untilReady();
  assert.doesNotMatch(await guest.run("cat /sys/power/mem_sleep"), /deep/);
  await site.muster("vm", "stop", "own", "--turn-off");
  await site.cluster.muster("n2", "vm", "delete", "own", "--delete-files");
  assert.equal(await sh(site.lab.host("n1"), "ls -A /run/local"), "");
}

async function deleting(site: VmSite): Promise<void> {
  const disk = (name: string): string => `${site.shared}/old/${name}.qcow2`;
  await site.muster("vm", "create", "old", "--path", site.shared, "--size", "16M", "--memory", "32M", "--no-start");
  await site.muster("vm", "set", "old", "--add-disk", "16M");
  await site.muster("vm", "snapshot", "create", "old", "first");
  // It has the name that Muster would give it.
  await sh(site.lab.host("n1"), `qemu-img create -q -f qcow2 ${disk("disk2")} 16M`);
  await site.muster("vm", "set", "old", "--attach-disk", disk("disk2"));
  assert.equal((await site.cluster.json<VmView>("n1", "vm", "show", "old")).hardware!.disks[2]!.name, "disk2");
  const holder = site.lab.host("n1").spawn(["qemu-io", disk("disk1")], { stdio: "pipe" });
  const before = readFileSync(disk("disk0"));
  await untilPrinted(site, /another program has .*disk1/, "vm", "delete", "old", "--delete-files", "--dry-run");
  for (const args of [
    ["delete", "old", "--delete-files"],
    ["snapshot", "revert", "old", "first"],
  ])
    assert.match((await printed(site, "vm", ...args)).text, /another program has .*disk1/);
  assert.ok(readFileSync(disk("disk0")).equals(before));
  holder.stdin!.end();
  await untilPrinted(site, /with the snapshots first/, "vm", "delete", "old", "--delete-files", "--dry-run");
  const { warnings } = await site.cluster.json<ProcedureOutcome>("n1", "vm", "delete", "old", "--delete-files");
  assert.match(warnings.join(), /kept.*disk2/);
  assert.deepEqual(
    ["disk0", "disk1", "disk2"].map((name) => existsSync(disk(name))),
    [false, false, true],
  );
}

const SCENARIOS: Readonly<Record<string, (site: VmSite) => Promise<void>>> = {
  "a move leaves the guest running if it cannot be saved, or its state is not found": withoutSpace,
  "a guest that sleeps is shown, and is woken to be saved or shut down": sleeping,
  "a guest that sleeps is woken for a live migration": (site) =>
    Trial.with(site, { disk: "none", properties: QUICK_CHECKS }, migratingAsleep),
  "a guest that waits for space is shown as paused until it continues": paused,
  "a medium changes at once, and readiness knows the running hardware": media,
  "create notices a local directory and a lack of space, and offers no sleep": creating,
  "delete checks all disks first, and removes only those that Muster created": deleting,
};

/** `SCENARIO=medium node --test …` runs only those whose names match. */
const chosen = new RegExp(process.env["SCENARIO"] ?? "");

test("guests without surprises", { timeout: 1_500_000 }, (t) =>
  VmSite.with({ hasCeph: false, profile: "slow" }, async (site) => {
    for (const [name, run] of Object.entries(SCENARIOS)) if (chosen.test(name)) await t.test(name, () => run(site));
  }),
);
