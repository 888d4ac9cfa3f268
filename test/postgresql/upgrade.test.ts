import assert from "node:assert/strict";
import { test } from "node:test";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { until } from "../support/until.ts";
import { DIRECTORY, PROGRAMS, ROLE, Site } from "./support/site.ts";

/** Major upgrades of a replicated role, while a client writes. */

const skip = installFromConda("postgresql", "17") || installFromConda("postgresql", "18");
const upgradeTo = (version: number): string =>
  `postgresql upgrade ${ROLE} --to ${version} --programs ${condaPrograms("postgresql", String(version))}`;

async function versionOf(site: Site): Promise<number> {
  return Math.floor(Number(await site.sql(await site.primary(), "show server_version_num")) / 10_000);
}

async function refusals(site: Site): Promise<void> {
  const absent = await site.refused(`postgresql upgrade ${ROLE} --to 17 --programs /opt/none`);
  assert.match(absent, /On n1: PostgreSQL 17 is not installed.*\nOn n2: /);
  await site.sql("n1", "create table odd (item aclitem)");
  assert.match(await site.refused(upgradeTo(17)), /public\.odd\.item/);
  // As a minor release leaves it that is newer than that of the new version.
  const option = "update pg_attribute set attoptions = '{pg_later=1}' where attrelid = 'odd'::regclass and attnum = 1";
  await site.sql("n1", `alter table odd alter item type text; ${option}`);
  assert.match(await site.refused(`${upgradeTo(17)} --dry-run`), /does not know the column option pg_later/);
  await site.sql("n1", "drop table odd; select pg_create_physical_replication_slot('barman', true)");
  assert.match(await site.refused(upgradeTo(17)), /would lose the replication slots 'barman'/);
  await site.sql("n1", "select pg_drop_replication_slot('barman')");
  assert.match(await site.output(`${upgradeTo(17)} --dry-run`), /disconnected for about .*one copy for about/);
}

/** The command runs on the replica's node. @param step a line of the primary's log, after which it loses power */
async function powerOffAfter(site: Site, step: RegExp, isInPlace = "true"): Promise<string> {
  const primary = await site.primary();
  const earlier = (await site.steps(primary)).length;
  site.away.add(primary);
  const command = site.try(upgradeTo(17));
  const hasCome = async (): Promise<boolean> =>
    step.test((await site.steps(primary)).slice(earlier).join("\n")) &&
    (await site.sh(primary, `cd ${DIRECTORY}; ! ${isInPlace} || echo yes`)) === "yes";
  await until(`${primary} logs ${step}`, hasCome, { everyMs: 10 });
  await site.lab.powerOff(primary);
  await site.cluster.until(`${primary} is down`, async () => /Down/.test((await site.try("node list")).stdout));
  await site.boot(primary);
  const { stdout, stderr } = await command;
  site.away.clear();
  await site.untilComplete();
  return stdout + stderr;
}

test("an upgrade goes back before its commit, and forward after it", { skip }, (t) =>
  Site.with({ nodes: 2 }, async (site) => {
    await site.createRole("'Settings=work_mem=7MB,wal_level=logical'");
    await site.sql(
      "n1",
      "create extension pg_trgm; create table words as select md5(n::text) from generate_series(1, 9999) n",
    );
    await site.sql("n1", "create index on words using gin (md5 gin_trgm_ops)");
    await site.untilComplete();
    const from = await versionOf(site);
    await site.step(t, "what the checks refuse", () => refusals(site));
    const early = [
      ["while it prepares", /prepares its upgrade/, undefined],
      ["while pg_upgrade runs the old server", /runs pg_upgrade/, "[ -e data/postmaster.pid ]"],
      ["after pg_upgrade has linked files", /runs pg_upgrade/, "[ -e data/global/pg_control.old ]"],
    ] as const;
    for (const [title, step, isInPlace] of early)
      await site.step(t, `a power-off ${title}`, async () => {
        assert.match(await powerOffAfter(site, step, isInPlace), new RegExp(`continues with PostgreSQL ${from}`));
        assert.equal(await versionOf(site), from);
        for (const node of site.nodes) assert.doesNotMatch(await site.sh(node, `ls ${DIRECTORY}`), /upgrade/);
      });

    await site.step(t, "a power-off after the commit", async () => {
      const [replica] = await site.promotable();
      assert.match(await powerOffAfter(site, /asks the cluster to commit.*\n.*offline/s), /runs PostgreSQL 17/);
      assert.equal(await versionOf(site), 17);
      const kept = await site.sh(replica!, `${PROGRAMS}/pg_controldata ${DIRECTORY}/postgresql-${from}/data`);
      assert.match(kept, /shut down in recovery/);
      const facts = "select current_setting('work_mem'), count(*) from pg_stats where tablename = 'words'";
      assert.equal(await site.sql(await site.primary(), facts), "7MB|1");
    });

    await site.step(t, "17 to 18 with MinimumCopies=2, and a switchover", async () => {
      await site.set("MinimumCopies=2");
      await site.sql(
        await site.primary(),
        "select pg_create_logical_replication_slot('feed', 'pgoutput', false, false, true)",
      );
      assert.match(await site.refused(upgradeTo(18)), /'feed' has no client/);
      // Version 18 lacks this column, which pg_upgrade notices only when it restores the schema.
      const view = "create view old as select wal_write from pg_stat_wal";
      await site.sql(await site.primary(), `select pg_drop_replication_slot('feed'); ${view}`);
      assert.match(await site.refused(upgradeTo(18)), /wal_write.*continues with PostgreSQL 17/s);
      await site.untilComplete();
      await site.sql(await site.primary(), "drop view old");
      assert.match(await site.output(upgradeTo(18)), /MinimumCopies.*runs PostgreSQL 18/s);
      await site.untilComplete();
      await site.muster(`role move ${ROLE}`);
      assert.equal(await versionOf(site), 18);
      assert.equal(await site.sql(await site.primary(), "select count(*) from words where md5 like '%c4ca42%'"), "1");
      assert.doesNotMatch(await site.muster(`postgresql show ${ROLE}`), /pending/i);
    });
  }),
);
