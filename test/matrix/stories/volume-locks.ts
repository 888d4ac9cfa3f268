import assert from "node:assert/strict";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { Lab } from "../../../src/lab/lab.ts";
import type { DiskFault } from "../../../src/lab/record.ts";
import type { GroupView, NodeView } from "../../../src/model/views.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ASK_MS, ask, sh, until } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";
import { cephfsRig } from "../../volumes/cephfs.ts";
import { nfs } from "../../volumes/nfs.ts";
import { HOSTS, PATH, untilActive, VOLUME } from "../../volumes/rig.ts";
import type { VolumeRig } from "../../volumes/rig.ts";
import { Workload } from "../../volumes/workload.ts";

/**
 * Three nodes use a volume, while its coordinator or a client suffers one fault in each
 * round.
 */

const HANG_MS = 60_000;
const RIGS: Readonly<Record<string, VolumeRig>> = { nfs, cephfs: cephfsRig() };

/** It keeps its file open and never syncs, so its node always has writes that it has not sent. */
const ROLE_SCRIPT = `exec >> ${PATH}/role; while echo $MUSTER_NODE $$; do sleep 0.5; done`;

interface Fault {
  begin(cluster: LabCluster, victim: string, others: readonly string[]): Promise<unknown>;
  end?(lab: Lab, victim: string): Promise<unknown>;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "power-off": { begin: ({ lab }, victim) => lab.powerOff(victim), end: (lab, victim) => lab.powerOn(victim) },
  // It still reaches the storage.
  cut: {
    begin: ({ lab }, victim, others) => Promise.all(others.map((from) => lab.cut(victim, { from }))),
    end: (lab) => lab.heal(),
  },
  freeze: { begin: ({ lab }, victim) => lab.pause(victim), end: (lab, victim) => lab.resume(victim) },
  move: { begin: (cluster, victim) => cluster.muster(victim, "volume", "move", VOLUME) },
};
const ROUNDS = [
  ...["power-off", "cut", "freeze", "move"].map((fault) => [fault, "coordinator"] as const),
  ...["power-off", "cut", "freeze"].map((fault) => [fault, "client"] as const),
];

async function ownerOfRole(lab: Lab, through: string, notOn = ""): Promise<string> {
  let role: GroupView | null = null;
  const isOnline = async (): Promise<boolean> => {
    role = await ask<GroupView>(lab.host(through), "/v1/groups/app");
    return role?.state === "Online" && role.ownerNode !== notOn;
  };
  await until("the role is online", isOnline, { everyMs: ASK_MS });
  return role!.ownerNode!;
}

async function round(
  cluster: LabCluster,
  rig: VolumeRig,
  workload: Workload,
  [name, target]: (typeof ROUNDS)[number],
): Promise<string> {
  const { lab } = cluster;
  const fault = FAULTS[name]!;
  const [coordinator, owner] = [await untilActive(lab.host("n1")), await ownerOfRole(lab, "n1")];
  const victim = target === "coordinator" ? coordinator : [owner, ...HOSTS].find((one) => one !== coordinator)!;
  const others = HOSTS.filter((one) => one !== victim);
  const untilWorks = async (hosts: readonly string[], sinceMs: number): Promise<void> => {
    const nowMs = Date.now();
    await until(`the work goes on on ${hosts}`, () => {
      workload.checkNoErrors(hosts, sinceMs);
      return hosts.every((host) => workload.worksOn(host, nowMs));
    });
  };
  await untilWorks(HOSTS, Date.now());
  const faultMs = Date.now();
  await fault.begin(cluster, victim, others);
  if (fault.end !== undefined) {
    // A host that is back before its loss is noticed would still count as having the volume mounted.
    const isDown = async (): Promise<boolean> =>
      (await ask<NodeView>(lab.host(others[0]!), `/v1/nodes/${victim}`))?.state === "Down";
    await until(`${victim} is down`, isDown, { everyMs: ASK_MS });
    await ownerOfRole(lab, others[0]!, victim);
  }
  // An answer that was on its way does not count.
  await until("a moment has passed", () => Date.now() > faultMs + 2_000);
  await untilWorks(fault.end === undefined ? HOSTS : others, faultMs);
  const pauseMs = Math.max(...others.map((host) => workload.pauseMs(host, faultMs)));
  if (fault.end !== undefined) {
    await fault.end(lab, victim);
    if (name === "power-off") await rig.afterPowerOn?.(lab.host(victim));
    // The hosts have no systemd that would start the service.
    if ((await ask(lab.host(victim), "/v1/cluster")) === null) await cluster.try(victim, "node", "start");
  }
  const next = await untilActive(lab.host(others[0]!));
  if (fault.end !== undefined) workload.start(lab.host(victim));
  workload.checkNoErrors(others, faultMs);
  await workload.check(lab.host(next));
  const role = owner === victim && fault.end !== undefined ? ", with the role" : "";
  const failed = workload.failedTransactions(faultMs).map((one) => `, ${one}`);
  return `${name} ${target} ${victim}${role}: longest pause ${(pauseMs / 1_000).toFixed(1)} s${failed.join("")}`;
}

/** The disk hangs for a minute, or fails until its coordinator gives it up. Only errors may reach the programs. */
async function breakDisk(lab: Lab, workload: Workload, fault: DiskFault): Promise<string> {
  const through = lab.host("n1");
  const faultMs = Date.now();
  await lab.breakDisk(lab.storage!.disks[0]!.name, fault);
  const hasFailed = async (): Promise<boolean> =>
    ![undefined, "Online"].includes((await ask<GroupView>(through, `/v1/groups/${VOLUME}%20volume`))?.state);
  // While the storage hangs for all nodes, the volume waits. It would fail only when the kernel stops queueing.
  if (fault === "hang") {
    await sleepMs(HANG_MS);
    assert.equal(await hasFailed(), false, "the volume has not waited for its storage");
  } else await until("the disk has failed", hasFailed, { everyMs: ASK_MS });
  await lab.heal();
  const healedMs = Date.now();
  await untilActive(through);
  const pauseS = (Date.now() - healedMs) / 1_000;
  if (fault === "error") for (const host of lab.hosts) workload.start(host);
  const activeMs = Date.now();
  await until("the work goes on", () => HOSTS.every((host) => workload.worksOn(host, activeMs)));
  if (fault === "hang") workload.checkNoErrors(HOSTS, faultMs);
  await workload.check(through);
  return `${fault} of the disk: active again ${pauseS.toFixed(1)} s after its repair`;
}

/** A run of the role that has written after the next one shows as a name that returns. */
async function checkRole(lab: Lab): Promise<void> {
  const runs = (await sh(lab.host("n1"), `tr -d '\\0' < ${PATH}/role | uniq`)).trim().split("\n");
  checkSafety("two owners", () => assert.equal(new Set(runs).size, runs.length, `runs of the role overlap: ${runs}`));
}

async function checkImageLock(lab: Lab): Promise<void> {
  const image = `${PATH}/image.qcow2`;
  await sh(lab.host("n1"), `qemu-img create -q -f qcow2 ${image} 1M`);
  const holder = lab.host("n1").spawn(["qemu-io", image], { stdio: ["pipe", "pipe", "inherit"] });
  await once(holder.stdout!, "data");
  const { code, stderr } = await lab.host("n2").run(["qemu-io", "-c", "write 0 512", image], { timeoutMs: 60_000 });
  checkSafety("two owners", () => assert.notEqual(code, 0));
  assert.match(stderr, /Failed to get .*lock/);
  holder.stdin!.end();
  await once(holder, "exit");
}

/** The role has not sent its writes then, so its node must get a new mount before the role runs again. */
async function killMonitor(lab: Lab, owner: string): Promise<void> {
  const host = lab.host(owner);
  const mountNow = (): Promise<string> => sh(host, `grep -v muster-volume /proc/mounts | grep ' ${PATH} ' || :`);
  const before = await mountNow();
  await lab.kill(host.name, /monitor-main/);
  await until("the volume is mounted anew", async () => !["", before].includes(await mountNow()), { everyMs: ASK_MS });
  await untilActive(host);
  await ownerOfRole(lab, "n1");
  console.log(`killed monitor of ${owner}: the volume is mounted again`);
}

async function run(lab: Lab, rig: VolumeRig, rounds: number): Promise<void> {
  const cluster = new LabCluster(lab);
  await rig.setUp(cluster);
  await untilActive(lab.host("n1"));
  await cluster.muster("n1", "role", "create", "app", "--timeout", "3m", "--", "sh", "-c", ROLE_SCRIPT);
  console.log(`The volume and its role are online after ${Math.round(performance.now() / 1_000)} s.`);
  await checkImageLock(lab);
  const workload = new Workload(PATH);
  for (const host of lab.hosts) workload.start(host);
  for (let number = 1; number <= rounds; number++)
    console.log(`round ${number}: ${await round(cluster, rig, workload, ROUNDS[(number - 1) % ROUNDS.length]!)}`);
  if (lab.storage !== null)
    for (const fault of ["hang", "error"] as const) console.log(await breakDisk(lab, workload, fault));
  await killMonitor(lab, await ownerOfRole(lab, "n1"));
  // Its NFS server is then without its daemons, while the same node discards its mount.
  const coordinator = await untilActive(lab.host("n1"));
  if ((await ownerOfRole(lab, "n1")) !== coordinator)
    await cluster.muster("n1", "role", "move", "app", "--to", coordinator, "--timeout", "2m");
  await killMonitor(lab, coordinator);
  await cluster.muster("n1", "volume", "maintenance", VOLUME, "--timeout", "2m");
  await cluster.muster("n1", "volume", "resume", VOLUME, "--timeout", "2m");
  await ownerOfRole(lab, "n1");
  await workload.check(lab.host("n1"));
  await checkRole(lab);
  await cluster.muster("n1", "role", "delete", "app", "--force");
  await cluster.muster("n1", "volume", "remove", VOLUME, "--timeout", "2m");
  console.log(`${rounds} rounds, ${workload.summary}: nothing lost, no lock granted twice.`);
}

const { values } = parseArgs({
  options: { engine: { type: "string", default: "nfs" }, rounds: { type: "string", default: "12" } },
});
if (!Object.hasOwn(RIGS, values.engine) || !/^\d{1,4}$/.test(values.rounds)) {
  console.log(`Usage: volume-locks.ts --engine ${Object.keys(RIGS).join("|")} [--rounds 12]`);
  process.exit(2);
}
const rig = RIGS[values.engine]!;
const logsTo = join(tmpdir(), `muster-rounds-${process.pid}`);
await withLab({ ...rig.lab, hosts: HOSTS, logs: ["/var/lib/muster/nodes/*/*.log"], logsTo }, (lab) =>
  run(lab, rig, Number(values.rounds)),
).catch((error: unknown) => {
  console.log(`The logs of the nodes are in ${logsTo}.`);
  throw error;
});
