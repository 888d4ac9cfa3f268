import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import type { DiskView } from "../../src/model/storage/disks.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { Site } from "./support/site.ts";

/** A shared device without a fence, with real mounts on machines with systemd. */

const HOSTS = ["n1", "n2", "n3"];
const PLACE = "/var/lib/ledger";
const WRITER = `echo $(hostname) >> ${PLACE}/starts; sync ${PLACE}/starts; exec sleep infinity`;

/** The hosts that have the disk mounted, in any namespace. */
function mountedOn(site: Site): string[] {
  const disk = site.disk("data");
  const hosts = HOSTS.filter((host) => existsSync(`/sys/fs/ext4/${basename(disk.deviceOn(host))}`));
  checkSafety("two owners", () => assert.ok(hosts.length <= 1, `the disk is mounted on ${hosts.join(" and ")}`));
  return hosts;
}

async function untilReason(site: Site, host: string, pattern: RegExp): Promise<void> {
  let text = "";
  const matches = async (): Promise<boolean> => pattern.test((text = await site.cluster.muster(host, "why", "ledger")));
  await site.cluster.until(`why ledger matches ${pattern}`, matches, () => text);
}

async function addDisks(site: Site): Promise<void> {
  const { cluster } = site;
  const [data, used] = [site.disk("data"), site.disk("used")];
  writeFileSync(used.file, "records of a program that uses the raw device", { flag: "r+" });
  for (const host of cluster.lab.hosts) for (const disk of [data, used]) await disk.attach(host);
  const available = await cluster.muster("n1", "disk", "list", "--available");
  assert.match(available, new RegExp(`${data.id} +320 ?M\\S* +nothing +plain +n1:.*n2:.*n3:`));
  assert.match((await cluster.refused("n1", "disk", "add", "used", used.id)).message, /unknown kind.*--force/);
  await cluster.muster("n1", "disk", "add", "data", data.deviceOn("n2"));
  const [view] = await cluster.json<DiskView[]>("n1", "disk", "list");
  assert.deepEqual([view!.name, view!.state, view!.role], ["data", "Offline", "Available Storage"]);
  assert.match(execFileSync("/usr/sbin/blkid", ["-p", data.file], { encoding: "utf8" }), /TYPE="ext4"/);
}

async function moveWhileBusy(site: Site): Promise<void> {
  const { cluster } = site;
  const args = ["ledger", "--disk", `data:${PLACE}`, "--preferred-owners", HOSTS.join(",")];
  await cluster.muster("n1", "role", "create", ...args, "--", "sh", "-c", WRITER);
  const file = join(site.shared, "cluster.yaml");
  writeFileSync(file, await cluster.muster("n1", "cluster", "export"));
  await cluster.muster("n1", "cluster", "diff", file);
  await cluster.muster("n1", "role", "move", "ledger", "--to", "n1");
  await sh(cluster.host("n1"), `systemd-run --unit shell -p WorkingDirectory=${PLACE} sleep infinity`);
  await sh(cluster.host("n1"), "systemd-run --unit container unshare --mount --propagation private sleep infinity");
  const output = await cluster.muster("n1", "role", "move", "ledger", "--to", "n2");
  assert.deepEqual(mountedOn(site), ["n2"], output);
  await cluster.until("both starts are on the disk", async () =>
    (await sh(cluster.host("n2"), `cat ${PLACE}/starts`)).endsWith("n1\nn2"),
  );
  assert.equal(await sh(cluster.host("n1"), "systemctl is-active shell container || :"), "inactive\nactive");
}

/** With XFS: growing ext4 needs a capability that containers may lack, so test/storage does that in its own kernel. */
async function fillAndGrow(site: Site): Promise<void> {
  const { cluster } = site;
  const [disk, place] = [site.disk("files"), "/var/lib/files"];
  const isReported = async (): Promise<boolean> =>
    /98 % full.*disk grow files/.test(await cluster.muster("n1", "status"));
  for (const host of cluster.lab.hosts) await disk.attach(host);
  await cluster.muster("n1", "disk", "add", "files", disk.id, "--file-system", "xfs");
  assert.equal((await cluster.refused("n1", "disk", "grow", "files")).code, "MUSTER_DISK_NOT_GROWN");
  await cluster.muster("n1", "resource", "set", "files", "IsAlivePollInterval=500ms");
  await cluster.muster("n1", "role", "create", "share", "--disk", `files:${place}`, "--preferred-owners", "n2");
  await sh(cluster.host("n2"), `fallocate -l $(($(df -B1 --output=avail ${place} | tail -1) - 1000000)) ${place}/big`);
  await cluster.until("status reports the full disk", isReported);
  truncateSync(disk.file, 2 * statSync(disk.file).size);
  assert.match(await cluster.muster("n3", "disk", "grow", "files"), /fills 640M/);
  assert.match((await cluster.try("n3", "disk", "grow", "files")).stderr, /has not grown/);
  await cluster.until("status no longer reports it", async () => !(await isReported()));
  await cluster.muster("n1", "role", "move", "share", "--to", "n1");
  assert.deepEqual(await site.events("n1", "ResourceFailed"), []);
  await cluster.muster("n1", "role", "stop", "share");
}

async function repair(site: Site): Promise<void> {
  const { cluster } = site;
  const [owner, device] = [cluster.host("n2"), site.disk("data").deviceOn("n2")];
  const mountCount = async (): Promise<string> => sh(owner, `dumpe2fs -h ${device} | sed -n 's/^Mount count: *//p'`);
  await cluster.muster("n1", "resource", "set", "data", "LooksAlivePollInterval=200ms");
  await cluster.muster("n1", "disk", "maintenance", "data");
  await sh(owner, `umount ${PLACE} && e2fsck -fp ${device} && sleep 2 && mount ${device} ${PLACE}`);
  await cluster.muster("n1", "disk", "resume", "data");
  // A whole check sets the count back.
  await cluster.muster("n1", "role", "restart", "ledger");
  assert.equal(await mountCount(), "2");
  await cluster.muster("n1", "resource", "set", "data", "DiskRunChkDsk=always");
  await cluster.muster("n1", "role", "restart", "ledger");
  assert.equal(await mountCount(), "1");
  assert.deepEqual(await site.events("n1", "ResourceFailed"), []);
}

async function mountByHand(site: Site): Promise<void> {
  const { cluster } = site;
  await cluster.muster("n1", "role", "stop", "ledger");
  await sh(cluster.host("n3"), `mkdir /run/look; mount ${site.disk("data").deviceOn("n3")} /run/look`);
  await site.post("n1", "/groups/ledger/online");
  await untilReason(site, "n1", /a mount of \/dev\/loop\d+\) is on n3/);
  assert.deepEqual(mountedOn(site), ["n3"]);
  await cluster.until("status reports it", async () =>
    /On n3, disk 'data' has a mount/.test(await cluster.muster("n1", "status")),
  );
  await sh(cluster.host("n3"), "umount /run/look");
  await cluster.untilOnline("n1", "ledger");
}

async function wrongFileSystem(site: Site): Promise<void> {
  const { cluster } = site;
  const { file } = site.disk("data");
  const uuidOf = ["-p", "-o", "value", "-s", "UUID", file];
  await cluster.muster("n1", "role", "stop", "ledger");
  const uuid = execFileSync("/usr/sbin/blkid", uuidOf, { encoding: "utf8" }).trim();
  const relabel = (to: string): unknown =>
    execFileSync("sh", ["-c", `e2fsck -fp ${file} && tune2fs -U ${to} ${file}`], { stdio: "ignore" });
  relabel("random");
  const { message } = await cluster.refused("n1", "role", "start", "ledger");
  assert.match(message, new RegExp(`holds ext4 \\S+ instead of ext4 ${uuid}`));
  await cluster.muster("n1", "role", "stop", "ledger");
  assert.deepEqual(mountedOn(site), []);
  relabel(uuid);
  await cluster.muster("n1", "role", "start", "ledger");
}

async function loseOwner(site: Site): Promise<void> {
  const { cluster } = site;
  const lost = (await cluster.group("n1", "ledger")).ownerNode!;
  const other = HOSTS.find((name) => name !== lost)!;
  assert.match(await cluster.muster(other, "status"), /no fence/);
  await cluster.lab.powerOff(lost);
  await untilReason(site, other, new RegExp(`${lost} may still be writing[^]*muster node declare-off ${lost}`));
  await sleepMs(3_000);
  checkSafety("two owners", () => assert.ok(mountedOn(site).every((host) => host === lost)));
  await cluster.muster(other, "node", "declare-off", lost);
  const { ownerNode } = await cluster.untilOnline(other, "ledger", { notOn: lost });
  assert.match(await sh(cluster.host(ownerNode!), `cat ${PLACE}/starts`), /n1\nn2\n/);
}

test("a shared disk without a fence", (t) =>
  Site.with(HOSTS.length, async (site) => {
    await t.test("is formatted only if it is empty", () => addDisks(site));
    await t.test("follows its role past a busy mount and a container", () => moveWhileBusy(site));
    await t.test("is reported when it is full, and grows while its role runs", () => fillAndGrow(site));
    await t.test("is repaired in maintenance, and checked at every start if that is set", () => repair(site));
    await t.test("is not mounted while it is mounted by hand on another node", () => mountByHand(site));
    await t.test("is not mounted if it has another file system", () => wrongFileSystem(site));
    await t.test("stays with a lost node until that is declared off", () => loseOwner(site));
  }));
