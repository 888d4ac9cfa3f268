import assert from "node:assert/strict";
import { mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Lab } from "../../src/lab/lab.ts";
import { setDistance } from "../lab/support/distance.ts";
import { SharedDisk } from "../lab/support/shared-disk.ts";
import { installUnit } from "../lab/support/units.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { sh } from "../support/sh.ts";
import { inSteps } from "../support/steps.ts";
import { until } from "../support/until.ts";
import { MAP, Site } from "./support/sites.ts";
import { startTarget } from "./support/targets.ts";

/** A site with two nodes and its standby with one: every way in which the roles change sites. */

const ROLES = ["db", "orders", "web"];
const SHOP = "create user shop password 'secret'; create table orders (n int); grant all on orders to shop";
const RULES = "'AccessRules=local all all peer,host all all 10.77.0.0/24 scram-sha-256'";

interface Sites {
  readonly lab: Lab;
  readonly first: Site;
  readonly second: Site;
  powerOn(...hosts: string[]): Promise<void>;
}

/** A client of the site whose addresses begin with this number. */
function clientOf({ lab }: Sites, base: 64 | 80) {
  const sql = (offset: number, text: string): Promise<string> =>
    sh(
      lab.client,
      `PGPASSWORD=secret PGCONNECT_TIMEOUT=3 psql -XAtq -h 10.77.0.${base + offset} -U shop postgres -c "${text}"`,
    );
  const page = (path: string): Promise<string> => sh(lab.client, `curl -sf -m 3 http://10.77.0.${base + 1}/${path}`);
  return {
    async write(value: number): Promise<void> {
      for (const offset of [2, 3]) await sql(offset, `insert into orders values (${value})`);
      await page(`cgi-bin/add?${value}`);
    },
    async read(): Promise<string[]> {
      const rows = [2, 3].map((offset) => sql(offset, "select string_agg(n::text, ' ' order by n) from orders"));
      return Promise.all([...rows, page("values").then((text) => text.replaceAll("\n", " "))]);
    },
    async isServed(): Promise<boolean> {
      const answers = await Promise.allSettled([sql(2, "select 1"), sql(3, "select 1"), page("values")]);
      return answers.some(({ status }) => status === "fulfilled");
    },
  };
}

const all = (values: string): string[] => [values, values, values];

async function buildFirstSite({ lab, first }: Sites): Promise<void> {
  const serve = `#!/bin/sh
    mkdir -p /srv/web/cgi-bin; cd /srv/web
    printf '#!/bin/sh\\necho $QUERY_STRING >> ../values; sync; echo; echo\\n' > cgi-bin/add; chmod +x cgi-bin/add
    exec busybox httpd -f -p $1:80 -h /srv/web`;
  for (const host of lab.hosts) await sh(host, "cat > /etc/serve; chmod +x /etc/serve", { input: serve });
  for (const node of ["n1", "n2"]) await sh(lab.host(node), "echo 1 > /etc/shop");
  for (const line of [
    `role create orders --template postgresql --replicas 1 --address 10.77.0.66 ${RULES}`,
    "role create db --template postgresql --disk data:/var/lib/data --address 10.77.0.67",
    "role create web --address 10.77.0.65 --disk pages:/srv/web -- /etc/serve %ADDRESS%",
    `postgresql psql orders -- -c "${SHOP}"`,
    `postgresql psql db -- -c "${SHOP}"`,
    "role set web --starts-after orders",
    "resource set 'web program' --checkpoints /etc/shop",
    "kv set shop/mode open",
    "user create anna --access read",
  ])
    await first.muster(line);
  await first.addTarget("--verify-days 0");
}

async function pair(sites: Sites): Promise<void> {
  const { lab, first, second } = sites;
  await clientOf(sites, 64).write(1);
  await setDistance(lab.hosts.slice(0, 2), [lab.host("far")], { roundTripMs: 100, lossPercent: 0.1 });
  const token = await first.token();
  await first.refused(`standby pair ${token}`, /this cluster's own/);
  await second.muster(`standby pair ${token} ${MAP} --dry-run`);
  assert.equal((await second.standby()).side, null);
  await second.muster(`standby pair ${token} ${MAP}`);
  // Only the test decides when backups are made.
  for (const site of [first, second]) await site.muster("backup job set standby --at none");
  await second.untilReady(ROLES);
  await first.untilReady(ROLES);
  assert.equal(await clientOf(sites, 80).isServed(), false);
  await second.refused("role start web", /This site does not serve/);
  await first.refused("standby promote --force", /Run the command at its standby 'second'/);
  assert.doesNotMatch(await second.muster("user list"), /anna/);
  for (const site of [first, second]) assert.equal(await site.problems(), "");
  assert.match((await second.try("status")).text, /standby of 'first'.*orders current/s);
}

async function followChanges(sites: Sites): Promise<void> {
  const { first, second } = sites;
  await first.muster("role move orders");
  await clientOf(sites, 64).write(2);
  await first.muster("role create extra -- sleep 1000000");
  await first.muster("role rename db books");
  let since = Date.now();
  await first.muster("backup run standby");
  await second.untilReady(["books", "extra", "orders", "web"], since);
  await first.muster("role delete extra --force");
  await first.muster("role rename books db");
  since = Date.now();
  await first.muster("backup run standby");
  await second.untilReady(ROLES, since);
}

async function rehearse(sites: Sites): Promise<void> {
  const { first, second } = sites;
  const output = await second.muster("standby test");
  for (const role of ROLES) assert.match(output, new RegExp(`Role '${role}' has passed`));
  await first.untilStandby("it has the result", ({ lastTest }) => lastTest?.roleCount === ROLES.length);
  assert.equal(await clientOf(sites, 80).isServed(), false);
}

async function switchOver(sites: Sites): Promise<void> {
  const { first, second } = sites;
  await clientOf(sites, 64).write(3);
  await first.muster("kv set shop/mode moved");
  await second.muster("standby switchover --dry-run");
  await second.muster("standby switchover");
  assert.deepEqual(await clientOf(sites, 80).read(), all("1 2 3"));
  assert.equal(await clientOf(sites, 64).isServed(), false);
  assert.match(await second.muster("kv get shop/mode"), /moved/);
  await until("the users have come along", async () => /anna/.test(await second.muster("user list")), {
    everyMs: 1_000,
  });
  await clientOf(sites, 80).write(4);
  await sh(sites.lab.host("far"), "echo 2 > /etc/shop");
  await first.untilReady(ROLES);
  await first.muster("standby switchover");
  assert.deepEqual(await clientOf(sites, 64).read(), all("1 2 3 4"));
  assert.equal(await sh(sites.lab.host((await first.cluster.group("n1", "web")).ownerNode!), "cat /etc/shop"), "2");
  assert.equal(await clientOf(sites, 80).isServed(), false);
  await second.untilReady(ROLES);
}

async function loseFirstSite(sites: Sites, repository: string): Promise<void> {
  const { lab, first, second } = sites;
  await lab.cut("far");
  await clientOf(sites, 64).write(99);
  await lab.powerOff("n1", "n2");
  await lab.heal();
  await second.refused("standby promote", /Role 'web' loses what was written after.*does not answer.*--force/);
  await second.muster("standby promote --force");
  assert.deepEqual(await clientOf(sites, 80).read(), all("1 2 3 4"));
  for (const role of ROLES) {
    const restore = `backup restore ${role} --in-place --target standby-states --dry-run`;
    await second.muster(`${restore} ${/--backup \w+/.exec((await second.try(restore)).text)![0]}`);
  }
  await clientOf(sites, 80).write(5);
  await until("the promotion is in the repository", async () =>
    /muster-promotion/.test(await second.restic("snapshots")),
  );

  await lab.cut("far");
  renameSync(repository, `${repository}.away`);
  await sites.powerOn("n1", "n2");
  await first.untilStandby("it waits", ({ problems }) =>
    problems.some(({ command }) => command === "muster cluster start"),
  );
  assert.equal(await clientOf(sites, 64).isServed(), false);
  renameSync(`${repository}.away`, repository);
  await first.untilStandby("it learns of the promotion", ({ side }) => side === "superseded");
  assert.equal(await clientOf(sites, 64).isServed(), false);
  const { ownerNode } = await first.cluster.group("n1", "web");
  await until("its data can be read", async () => /99/.test(await sh(lab.host(ownerNode!), "cat /srv/web/values")), {
    ignoresErrors: true,
  });

  await lab.heal();
  await first.muster("standby pair");
  await first.untilReady(ROLES);
  assert.match(await sh(lab.host("n1"), "ls /var/lib/postgresql/muster/orders"), /data.abandoned-/);
  await first.muster("standby switchover");
  assert.deepEqual(await clientOf(sites, 64).read(), all("1 2 3 4 5"));
}

async function unpair(sites: Sites): Promise<void> {
  const { first, second } = sites;
  await second.untilReady(ROLES);
  await first.muster("standby unpair");
  for (const site of [first, second]) assert.equal((await site.standby()).side, null);
  assert.deepEqual([await clientOf(sites, 64).isServed(), await clientOf(sites, 80).isServed()], [true, false]);
  assert.deepEqual((await first.status()).jobs, []);
}

test("a standby follows its site, takes over with and without it, and gives the roles back", async (t) => {
  const shared = mkdtempSync(join(tmpdir(), "muster-standby-"));
  const disks = ["a1", "a2", "b1", "b2"].map((name) => new SharedDisk(join(shared, `${name}.disk`), 512 * 1024 ** 2));
  t.after(() => (disks.forEach((disk) => disk.close()), rmSync(shared, { recursive: true, force: true })));
  const logs = ["/var/lib/muster/output/*.log"];
  await withLab({ hosts: ["n1", "n2", "far"], hasSystemd: true, visible: [shared], logs }, async (lab) => {
    const disksOf = (host: string) => (host === "far" ? disks.slice(2) : disks.slice(0, 2));
    for (const host of lab.hosts) {
      installUnit(host);
      for (const disk of disksOf(host.name)) await disk.attach(host);
    }
    const target = await startTarget("directory", lab, shared);
    const [first, second] = await Promise.all([
      Site.create(lab, target, "first", ["n1", "n2"]),
      Site.create(lab, target, "second", ["far"]),
    ]);
    for (const site of [first, second])
      for (const [at, name] of ["data", "pages"].entries())
        await site.muster(`disk add ${name} ${disksOf(site.node)[at]!.id}`);
    const powerOn = async (...hosts: string[]): Promise<void> => {
      for (const host of hosts) await lab.powerOn(host);
      for (const host of hosts) for (const disk of disksOf(host)) await disk.attach(lab.host(host));
      await Promise.all(hosts.map((host) => first.cluster.muster(host, "node", "start")));
    };
    const sites = { lab, first, second, powerOn };
    const lose = () => loseFirstSite(sites, target.repository);
    await inSteps(t, sites, [buildFirstSite, pair, followChanges, rehearse, switchOver, lose, unpair]);
  });
});
