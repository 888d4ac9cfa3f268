import assert from "node:assert/strict";
import { test } from "node:test";
import { DATABASE_SERVERS } from "../../src/model/properties/database.ts";
import type { DatabaseServer } from "../../src/model/properties/database.ts";
import type { ResourceView } from "../../src/model/views.ts";
import { checkSafety } from "../support/safety.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import { Site } from "./support/site.ts";

/** The templates for database servers, with Debian's builds, on a disk without a fence. */

const ADDRESS = "10.77.0.70";
const PLACE = "/var/lib/data";
/** Created with another number on each host. */
const USER = "keeper";

interface Client {
  /** Runs SQL as the administrator, on the owner. */
  readonly local: string;
  /** Runs SQL as a client elsewhere. */
  readonly remote: string;
  readonly setUp: string;
  /** Wrong lines in its configuration files. */
  readonly mistakes: readonly (readonly [file: string, line: string, refusal: RegExp])[];
}

const CLIENTS: Readonly<Record<DatabaseServer, Client>> = {
  postgresql: {
    local: `cd /; runuser -u ${USER} -- psql -XAt -h ${PLACE}/postgresql postgres -c`,
    remote: `PGPASSWORD=secret psql -XAt -h ${ADDRESS} -U shop postgres -c`,
    setUp: "create user shop password 'secret'; create table orders (n int); grant all on orders to shop",
    mistakes: [
      ["postgresql.conf", "no_such_setting = 1", /parameter "no_such_setting" in file .* line \d+/],
      ["postgresql.conf", "shared_buffers = lots", /invalid value for parameter "shared_buffers"/],
      ["pg_hba.conf", "no_such_type all all", /pg_hba.conf, line \d+/],
    ],
  },
  mariadb: {
    local: `mariadb --no-defaults --socket=${PLACE}/mariadb/mariadb.sock -Ne`,
    remote: `mariadb --no-defaults -h ${ADDRESS} -u shop -psecret shop -Ne`,
    setUp: "create database shop; create table shop.orders (n int); grant all on shop.* to shop identified by 'secret'",
    mistakes: [
      ["my.cnf", "no_such_setting = 1", /unknown variable 'no_such_setting/],
      ["my.cnf", "innodb_buffer_pool_size = lots", /setting value 'lots'/],
    ],
  },
};

/** A process of the server's user on n1 has the id that is in the lock file of the server on n2. */
async function collideProcessIds({ cluster }: Site): Promise<void> {
  const other = await sh(cluster.host("n1"), `setpriv --reuid ${USER} sleep 600 >/dev/null 2>&1 & echo $!`);
  await sh(cluster.host("n2"), `sed -i '1s/.*/${other}/' ${PLACE}/postgresql/postmaster.pid; sync -f ${PLACE}`);
}

/** A typing error in a file must not cost the running server. */
async function testConfiguration({ cluster }: Site, server: DatabaseServer): Promise<void> {
  const host = cluster.host("n1");
  const processId = async () => (await cluster.json<ResourceView>("n3", "resource", "show", "db database")).processId;
  const before = await processId();
  for (const [name, wrong, finding] of CLIENTS[server].mistakes) {
    const file = `${PLACE}/${server}/${name}`;
    await sh(host, `echo '${wrong}' >> ${file}`);
    for (const line of [
      "role restart db",
      "role restart db --dry-run",
      "resource restart data",
      "role move db",
      "node drain n1",
    ])
      assert.match((await cluster.refused("n3", ...line.split(" "))).message, finding, line);
    await sh(host, `sed -i '$d' ${file}`);
  }
  if (server === "postgresql") {
    await sh(host, `echo 'work_mem = 7MB' >> ${PLACE}/postgresql/postgresql.conf`);
    await sh(host, `echo 'shared_buffers = 32MB' >> ${PLACE}/postgresql/postgresql.conf`);
    const { stderr } = await cluster.try("n3", "role", "reload", "db");
    assert.match(stderr, /shared_buffers can change only with a restart/);
    const isRead = async () => (await sh(host, `${CLIENTS.postgresql.local} "show work_mem"`)) === "7MB";
    await cluster.until("the server has the new value", isRead);
  }
  assert.equal(await processId(), before);
  await cluster.muster("n3", "role", "restart", "db");
  assert.notEqual(await processId(), before);
}

async function run(site: Site, server: DatabaseServer): Promise<void> {
  const { cluster } = site;
  const { local, remote, setUp } = CLIENTS[server];
  const query = (sql: string): Promise<string> => sh(cluster.host("n3"), `${remote} "${sql}"`);
  for (const [at, host] of cluster.lab.hosts.entries()) {
    await site.disk("data").attach(host);
    await sh(host, `useradd --no-create-home --uid ${2_001 + at} ${USER}`);
  }
  await cluster.muster("n1", "disk", "add", "data", site.disk("data").id);
  const args = ["--template", server, "--disk", `data:${PLACE}`, "--address", ADDRESS, "--user", USER];
  await cluster.muster("n1", "role", "create", "db", ...args, "--preferred-owners", "n1,n2");
  await sh(cluster.host("n1"), `${local} "${setUp}"`);
  await query("insert into orders values (1)");
  await testConfiguration(site, server);

  await cluster.muster("n1", "role", "move", "db", "--to", "n2");
  await query("insert into orders values (2)");

  await cluster.muster("n1", "role", "set", "db", "--preferred-owners", "n2,n1");
  if (server === "postgresql") await collideProcessIds(site);
  await cluster.lab.powerOff("n2");
  await cluster.untilUp("n1", 2);
  await cluster.muster("n1", "node", "declare-off", "n2");
  await cluster.untilOnline("n1", "db", { on: "n1" });
  const count = await query("select count(*) from orders");
  checkSafety("lost write", () => assert.equal(count, "2"));
  assert.deepEqual(await site.events("n1", "ResourceFailed", "ResourceKilled"), []);

  await cluster.muster("n1", "resource", "stop", "db database");
  await cluster.muster("n1", "resource", "set", "db database", "RestartAction=none");
  await sh(cluster.host("n1"), `mv ${PLACE}/${server} ${PLACE}/aside`);
  assert.match((await cluster.refused("n1", "resource", "start", "db database")).message, /database in .* is gone/);
  await cluster.muster("n1", "resource", "stop", "db database");
  await cluster.muster("n1", "resource", "set", "db database", "DataDirectory=/var/lib/elsewhere", "--data-moved");
  assert.match((await cluster.refused("n1", "resource", "start", "db database")).message, /not on a cluster disk/);
}

for (const server of IS_SAMPLE ? DATABASE_SERVERS.slice(0, 1) : DATABASE_SERVERS)
  test(`${server} keeps its commits through a move and a power cut, and never starts without its data`, () =>
    Site.with(3, (site) => run(site, server)));
