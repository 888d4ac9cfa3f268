import assert from "node:assert/strict";
import { test } from "node:test";
import { Site } from "../lab/support/site.ts";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { shWith } from "../support/sh.ts";
import { until } from "../support/until.ts";

const ADDRESS = "10.77.0.70";
const PLACE = "/var/lib/data";
const skip = installFromConda("postgresql", "17");
const UPGRADE = `muster postgresql upgrade db --to 17 --programs ${condaPrograms("postgresql", "17")}`;
const sh = shWith({ stopsAtError: true, limitMs: 300_000 });

/** n3 is lost and returns, while its pg_upgrade on n1 stays in the middle of its work, with a server on the data. */
async function loseNodeOfCommand({ cluster }: Site): Promise<void> {
  const { lab } = cluster;
  const command = sh(cluster.host("n3"), UPGRADE).catch(String);
  const runs = (pattern: RegExp): boolean =>
    cluster
      .host("n1")
      .processTable()
      .some(({ commandLine }) => pattern.test(commandLine));
  // Its check tries to start that server too.
  const isDumping = (): boolean => runs(/^\S+\/pg_upgrade (?!.*--check)/) && runs(/-D \S+\/postgresql .* -b/);
  await until("pg_upgrade runs the old server", isDumping, { everyMs: 10 });
  await lab.kill("n1", /^\S+\/pg_upgrade /, "SIGSTOP");
  await lab.powerOff("n3");
  await command;
  await lab.powerOn("n3");
  await cluster.until("n3 is back, and status reports the upgrade", async () => {
    const { stdout } = await cluster.try("n1", "status");
    return /3 of 3 nodes up.*may be half done/s.test(stdout);
  });
}

test("a database on a disk is upgraded in a copy, and keeps its users, settings and certificate", { skip }, () =>
  Site.with(3, async (site) => {
    const { cluster } = site;
    const [n1, n3] = [cluster.host("n1"), cluster.host("n3")];
    for (const host of cluster.lab.hosts) await site.disk("data", 1_024 ** 3).attach(host);
    await sh(n1, `muster disk add data ${site.disk("data").id}`);
    await sh(
      n1,
      `muster role create db --template postgresql --disk data:${PLACE} --address ${ADDRESS} --preferred-owners n1`,
    );
    const [url] = /postgresql:\/\/shop:\S+/.exec(await sh(n3, "muster postgresql create-database db shop 2>&1"))!;
    const query = (sql: string): Promise<string> => sh(n3, `psql -XAtq '${url}' -c "${sql}"`);
    await assert.rejects(sh(n3, `psql -X '${url.split("?")[0]}?sslmode=disable' -c select`), /no pg_hba.conf entry/);
    await query("create table orders as select 42 as id");
    await sh(n3, `muster postgresql psql db -- -c "alter system set work_mem = '7MB'" -c "select pg_reload_conf()"`);
    const facts = "select id, current_setting('work_mem'), left(current_setting('server_version'), 2) from orders";
    const before = await query(facts);
    const certificate = await sh(n1, `cat ${PLACE}/postgresql/server.crt`);

    await sh(n1, `mkdir ${PLACE}/postgresql-17`);
    assert.match(await sh(n3, `${UPGRADE} 2>&1 || :`), /exists already.*runs PostgreSQL \d+ again/s);
    assert.equal(await query(facts), before);

    await sh(n1, `rmdir ${PLACE}/postgresql-17`);
    await sh(n1, "muster cluster backup /run/before");
    await loseNodeOfCommand(site);
    assert.match(await sh(n1, `${UPGRADE} 2>&1`), /runs PostgreSQL 17/);
    assert.equal((await cluster.group("n1", "db")).ownerNode, "n1");
    assert.match(await sh(n1, "muster cluster restore /run/before 2>&1"), /CommandLine stays as it is/);
    assert.equal(await query(facts), "42|7MB|17");
    assert.equal(await query("select count(*) from pg_stats where tablename = 'orders'"), "1");
    assert.equal(await sh(n1, `cat ${PLACE}/postgresql-17/server.crt`), certificate);
    assert.equal(await sh(n1, `ls ${PLACE}/postgresql/global | grep pg_control`), "pg_control");
    await sh(n1, "muster role move db --to n2");
    assert.equal(await query(facts), "42|7MB|17");
  }),
);
