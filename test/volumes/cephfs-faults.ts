import assert from "node:assert/strict";
import { FENCE_MS } from "../../src/drivers/storage/ceph/blocklist.ts";
import type { LabHost } from "../../src/lab/lab.ts";
import type { VolumeView } from "../../src/model/storage/volumes.ts";
import type { GroupView } from "../../src/model/views.ts";
import type { LabCluster } from "../lab/support/cluster.ts";
import { ask, sh, until } from "../storage/rounds/commands.ts";
import { checkSafety } from "../support/safety.ts";
import { FILE_SYSTEM, prepareHost, startMds, untilMds } from "./ceph.ts";
import { LOCKS, openIn } from "./python.ts";
import { PATH, untilActive, VOLUME } from "./rig.ts";

/** Each of these leaves the volume active on all nodes, unless noted otherwise. */

/** Ceph alone takes 60 s to evict a client, and 45 s to give it up after the failover of an MDS. */
const SOONER_THAN_CEPH_MS = 40_000;
const POLL_MS = 200;

/** @returns the coordinator, then the other hosts */
async function hostsOf({ lab }: LabCluster): Promise<[LabHost, LabHost, LabHost]> {
  const first = lab.host(await untilActive(lab.host("n1")));
  return [first, ...lab.hosts.filter((host) => host !== first)] as [LabHost, LabHost, LabHost];
}

async function clientOn(host: LabHost): Promise<string> {
  const status = await sh(host, "ceph --admin-daemon /run/muster-cephfs/*.asok status");
  return (JSON.parse(status) as { addr_str: string }).addr_str;
}

async function isFencedForYears({ lab }: LabCluster, client: string): Promise<boolean> {
  const lines = (await sh(lab.client, "ceph osd blocklist ls")).split("\n");
  const date = lines.find((line) => line.startsWith(`${client} `))?.split(" ")[1] ?? "";
  return Date.parse(date) > Date.now() + FENCE_MS / 2;
}

/** The victim holds a lock. @returns when the survivor has it, and has written the file */
async function losesLock(name: string, victim: LabHost, survivor: LabHost, fault: () => Promise<unknown>) {
  const [old, next] = [await openIn(victim, `${PATH}/${name}`), await openIn(survivor, `${PATH}/${name}`)];
  assert.equal(await old(`${LOCKS.fcntl}, os.write(f, b'unsynced')`), "(None, 8)");
  const faultMs = performance.now();
  await fault();
  await until("its lock is free", async () => (await next(LOCKS.fcntl)) === "None", { everyMs: POLL_MS });
  const found = await next("os.pread(f, 9, 0)");
  checkSafety("lost write", () => assert.equal(found, "b'unsynced'"));
  assert.equal(await next("os.pwrite(f, b'survivor', 0), os.fsync(f)"), "(8, None)");
  assert.ok(performance.now() - faultMs < SOONER_THAN_CEPH_MS);
  return old;
}

async function bringBack(cluster: LabCluster, host: LabHost): Promise<void> {
  if (host.isPaused) await cluster.lab.resume(host.name);
  if (!host.isOn) await cluster.lab.powerOn(host.name).then(() => prepareHost(host));
  if ((await ask(host, "/v1/cluster")) === null) await cluster.try(host.name, "node", "start");
  await untilActive(host);
}

/** Its successor has never heard of its client. A mount by hand with the same key and address is left alone. */
export async function frozenCoordinator(cluster: LabCluster): Promise<void> {
  const [frozen, survivor, third] = await hostsOf(cluster);
  const client = await clientOn(frozen);
  await sh(frozen, `mkdir /run/by-hand; ceph-fuse --id muster --client_fs=${FILE_SYSTEM} /run/by-hand`);
  const bystander = await openIn(third, `${PATH}/bystander`);
  assert.equal(await bystander(`${LOCKS.fcntl}, os.write(f, b'kept')`), "(None, 4)");
  // Only its service and its mount: the process that wakes up is not killed before it has tried.
  const signal = (name: NodeJS.Signals): unknown => frozen.kill(/corosync|service|muster-cephfs/, name);
  const old = await losesLock("frozen", frozen, survivor, async () => signal("SIGSTOP"));
  const late = old("os.pwrite(f, b'too late', 0)");
  frozen.kill("muster-cephfs", "SIGCONT");
  const [answer, content] = [await late, await sh(survivor, `cat ${PATH}/frozen`)];
  checkSafety("two owners", () => assert.deepEqual([/^E[A-Z]+$/.test(answer), content], [true, "survivor"]));
  assert.ok(await isFencedForYears(cluster, client));
  const rival = await (await openIn(survivor, `${PATH}/bystander`))(LOCKS.fcntl);
  checkSafety("two owners", () => assert.equal(rival, "EAGAIN"));
  assert.equal(await bystander("os.write(f, b'!'), os.fsync(f)"), "(1, None)");
  await sh(frozen, "echo outside > /run/by-hand/outside; sync /run/by-hand/outside; umount /run/by-hand");
  signal("SIGCONT");
  await until("its mount is discarded", async () => (await old("1")) === "undefined", { everyMs: POLL_MS });
  await bringBack(cluster, frozen);
  assert.equal(await sh(frozen, `cat ${PATH}/frozen ${PATH}/outside`), "survivoroutside\n");
}

/** With an entry of one hour, as when Ceph evicts a client. */
export async function evictedMount(cluster: LabCluster): Promise<void> {
  const [, host] = await hostsOf(cluster);
  const script = `exec 3> ${PATH}/pid; echo $$ >&3; exec 3>&-; exec sleep infinity`;
  await cluster.muster("n1", "role", "create", "app", "--", "sh", "-c", script);
  if ((await cluster.group("n1", "app")).ownerNode !== host.name)
    await cluster.muster("n1", "role", "move", "app", "--to", host.name);
  const client = await clientOn(host);
  await sh(host, `until [ -s ${PATH}/pid ]; do sleep 0.2; done; rm ${PATH}/pid; ceph osd blocklist add ${client}`);
  const restarts = async (): Promise<boolean> =>
    (await host.run(["test", "-s", `${PATH}/pid`])).code === 0 &&
    (await ask<GroupView>(host, "/v1/groups/app"))?.state === "Online";
  await until("the role runs again, and there is a new mount", restarts, { everyMs: POLL_MS });
  assert.ok(await isFencedForYears(cluster, client));
  await cluster.muster("n1", "role", "delete", "app", "--force");
}

export async function movedCoordinator(cluster: LabCluster): Promise<void> {
  const [first, second] = await hostsOf(cluster);
  const before = await sh(cluster.lab.client, "ceph osd blocklist ls");
  const holder = await openIn(first, `${PATH}/moved`);
  assert.equal(await holder(LOCKS.flock), "None");
  const states = new Set<string>();
  const move = { isDone: false };
  const moved = cluster.muster("n1", "volume", "move", VOLUME).finally(() => (move.isDone = true));
  while (!move.isDone)
    for (const { state } of (await ask<VolumeView[]>(second, "/v1/volumes"))![0]!.nodes) states.add(state);
  await moved;
  assert.deepEqual([...states], ["Active"]);
  assert.equal(await (await openIn(second, `${PATH}/moved`))(LOCKS.flock), "EAGAIN");
  assert.equal(await sh(cluster.lab.client, "ceph osd blocklist ls"), before);
}

/** Ceph would not miss the MDS by itself within this test. An MDS that answers is left alone. */
export async function lostMds(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  const [survivor, lost] = await hostsOf(cluster);
  await startMds(lost, "node");
  await untilMds(lab, "1 up:standby");
  await sh(lab.client, "ceph config set global mds_beacon_grace 600");
  // A failed MDS restarts itself, and can get its rank back before the standby does.
  lab.client.kill("ceph-mds", "SIGSTOP");
  await sh(lab.client, "ceph mds fail storage");
  await untilMds(lab, "node=up:active");
  lab.client.kill("ceph-mds", "SIGCONT");
  await untilMds(lab, "node=up:active.* 1 up:standby");
  const activeMds = (): Promise<string> => sh(lab.client, `ceph fs get ${FILE_SYSTEM} | grep '^up'`);
  const [before, client] = [await activeMds(), await clientOn(lost)];
  lost.kill("muster-cephfs", "SIGKILL");
  await until("its mount is fenced", () => isFencedForYears(cluster, client), { everyMs: POLL_MS });
  await untilActive(survivor);
  assert.equal(await activeMds(), before);
  await losesLock("mds", lost, survivor, () => lab.powerOff(lost.name));
  await untilMds(lab, "storage=up:active");
  await bringBack(cluster, lost);
}

export async function coordinatorWithoutCeph(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  const [coordinator, lost, survivor] = await hostsOf(cluster);
  await losesLock("isolated", lost, survivor, async () => {
    await lab.cut(coordinator.name, { from: lab.client.name });
    lost.kill("muster-cephfs", "SIGKILL");
  });
  await lab.heal();
  await untilActive(survivor);
}

/** Removes the volume. */
export async function mistakesAndRemoval(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  // A slow Ceph is not waited for before the volume is added.
  const failureOf = async (...args: string[]): Promise<string> => {
    const { code, stderr } = await cluster.try("n1", "volume", "add", "--name", "other", "--cephfs", ...args);
    assert.notEqual(code, 0);
    await cluster.try("n1", "volume", "remove", "other");
    return stderr;
  };
  assert.match(await failureOf("none"), /Ceph has no file system 'none'/);
  assert.match(await failureOf(FILE_SYSTEM, "--ceph-conf", "/none.conf"), /none.conf is missing/);
  const key = await sh(lab.client, `ceph fs authorize ${FILE_SYSTEM} client.plain / rw`);
  for (const host of lab.hosts) await sh(host, "cat > /etc/ceph/ceph.client.plain.keyring", { input: key });
  assert.match(await failureOf(FILE_SYSTEM, "--ceph-user", "plain"), /lacks rights in Ceph.*ceph auth caps/);
  await cluster.muster("n1", "volume", "remove", VOLUME);
  const isClean = async (host: LabHost): Promise<boolean> =>
    host.processId("ceph-fuse") === null && (await sh(host, "ls /ClusterStorage")) === "";
  for (const host of lab.hosts) await until("nothing is left", () => isClean(host), { everyMs: POLL_MS });
}
