import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { ValidationReport } from "../../src/model/validation.ts";
import { sh, until } from "../storage/rounds/commands.ts";
import { sampleOf } from "../support/sample.ts";
import type { Sampled } from "../support/sample.ts";
import { VmSite } from "./support/site.ts";
import type { TestVm } from "./support/site.ts";

/** Neither a machine's files nor its guest reach anything else of the node. Only root can read the canary. */

interface Scenario extends Sampled {
  readonly name: string;
  run(site: VmSite): Promise<void>;
}

const CANARY = "only root may read this".padEnd(1024 ** 2, ".");
const ROLE_ADDRESS = "10.77.0.90";
/** A refused start is then final at once. */
const ONE_TRY = { RestartAction: 0 };

const canaryOf = ({ shared }: VmSite): string => `${shared}/canary`;
const inDirectory = (site: VmSite, { name }: TestVm, script: string): Promise<string> =>
  sh(site.lab.host("n1"), `cd ${site.shared}/${name}; canary=${canaryOf(site)}; ${script}`);

async function stop(site: VmSite, { name }: TestVm, mode = "turnOff"): Promise<void> {
  await site.send("POST", `/groups/${name}/offline`, { mode });
  await until(`${name} is offline`, async () => (await site.cluster.group("n1", name)).state === "Offline", {
    everyMs: 100,
  });
}

/** @returns why the machine has not started */
async function refusedStart(site: VmSite, vm: TestVm): Promise<string> {
  const { code, stdout, stderr } = await site.cluster.try("n1", "vm", "start", vm.name);
  await stop(site, vm);
  assert.notEqual(code, 0, "the machine has started");
  return `${stdout} ${stderr}`.replaceAll(/\s+/g, " ");
}

const IMAGES: readonly (readonly [script: string, reason: RegExp])[] = [
  ["qemu-img create -q -f qcow2 -b $canary -F raw disk0.qcow2", /disk0.qcow2 has a backing file/],
  ["qemu-img create -q -f qcow2 -o data_file=$PWD/data disk0.qcow2 1M", /disk0.qcow2 has an external data file/],
  ["ln -s good.qcow2 disk0.qcow2", /disk0.qcow2 is a symbolic link/],
];

async function replacedImages(site: VmSite): Promise<void> {
  const vm = await site.createVm("images", { disk: "directory", properties: ONE_TRY });
  await inDirectory(site, vm, "cp disk0.qcow2 good.qcow2");
  for (const [at, [script, reason]] of IMAGES.entries()) {
    await inDirectory(site, vm, `rm disk0.qcow2; ${script}`);
    assert.match(await refusedStart(site, vm), reason);
    for (const args of [
      ["resize", vm.name, "--size", "1G"],
      ["snapshot", "create", vm.name, "first"],
    ])
      assert.match((await site.cluster.refused("n1", "vm", ...args)).message, reason);
    const values = { Disks: vm.values["Disks"]! };
    await assert.rejects(site.createVm(`copy${at}`, { disk: "none", values }), reason);
  }
  await inDirectory(site, vm, "rm disk0.qcow2; mv good.qcow2 disk0.qcow2");
  await site.muster("vm", "resize", vm.name, "--size", "1G");
  await site.muster("vm", "snapshot", "create", vm.name, "first");
  assert.match(await inDirectory(site, vm, "qemu-img info disk0.qcow2"), /size: 1 GiB[^]*first/);
}

async function linkedFiles(site: VmSite): Promise<void> {
  await sh(site.lab.host("n1"), `mkdir ${site.shared}/links; touch ${site.shared}/links/initrd`);
  const values = { Firmware: "uefi", Initrd: `${site.shared}/links/initrd` };
  const vm = await site.createVm("links", { disk: "directory", values, properties: ONE_TRY });
  await inDirectory(site, vm, "ln -s $canary uefi-variables.fd.next; ln -sf $canary initrd");
  assert.match(await refusedStart(site, vm), /Initrd: .*initrd is a symbolic link/);
  await inDirectory(site, vm, "rm initrd; touch initrd; ln -sf $canary uefi-variables.fd");
  assert.match(await refusedStart(site, vm), /uefi-variables.fd is a symbolic link/);
  await inDirectory(site, vm, "cd ..; mv links elsewhere; ln -s elsewhere links");
  assert.match(await refusedStart(site, vm), /links is a symbolic link/);
}

async function editedSavedState(site: VmSite): Promise<void> {
  const vm = await site.createVm("saved", { disk: "directory", properties: ONE_TRY });
  await site.start(vm);
  const bootId = await vm.guest.bootId();
  // The cluster's record of the running hardware outlasts a change of the configuration.
  await site.muster("vm", "set", vm.name, "--remove-disk", "disk0");
  await stop(site, vm, "save");
  const path = `${site.shared}/saved/saved-state/machine.json`;
  const record = readFileSync(path, "utf8");
  writeFileSync(path, record.replace(vm.source, canaryOf(site)).replace('"qcow2"', '"raw"'));
  assert.match(await refusedStart(site, vm), /the saved state has other Disks/);
  writeFileSync(path, record);
  await inDirectory(site, vm, "mv saved-state/memory .; ln -s ../memory saved-state/memory");
  assert.match(await refusedStart(site, vm), /memory is a symbolic link/);
  await inDirectory(site, vm, "mv memory saved-state/; mv disk0.qcow2 renamed");
  assert.match(await refusedStart(site, vm), /no file .*disk0.qcow2. To discard the saved state/);
  await inDirectory(site, vm, "mv renamed disk0.qcow2");
  await site.start(vm);
  assert.equal(await vm.guest.bootId(), bootId);
  await stop(site, vm);
}

async function ownUsers(site: VmSite): Promise<void> {
  const users = new Set<string>();
  for (const name of ["first", "second"]) {
    const vm = await site.createVm(name, { disk: "none" });
    await site.muster("role", "start", name, "--on", "n1");
    const status = readFileSync(`/proc/${site.lab.host("n1").processId(`-uuid ${vm.uuid}`)}/status`, "utf8");
    users.add(/^Uid:.*/m.exec(status)![0]).add(/^Gid:.*/m.exec(status)![0]);
    assert.match(status, /^Groups:\s*\d*\s*$/m);
    await stop(site, vm);
  }
  assert.equal(users.size, 4);
}

async function forgedAddresses(site: VmSite): Promise<void> {
  const vm = await site.createVm("forger", { disk: "none" });
  const host = site.lab.host(await site.start(vm));
  const { client } = site.lab;
  const target = client.addresses.at(-1)!.ipv4;
  /** Whether the client learns the address from the guest's ARP request. */
  const isBelieved = async (address: string): Promise<boolean> => {
    await sh(client, `ip neighbour flush to ${address}`);
    const claim = `ip address add ${address}/32 dev eth0; arping -q -c1 -w1 -I eth0 -s ${address} ${target}`;
    await vm.guest.run(`${claim}; ip address delete ${address}/32 dev eth0`);
    return (await sh(client, `ip neighbour show to ${address}`)).includes("52:54:00");
  };
  const node = host.addresses[0]!.ipv4;
  await sh(client, "for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 > $file; done");
  assert.deepEqual([await isBelieved(node), await isBelieved(ROLE_ADDRESS)], [false, true]);
  await until("the drop is reported", async () => /UnfilteredNetworks\+=net0/.test(await site.muster("events")), {
    everyMs: 500,
  });

  await site.muster("role", "create", "web", "--address", ROLE_ADDRESS, "--", "sleep", "infinity");
  await until("a new role's address is protected", async () => !(await isBelieved(ROLE_ADDRESS)));
  await sh(host, "nft flush ruleset netdev");
  await until("the filter is restored", async () => !(await isBelieved(node)));

  await site.muster("resource", "set", vm.resource, "UnfilteredNetworks=net0");
  await until("the filter is off", () => isBelieved(node));
  const { checks } = JSON.parse((await site.cluster.try("n1", "validate", "--json")).stdout) as ValidationReport;
  assert.equal(checks.find(({ id }) => id === "guest-filters")!.outcome, "warning");
  await site.muster("resource", "set", vm.resource, "UnfilteredNetworks=");
  await until("the filter is on", async () => !(await isBelieved(node)));
  await stop(site, vm);
  assert.doesNotMatch(await sh(host, "nft list tables"), /muster_guest/);
}

const SCENARIOS: readonly Scenario[] = [
  { name: "a replaced image is refused by every command", isSampled: true, run: replacedImages },
  { name: "links in place of boot files and directories are refused", run: linkedFiles },
  { name: "an edited saved state is refused, and the real one is restored", run: editedSavedState },
  { name: "each machine has its own user and group", isSampled: true, run: ownUsers },
  { name: "a guest cannot claim an address of the cluster unless it is allowed to", run: forgedAddresses },
];

test("the confinement of virtual machines", (t) =>
  VmSite.with({ hasCeph: false, profile: "slow" }, async (site) => {
    const chosen = new RegExp(process.env["SCENARIO"] ?? "");
    for (const { name, run } of sampleOf(SCENARIOS).filter((one) => chosen.test(one.name)))
      await t.test(name, async () => {
        writeFileSync(canaryOf(site), CANARY, { mode: 0o600 });
        await run(site).finally(() => assert.ok(readFileSync(canaryOf(site), "utf8") === CANARY, "the canary changed"));
      });
  }));
