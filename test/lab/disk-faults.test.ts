import assert from "node:assert/strict";
import { test } from "node:test";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import type { DiskView } from "../../src/model/storage/disks.ts";
import type { ClusterView } from "../../src/model/views.ts";
import { sh } from "../support/sh.ts";
import { Site } from "./support/site.ts";

/** Lasting conditions of a cluster disk, on machines with systemd. The advice is followed as it is printed. */

const PLACE = "/var/lib/ledger";
/** It exits when it cannot write, as a database does. */
const WRITER = `cd ${PLACE}; while head -c 65536 /dev/zero > next && mv next rows; do sleep 0.2; done; exit 1`;

async function health({ cluster }: Site): Promise<ClusterView["health"]> {
  return (await cluster.api("n3").get<ClusterView>("/v1/cluster")).health;
}

/** @returns the command of the line of `status` */
async function untilReported(site: Site, pattern: RegExp): Promise<string> {
  let lines: ClusterView["health"]["broken"] = [];
  const find = () => lines.find(({ text }) => pattern.test(text));
  const isReported = async (): Promise<boolean> => ((lines = (await health(site)).broken), find() !== undefined);
  await site.cluster.until(`status matches ${pattern}`, isReported, () => JSON.stringify(lines));
  return find()!.command!;
}

async function untilHealthy(site: Site): Promise<void> {
  await site.cluster.until("nothing is broken", async () => (await health(site)).broken.length === 0);
}

async function createRole(site: Site): Promise<void> {
  const { cluster } = site;
  for (const host of cluster.lab.hosts) await site.disk("data").attach(host);
  await cluster.muster("n1", "disk", "add", "data", site.disk("data").id);
  const args = ["ledger", "--disk", `data:${PLACE}`, "--preferred-owners", "n1"];
  await cluster.muster("n1", "role", "create", ...args, "--", "sh", "-c", WRITER);
}

async function fill(site: Site): Promise<void> {
  const { cluster } = site;
  const space = async (): Promise<DiskView> => (await cluster.json<DiskView[]>("n2", "disk", "list"))[0]!;
  assert.ok((await space()).freeBytes! > (await space()).sizeBytes! / 2);
  // Only the check that follows a failure is then fast enough.
  await cluster.muster("n1", "resource", "set", "data", "DiskArbInterval=60s");
  await cluster.muster("n1", "role", "restart", "ledger");
  await sh(
    cluster.host("n1"),
    `cd ${PLACE}; while [ -z "$done" ]; do cat /dev/zero >> filler; rm -f rows next
    cat /dev/zero >> filler; sleep 1; [ -s rows ] || done=1; done 2> /dev/null`,
  );
  await untilReported(site, /ledger is .*starts again when disk 'data' is no longer full/);
  await untilReported(site, /^'data' of role ledger: .*98 % full/);
  assert.equal((await space()).freeBytes, 0);
  assert.deepEqual(await site.events("n1", "GroupFailover"), []);
  await sh(cluster.host("n1"), `rm ${PLACE}/filler`);
  await untilHealthy(site);
  await cluster.muster("n1", "resource", "set", "data", "DiskArbInterval=1s");
}

async function damage(site: Site): Promise<void> {
  const { cluster } = site;
  const [owner, device] = [cluster.host("n1"), site.disk("data").deviceOn("n1")];
  const breakDirectory = async (name: string): Promise<void> => {
    await sh(owner, `mkdir ${PLACE}/${name}; touch ${PLACE}/${name}/file`);
    await cluster.muster("n1", "role", "stop", "ledger");
    await sh(owner, `debugfs -w -R 'zap_block -f ${name} 0' ${device}`);
    await cluster.muster("n1", "role", "start", "ledger");
    await sh(owner, `ls ${PLACE}/${name} || :`);
  };
  const follow = (command: string) => cluster.muster("n2", ...parseCommandLine(command).slice(1));
  await sh(owner, `echo kept > ${PLACE}/table`);

  await breakDirectory("first");
  const advice = await untilReported(site, /its file system has recorded errors/);
  assert.equal((await site.events("n2", "FileSystemDamaged")).length, 1);
  assert.match((await cluster.refused("n2", "role", "move", "ledger", "--to", "n2")).message, /recorded errors/);
  await follow(advice);
  await untilHealthy(site);

  // This time the role is restarted first, and fails on every node.
  await breakDirectory("second");
  await untilReported(site, /its file system has recorded errors/);
  const { message } = await cluster.refused("n1", "role", "restart", "ledger");
  assert.match(message, /e2fsck: Directory inode/);
  await follow(/Run: (muster [\w ]+)/.exec(message)![1]!);
  await untilHealthy(site);
  await cluster.muster("n1", "role", "move", "ledger", "--to", "n1");
  assert.equal(await sh(owner, `cat ${PLACE}/table`), "kept");
}

async function stick(site: Site): Promise<void> {
  const { cluster } = site;
  const [owner, frozen] = [cluster.host("n1"), "/run/frozen"];
  const device = await site.disk("frozen").attach(owner);
  await sh(owner, `systemd-run --unit backup -p PrivateTmp=yes -p WorkingDirectory=${PLACE} sleep infinity`);
  await sh(owner, `mkfs.ext4 -q ${device}; mkdir ${frozen}; mount ${device} ${frozen}; fsfreeze --freeze ${frozen}`);
  try {
    // A write to a frozen file system cannot be interrupted.
    await sh(owner, `systemd-run --unit stuck -p WorkingDirectory=${PLACE} touch ${frozen}/file`);
    await cluster.muster("n1", "role", "move", "ledger", "--to", "n2", "--no-wait");
    await untilReported(site, /stop makes no progress: process \d+ \(touch\) keeps/);
    assert.match(await cluster.muster("n2", "why", "ledger"), /process \d+ \(touch\)/);
    assert.match((await site.events("n2", "StopStuck")).map(({ text }) => text).join(), /process \d+ \(touch\)/);
  } finally {
    await sh(owner, `fsfreeze --unfreeze ${frozen}`);
  }
  await untilHealthy(site);
  assert.equal((await cluster.group("n2", "ledger")).ownerNode, "n2");
}

test("the faults of a file system", (t) =>
  Site.with(3, async (site) => {
    await createRole(site);
    await t.test("a full disk is shown, and its role waits for space without a failover", () => fill(site));
    await t.test("errors are reported before a move, and the advice repairs them", () => damage(site));
    await t.test("a stop that makes no progress names the process", () => stick(site));
  }));
