import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { install } from "../../../scripts/testing/packages.ts";
import type { VmView } from "../../../src/model/vms/requests.ts";
import { Backups } from "../../backups/support/backups.ts";
import { startTarget } from "../../backups/support/targets.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { ADDRESS, createTable } from "../../storage/rounds/database.ts";
import { checkSafety } from "../../support/safety.ts";
import { Client } from "../client.ts";
import type { Site } from "../site.ts";
import { createPool, diskNamed, GIB, report, untilPool, withPoolSite } from "./pool-site.ts";

/**
 * Every kind of role, on a pool, is backed up under load. An owner loses power during a backup. Then the lab is
 * destroyed, and a new one gets everything back from the repository and its password. MariaDB does not start on these
 * hosts, so test/backups/databases.test.ts does the same for it.
 */

const NODES = ["n1", "n2"];
const KERNEL = { disks: [6 * GIB], memoryMb: 2_048 };
const [FILES, SHARED] = ["/srv/files", "/ClusterStorage/shared"];
const FILL = `mkdir -p hr; echo plan > hr/plan; chown -R 70001:70000 hr
  setfacl -m u:70002:r hr/plan; setfacl -d -m g:70003:rx hr`;
const DESCRIBE = "getfacl -Rn hr; cat hr/plan";
/** At any instant, `first` is equal to `last` or one ahead. restic reads `large` between them. */
const COUNT = `n=0; while n=$((n + 1)); do
  for name in first last; do echo $n > next; mv next $name; done; sleep 0.1; done`;
const REPLICATED = "cd /; runuser -u postgres -- psql -XAt -h /run/muster-postgresql/5433/socket -p 5433 -c";

async function on(site: Site, role: string, script: string): Promise<string> {
  const { ownerNode } = (await site.ask<{ ownerNode: string }>(`/groups/${role}`))!;
  return sh(site.lab.host(ownerNode), script);
}

async function imageOf(site: Site): Promise<string> {
  return (await site.ask<VmView>("/machines/guest"))!.hardware!.disks[0]!.source;
}

async function describeData(site: Site): Promise<string[]> {
  return [
    await on(site, "files", `cd ${FILES}; ${DESCRIBE}; sha256sum large`),
    await sh(site.lab.host("n2"), `cd ${SHARED}; cat notes`),
    await on(site, "orders", `${REPLICATED} 'select * from stock'`),
    await sh(site.lab.host("n1"), `qemu-io -r -U -f qcow2 -c 'read -q -P 7 1M 1M' -c length ${await imageOf(site)}`),
    await site.cluster.muster("n1", "share", "user", "list"),
    await site.cluster.muster("n1", "kv", "get", "greeting"),
  ];
}

async function createRoles(site: Site): Promise<void> {
  await site.muster(`role create data --template postgresql --size 400M --address ${ADDRESS}`);
  await site.muster("role create orders --template postgresql --replicas 1 --address 10.77.0.72 --port 5433");
  await site.muster("role create files --template file-server --size 200M --address 10.77.0.73");
  await site.muster("volume add shared --size 300M");
  await site.muster("vm create guest --volume shared --size 64M --memory 32M --no-start");
  await site.muster("role create plain -- sleep infinity");
  await site.muster("kv set greeting hello");
  await sh(
    site.lab.host("n1"),
    `echo secret > /run/password; echo notes > ${SHARED}/notes
    qemu-io -f qcow2 -c 'write -P 7 1M 1M' ${await imageOf(site)}`,
  );
  await site.muster("share user add ann --password-file /run/password");
  await site.muster("vm start guest");
  await on(site, "files", `cd ${FILES}; ${FILL}; head -c 30M /dev/urandom > large`);
  const stock = "create table stock (n int); insert into stock values (42)";
  await on(site, "orders", `${REPLICATED} '${stock}'`);
  await createTable(site.lab, (await diskNamed(site, "data-data")).ownerNode!);
}

async function untilNoSnapshot(site: Site): Promise<void> {
  const isClean = async (): Promise<boolean> => {
    const lists = await Promise.all(NODES.map((node) => sh(site.lab.host(node), "lvm lvs; cat /proc/mounts")));
    return !/muster-backup/.test(lists.join());
  };
  await until("no snapshot is left", isClean, { everyMs: ASK_MS });
}

async function untilHealthy(backups: Backups): Promise<void> {
  let problems = "";
  const isHealthy = async (): Promise<boolean> => (problems = await backups.problems()) === "";
  await until(() => `the cluster is healthy: ${problems}`, isHealthy, { everyMs: ASK_MS });
}

/** The owner of the files dies with a mounted snapshot, and the other node repeats the backup. */
async function loseOwner(site: Site, backups: Backups): Promise<void> {
  const lost = await backups.startSlowly("files");
  assert.match(await sh(site.lab.host(lost), "cat /proc/mounts"), /muster-backup/);
  backups.node = NODES.find((node) => node !== lost)!;
  await site.powerOff(lost);
  await backups.until("files", "is repeated", ({ state }) => state === "Succeeded");
  await site.boot(lost);
  await untilPool(site, "the pool is healthy", ({ state }) => state === "Healthy");
  await untilNoSnapshot(site);
  assert.equal((await backups.idsOf("files")).length, 1);
  report(`${lost} was lost during a backup, which was repeated`);
}

install(["restic", "nbdcopy", "setfacl", "smbd", "qemu-img", "qemu-system-x86_64"]);
const kept = mkdtempSync(join(tmpdir(), "muster-repository-"));
let saved = { data: [""], rows: [0] };
try {
  await withPoolSite(NODES, KERNEL, async (site) => {
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n1");
    await createPool(site);
    await createRoles(site);
    await backups.setUp();
    report("the roles are online");
    await loseOwner(site, backups);
    await untilHealthy(backups);
    const client = new Client(site.lab.client, { protocol: "postgresql", address: ADDRESS });
    await on(site, "files", `cd ${FILES}; (${COUNT}) > /dev/null 2>&1 &`);
    await until("rows are acknowledged", () => client.writes.length > 10);
    const rows = client.writes.map(({ number }) => number);
    await backups.muster("backup run");
    const consistencies = (await backups.status()).backups.map(({ role, last }) => `${role}: ${last!.consistency}`);
    report(consistencies.join(", "));
    assert.ok(consistencies.includes("files: crash") && consistencies.includes("shared volume: crash"));
    await untilNoSnapshot(site);
    await backups.untilCleanedUp();
    saved = { data: await describeData(site), rows };
    cpSync(backups.target.repository, kept, { recursive: true });
  });
  await withPoolSite(NODES, KERNEL, async (site) => {
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n1");
    cpSync(kept, backups.target.repository, { recursive: true });
    await backups.addTarget();
    await createPool(site);
    report("the new cluster is empty");
    await backups.muster("backup restore --all");
    await untilHealthy(backups);
    report("everything is restored");
    assert.deepEqual(await describeData(site), saved.data);
    const query = `select count(*) from ledger where id in (${saved.rows.join()})`;
    const rows = await on(site, "data", `cd /; runuser -u postgres -- psql -XAt -h /srv/data/postgresql -c '${query}'`);
    checkSafety("lost write", () => assert.equal(Number(rows), saved.rows.length));
    const [first, last] = (await on(site, "files", `cat ${FILES}/first ${FILES}/last`)).split("\n").map(Number);
    assert.ok([0, 1].includes(first! - last!), `the files are not from one instant: ${first}, ${last}`);
    assert.equal((await site.ask<{ state: string }>("/groups/plain"))!.state, "Online");
    await backups.muster(`backup restore 'shared volume' --in-place`);
    await backups.muster("backup restore files --as old");
    await backups.muster("backup target adopt nas");
    await backups.muster("backup run");
    report("the new cluster makes its own backups");
  });
} finally {
  rmSync(kept, { recursive: true, force: true });
}
