import assert from "node:assert/strict";
import { test } from "node:test";
import type { Qmp } from "../../src/drivers/qemu/qmp.ts";
import { CEPH_POOL } from "../../src/lab/kernel/ceph.ts";
import type { ClusterEvent } from "../../src/model/events.ts";
import type { OperationView } from "../../src/model/operations.ts";
import { sleepMs, withinMs } from "../../src/platform/clock.ts";
import { expectExit, SERVICE_PATTERN } from "../lab/support/exits.ts";
import { halfRemove } from "../support/half-removed-image.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { PATH, VOLUME } from "../volumes/rig.ts";
import { CreatedVm, POLLING } from "./support/created-vm.ts";
import { GuestClient, LineWriter } from "./support/guest-client.ts";
import { BRIDGE, VmSite } from "./support/site.ts";
import { nextHost } from "./support/trial.ts";

/** Devices that are added, removed and moved while a real guest writes. */

const DISKS = "cd /sys/block; echo $(cat vd*/serial | sed 's/disk/ disk/g')";
const ON_VOLUME = `--volume ${VOLUME}`;
const IN_CEPH = `--rbd ${CEPH_POOL}`;

async function plugging(site: VmSite, place: string, name: string, address: string): Promise<void> {
  const vm = await CreatedVm.linux(site, name, address, place);
  const { guest } = vm;
  const [lines, bootId, second] = [
    new LineWriter(guest),
    await guest.bootId(),
    new GuestClient(site.lab.client, `${address}0`),
  ];
  const set = async (options: string): Promise<void> =>
    assert.doesNotMatch((await vm.try(`vm set ${name} ${options}`)).text, /Restart pending|Nothing was changed|rror/);
  // Both adapters are on one bridge. If the client learned the second one's MAC for the first one's address, it would
  // lose the guest for up to a minute after the removal.
  const askClient = `arping -q -c 1 -w 2 -I eth1 -s ${second.address} 10.79.0.250 && echo answered`;
  await guest.run("echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore");
  await lines.start();
  await until("its address is listed", async () => (await vm.muster("vm list")).includes(address), POLLING);

  await sh(
    site.lab.host("n1"),
    `cd /tmp; echo rescue > label; genisoimage -quiet -V RESCUE -o ${PATH}/${name}.iso label`,
  );
  await set(`--add-disk 32M --add-network ${BRIDGE} --iso ${PATH}/${name}.iso --boot-order iso`);
  await vm.untilGuest(DISKS, "disk0 disk1");
  await vm.untilGuest(`ip address add ${second.address}/32 dev eth1 && ip link set eth1 up && echo up`, "up");
  await guest.run("echo written | dd of=/dev/vdb conv=fsync");
  const bootIndex = (qmp: Qmp) => qmp.execute("qom-get", { path: "disk.iso", property: "bootindex" });
  assert.equal(await vm.withQemu(bootIndex), 1);
  await vm.migrate();
  assert.equal(await vm.withQemu(bootIndex), 1);
  const read = "echo 3 > /proc/sys/vm/drop_caches; head -1 /dev/vdb; cat /dev/sr? 2> /dev/null | grep -ac RESCUE";
  assert.equal(await guest.run(read), "written\n1");
  await vm.untilGuest(askClient, "answered");

  // As with "Safely Remove Hardware" in Windows.
  const slotOf = async (device: string) => {
    const { disks, networks } = (await vm.view()).hardware!;
    return [...disks, ...networks]
      .find((one) => one.name === device)!
      .slot.toString(16)
      .padStart(2, "0");
  };
  for (const device of ["disk1", "net1"])
    await guest.run(`echo 0 > $(dirname $(grep -l '01:${await slotOf(device)}' /sys/bus/pci/slots/*/address))/power`);
  await until(
    "both are plugged in again",
    async () => (await vm.muster(`role log ${name}`)).split("has ejected").length === 3,
    POLLING,
  );
  await vm.untilGuest(`ip address add ${second.address}/32 dev eth1; ip link set eth1 up; ${askClient}`, "answered");

  await set("--remove-disk disk1 --remove-network net1");
  await set("--remove-disk iso");
  assert.equal(await guest.run(`${DISKS}; ls /sys/class/net`), "disk0\neth0\nlo");
  assert.match(await vm.muster(`vm set ${name} --add-disk 8M`), /Add disk2 /);
  await vm.migrate();
  await lines.untilMore();
  lines.stop();
  await lines.verify();
  assert.equal(await guest.bootId(), bootId);
  await vm.muster(`vm stop ${name} --turn-off`);
  for (const host of site.lab.hosts) assert.equal(await sh(host, `ls /sys/class/net/${BRIDGE}/brif`), "eth2");
}

/** A machine without an operating system releases nothing. */
async function refusing(site: VmSite): Promise<void> {
  const vm = new CreatedVm(site, "empty", "");
  await vm.muster(`vm create empty ${ON_VOLUME} --size 8M --memory 32M --bridge ${BRIDGE}`);
  const { code, text } = await vm.try("vm set empty --remove-network net0");
  assert.notEqual(code, 0);
  assert.match(text.replaceAll(/\s+/g, " "), /Nothing was changed, because .*has not released 'net0'/);
  const { hardware, conditions = [], restartPending } = await vm.view();
  assert.deepEqual([hardware!.networks.length, conditions, restartPending], [1, [], []]);
  assert.match((await vm.try("vm set empty --add-disk 8M --disk-bus sata")).text, /Restart pending/);
  assert.match((await vm.try(`vm set empty --vlan 22`)).text, /is not VLAN-aware/);
  await vm.migrate();
  await vm.muster("vm stop empty --turn-off");
}

async function finishingRemoval(site: VmSite): Promise<void> {
  const vm = new CreatedVm(site, "half", "");
  await vm.muster(`vm create half ${IN_CEPH} --size 8M --memory 32M --no-start`);
  await sh(site.lab.client, halfRemove(`${CEPH_POOL}/half-disk0`));
  // Ceph keeps an image for 30 s after its last client was lost.
  await sleepMs(35_000);
  await vm.muster("vm delete half --delete-files");
  assert.doesNotMatch(await sh(site.lab.client, `rbd list ${CEPH_POOL}`), /half-disk0/);
}

/** Follows one guest through moves of its disk between the volume and Ceph. */
class Moves {
  readonly vm: CreatedVm;
  readonly lines: LineWriter;

  constructor(vm: CreatedVm) {
    this.vm = vm;
    this.lines = new LineWriter(vm.guest);
  }

  async source(node?: string): Promise<string> {
    return (await this.vm.view(node)).hardware!.disks[0]!.source;
  }

  async files(): Promise<string[]> {
    return ((await this.vm.values())["CreatedFiles"] as string[]).filter((one) => one.includes("disk0"));
  }

  async command(): Promise<string> {
    return `vm move-disk ${this.vm.name} ${(await this.source()).startsWith("/") ? IN_CEPH : ON_VOLUME}`;
  }

  /** Holds QEMU's copy as it begins. @param body gets the node that runs the command, and the copy's job */
  async held(body: (qmp: Qmp, parts: { owner: string; asked: string; job: string }) => Promise<void>) {
    const { vm } = this;
    const [owner, before, command] = [await vm.owner(), await this.source(), await this.command()];
    const asked = nextHost(owner);
    const running = vm.try(command, asked);
    // The command itself uses QEMU's socket before it records the new file.
    await until("the new file is recorded", async () => (await this.files()).length === 2, { everyMs: 10 });
    await vm.withQemu(async (qmp) => {
      const job = String((await event(qmp, "JOB_STATUS_CHANGE"))["id"]);
      await qmp.execute("job-pause", { id: job });
      await body(qmp, { owner, asked, job });
    });
    return { ...(await running), before, owner, asked };
  }

  /** Lets the copy finish while the owner's service cannot report that. */
  async untilSwitched(qmp: Qmp, owner: string, job: string): Promise<void> {
    // To find the process can take longer than the switch and its commit.
    const service = this.vm.site.lab.host(owner).processId(SERVICE_PATTERN)!;
    const ready = event(qmp, "BLOCK_JOB_READY");
    await qmp.execute("job-resume", { id: job });
    await ready;
    const completed = event(qmp, "BLOCK_JOB_COMPLETED");
    process.kill(service, "SIGSTOP");
    await completed;
    assert.equal((await qmp.execute<{ status: string }>("query-status")).status, "paused");
  }

  /** The guest boots elsewhere with every line, and the events name its file. */
  async checkFailover(bootId: string, owner: string, wanted: RegExp): Promise<void> {
    const { vm, lines } = this;
    await vm.untilRebooted(bootId);
    await lines.verify();
    const events = await vm.site.cluster
      .api(vm.site.witness)
      .get<ClusterEvent[]>("/v1/events", { query: { limit: "1000" } });
    const { text } = events.findLast((one) => one.text.startsWith("Disk 'disk0' of"))!;
    assert.match(text, wanted);
    assert.equal(/(?:stays|is now) (\S+?)[,.] /.exec(text)![1], await this.source());
    await vm.site.powerOn(owner);
    // Ceph keeps an image for 30 s after its last client was lost.
    const stay = `vm move-disk ${vm.name} ${(await this.source()).startsWith("/") ? ON_VOLUME : IN_CEPH}`;
    let answer = "";
    const isRemoved = async () => ((answer = await vm.muster(stay)), (await this.files()).length === 1);
    await until(() => `the other file is removed: ${answer}`, isRemoved, { everyMs: 2_000 });
    await lines.start();
  }
}

async function event(qmp: Qmp, wanted: string): Promise<Record<string, unknown>> {
  const { promise, resolve } = Promise.withResolvers<Record<string, unknown>>();
  qmp.onEvent((name, data) => name === wanted && resolve(data));
  return (await withinMs(promise, 120_000, null)) ?? assert.fail(`QEMU has not reported ${wanted}`);
}

async function moving(moves: Moves): Promise<void> {
  const { vm, lines } = moves;
  const bootId = await vm.guest.bootId();
  await vm.muster(`vm snapshot create ${vm.name} before`);
  assert.match((await vm.try(await moves.command())).text, /has snapshots/);
  await vm.muster(`vm snapshot delete ${vm.name} before`);
  for (const wanted of [`rbd:${CEPH_POOL}/web-disk0`, `${PATH}/web/disk0.qcow2`]) {
    await vm.muster(`${await moves.command()} --dry-run`);
    assert.match(await vm.muster(await moves.command()), /Done: Delete /);
    assert.deepEqual([await moves.source(), (await vm.view()).restartPending], [wanted, []]);
    await vm.muster(`vm snapshot create ${vm.name} after`);
    await vm.muster(`vm snapshot delete ${vm.name} after`);
    await lines.untilMore();
    await lines.verify();
    await vm.migrate();
  }
  const cancelled = await moves.held(async () => {
    const { id } = (await vm.site.cluster.json<OperationView[]>("n1", "operation", "list")).findLast(({ title }) =>
      title.startsWith("Move disk0"),
    )!;
    await vm.muster(`operation cancel ${id}`);
  });
  assert.match(cancelled.text, /cancelled/);
  assert.equal(await moves.source(), cancelled.before);
  assert.doesNotMatch(await sh(vm.site.lab.client, `rbd list ${CEPH_POOL}`), /web-disk0/);
  await lines.untilMore();
  assert.equal(await vm.guest.bootId(), bootId);
}

async function losingTheCommand(moves: Moves): Promise<void> {
  const { vm, lines } = moves;
  const { before, asked } = await moves.held(async (qmp, { asked: node, job }) => {
    await vm.site.lab.powerOff(node);
    await qmp.execute("job-resume", { id: job });
  });
  await until("the move finishes by itself", async () => (await moves.source()) !== before, POLLING);
  await lines.untilMore();
  await lines.verify();
  await vm.site.powerOn(asked);
  const next = async () => /may be half done.*\n +Next: (.*)/.exec((await vm.try("status")).text)?.[1];
  await sh(vm.site.lab.host(asked), await until("status names the operation", next, POLLING));
  assert.equal(((await vm.values())["CreatedFiles"] as string[]).includes(before), false);
}

async function losingTheOwner(moves: Moves, phase: "copying" | "switched" | "committed"): Promise<void> {
  const { vm } = moves;
  const { lab } = vm.site;
  const [bootId, before] = [await vm.guest.bootId(), await moves.source()];
  const { owner } = await moves.held(async (qmp, { owner: node, asked, job }) => {
    await moves.lines.untilMore();
    expectExit(lab.host(node));
    if (phase !== "copying") await moves.untilSwitched(qmp, node, job);
    if (phase === "committed") {
      const resumed = event(qmp, "RESUME");
      lab.host(node).kill(SERVICE_PATTERN, "SIGCONT");
      await resumed;
      // Only the new file has this line.
      await moves.lines.untilMore(2);
    } else assert.equal(await moves.source(asked), before);
    await lab.powerOff(node);
  });
  await moves.checkFailover(bootId, owner, phase === "committed" ? /is now/ : /stays/);
}

/** `SCENARIO=moves node --test …` runs only those whose names match. */
const chosen = new RegExp(process.env["SCENARIO"] ?? "");

test("devices change while a guest runs", { timeout: 2_400_000 }, (t) =>
  VmSite.with({}, async (site) => {
    const scenario = async (name: string, run: () => Promise<void>) => chosen.test(name) && t.test(name, run);
    await scenario("devices are plugged on a volume, and the guest migrates", () =>
      plugging(site, ON_VOLUME, "a", "10.79.0.11"),
    );
    await scenario("devices are plugged in Ceph, and the guest migrates", () =>
      plugging(site, IN_CEPH, "b", "10.79.0.12"),
    );
    await scenario("a removal that the guest refuses is undone", () => refusing(site));
    await scenario("an interrupted removal of an image is finished", () => finishingRemoval(site));
    let moves: Moves | undefined;
    const moved = (name: string, run: (moves: Moves) => Promise<void>) =>
      scenario(name, async () => {
        if (moves === undefined) {
          moves = new Moves(await CreatedVm.linux(site, "web", "10.79.0.13", ON_VOLUME));
          await moves.lines.start();
        }
        await run(moves);
      });
    await moved("a disk moves to Ceph and back, and a move is cancelled", moving);
    await moved("a disk moves although the node with the command is lost", losingTheCommand);
    for (const phase of ["copying", "switched", "committed"] as const)
      await moved(`the owner is lost while a disk moves: ${phase}`, (one) => losingTheOwner(one, phase));
    moves?.lines.stop();
  }),
);
