import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { NetworkOptions } from "../../src/lab/plan.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { SharedDisk } from "../lab/support/shared-disk.ts";
import { installUnit } from "../lab/support/units.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { preparePodman } from "../matrix/deployments/container.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";

/** A site with two nodes and two networks is restored to one node in another subnet. */

const FAR: NetworkOptions = { name: "far", ipv4: "10.90.0.0/24", ipv6: "fd90::/64", clients: true };
const RESTORE = "backup restore --all --map 10.77.0.0/24=10.90.0.0/24";
const TYPE = join(import.meta.dirname, "../../docs/examples/heartbeat-file.ts");
const IMAGE = "localhost/own:1";
const SERVER = `#!/bin/sh
echo $MUSTER_GENERATION > /etc/shop/token.muster-20200101-000000
exec busybox httpd -f -p $1:80 -h /etc/shop`;
const SHOP = "create user shop password 'secret'; create table orders as select 7 as n; grant all on orders to shop";
const SETTINGS = "current_setting('archive_mode'), current_setting('max_logical_replication_workers')";

function withSite(
  shared: string,
  hosts: string[],
  body: (backups: Backups) => Promise<void>,
  networks?: NetworkOptions[],
) {
  const logs = ["/var/lib/muster/output/*.log"];
  const disk = new SharedDisk(join(shared, `${hosts[0]}.disk`), 1024 ** 3);
  return withLab({ hosts, hasSystemd: true, visible: [shared], logs, ...(networks && { networks }) }, async (lab) => {
    for (const host of lab.hosts) {
      installUnit(host);
      await Promise.all([preparePodman(host), disk.attach(host)]);
    }
    const backups = new Backups(await LabCluster.create(lab), await startTarget("directory", lab, shared), hosts[0]!);
    await backups.muster(`disk add data ${disk.id}`);
    await body(backups);
  }).finally(() => disk.close());
}

const installServer = (backups: Backups, node: string) =>
  sh(backups.cluster.host(node), "cat > /run/serve; chmod +x /run/serve", { input: SERVER });

async function buildSite(backups: Backups): Promise<void> {
  const { cluster } = backups;
  const image = `tar --create /bin/busybox 2> /dev/null | podman import --quiet - ${IMAGE}`;
  await sh(cluster.host("n1"), `${image}; podman save --quiet --output ${backups.target.repository}.tar ${IMAGE}`);
  await sh(cluster.host("n2"), `podman load --quiet --input ${backups.target.repository}.tar`);
  for (const host of cluster.lab.hosts) {
    await installServer(backups, host.name);
    await sh(host, "mkdir /etc/shop; echo 'orders are at 10.77.0.71' > /etc/shop/index.html");
    mkdirSync(join(host.stateDirectory, "resource-types"), { recursive: true });
    cpSync(TYPE, join(host.stateDirectory, "resource-types", "heartbeat.ts"));
  }
  const rules = "'AccessRules=local all all peer,hostssl all all 10.77.0.0/24 scram-sha-256'";
  for (const line of [
    "cluster rename prod",
    "resource-type reload",
    "network set 'Network 2' Description=storage",
    "node set n2 Description=second",
    "alert add http://127.0.0.1:9/hook",
    "role create web --address 10.77.0.70 --no-start Environment=URL=postgres://a:b@10.77.0.71 -- /run/serve %ADDRESS%",
    "resource set 'web program' --checkpoints /etc/shop",
    "resource create beat --role web --type 'Heartbeat File' Path=/run/beat",
    "resource create clean --role web --type 'Scheduled Task' 'Schedule=0 2 * * *' CommandLine=/bin/true",
    "role start web",
    `role create box --image ${IMAGE} --address 10.77.0.73 --port 80 -- /bin/busybox httpd -f -h /bin`,
    `role create orders --template postgresql --replicas 1 --address 10.77.0.71 ${rules}`,
    "postgresql set orders archive_mode=always archive_command=/bin/true",
    "role create db --template postgresql --disk data:/var/lib/data --address 10.77.0.72",
    `postgresql psql orders -- -c "${SHOP}"`,
  ])
    await backups.muster(line);
  await backups.setUp();
  await backups.muster("backup run");
  await backups.untilCleanedUp();
}

async function tokenOf({ cluster }: Backups, node: string): Promise<number> {
  const { ownerNode } = await cluster.untilOnline(node, "web");
  return Number(await sh(cluster.host(ownerNode!), "cat /etc/shop/token.*"));
}

async function restoreSite(backups: Backups, oldToken: number): Promise<void> {
  const { cluster } = backups;
  const fromClient = (line: string): Promise<string> => sh(cluster.lab.client, line);
  const settingsOf = async (role: string): Promise<string> =>
    (await backups.muster(`postgresql psql ${role} -- -Atc "select ${SETTINGS}"`)).trim();
  const exported = (): Promise<string> => backups.muster("cluster export --stored");
  await backups.addTarget();
  const before = await exported();
  await backups.refused("backup restore --all --dry-run", /No network of this cluster has .*10.77.0.71.*--map/);
  const { code, text } = await backups.try(`${RESTORE} --dry-run`);
  assert.equal(code, 1, text);
  assert.deepEqual(text.match(/^resource [^:]+/gm), ["resource web program"], text);
  for (const named of [/secret URL in Environment of resource 'web program'/, /file \/etc\/shop\/index.html/])
    assert.match(text, named);
  assert.doesNotMatch(text, /a:b@/);
  assert.equal(await exported(), before);

  await backups.refused(RESTORE, /\/run\/serve/);
  await installServer(backups, "far");
  await backups.muster("resource set 'web address' Address=10.90.0.80");
  await backups.muster("node check");
  await backups.muster("backup restore --all");
  assert.ok((await tokenOf(backups, "far")) > oldToken);
  for (const role of ["box", "orders", "db"]) await cluster.untilOnline("far", role);
  assert.equal(await fromClient("curl -sf http://10.90.0.80"), "orders are at 10.77.0.71");
  await fromClient("curl -sf -o /dev/null http://10.90.0.73/busybox");
  assert.equal(await fromClient("PGPASSWORD=secret psql -XAt -h 10.90.0.71 -U shop postgres -c 'table orders'"), "7");
  await sh(cluster.host("far"), "test -e /run/beat");

  assert.deepEqual([await settingsOf("orders"), await settingsOf("db")], ["off|0", "off|0"]);
  assert.doesNotMatch(await exported(), /prod|Scheduled Task|alerts/);
  assert.deepEqual((await backups.status()).jobs, []);
  const isNamed = async (): Promise<boolean> => (await backups.try("status")).text.includes("backup target adopt nas");
  await until("status names the adoption", isNamed);

  const adopted = await backups.muster("backup target adopt nas");
  for (const [, role] of adopted.matchAll(/muster role restart (\S+)/g)) await backups.muster(`role restart ${role}`);
  assert.deepEqual([await settingsOf("orders"), await settingsOf("db")], ["always|4", "off|4"]);
  for (const part of [/name: prod/, /Scheduled Task/, /alerts/, /10.90.0.80/]) assert.match(await exported(), part);
  assert.equal(await isNamed(), false);
  await backups.muster("backup run");
}

test("a site is restored in another subnet, and is a stranger until it adopts the backups", async (t) => {
  const shared = mkdtempSync(join(tmpdir(), "muster-site-"));
  t.after(() => rmSync(shared, { recursive: true, force: true }));
  let token = 0;
  await withSite(shared, ["n1", "n2"], async (backups) => {
    await buildSite(backups);
    assert.match(await backups.muster("backup status"), /web +the program \/run\/serve/);
    token = await tokenOf(backups, "n1");
  });
  await withSite(shared, ["far"], (backups) => restoreSite(backups, token), [FAR]);
});
