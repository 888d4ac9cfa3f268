import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { until } from "../support/until.ts";
import { ADDRESS, DIRECTORY, READ_ADDRESS, ROLE, Site } from "./support/site.ts";

/** What a real server does that would lose commits, stop writes, or keep a member from returning. */

const TABLESPACE = "/var/lib/other";
const LOCAL = "set synchronous_commit = local;";

const lastSteps = async (site: Site, node: string): Promise<string> => (await site.steps(node)).slice(-12).join("\n");

async function standbyAhead(site: Site): Promise<void> {
  await site.set("AsynchronousReplicas=n3 ReplicaTimeout=60s");
  await site.untilComplete(1);
  await site.blockReplication("n2");
  await site.sql("n1", `${LOCAL} create table only_there as select generate_series(1, 50000)`);
  await until("n3 has the table", () =>
    site.sql("n3", "select from only_there limit 1").then(
      () => true,
      () => false,
    ),
  );
  await site.lab.powerOff("n1");
  await site.set("AsynchronousReplicas= ReplicaTimeout=2s");
  await site.unblockReplication("n2");
  assert.equal(await site.primary({ notOn: "n1" }), "n2");
  await site.boot("n1");
  await site.untilComplete();
  for (const node of ["n1", "n3"]) {
    assert.equal(await site.sql(node, "select to_regclass('only_there') is null"), "t");
    assert.match(await lastSteps(site, node), /is rewound/);
    assert.doesNotMatch(await lastSteps(site, node), /rewind has failed/);
  }
}

async function unheardPromotion(site: Site): Promise<void> {
  const before = await site.timeline();
  await site.set("ReplicaTimeout=60s");
  await site.blockReplication("n1");
  await site.muster(`role move ${ROLE} --to n1 --no-wait`);
  await until("n1 is promoted", async () => (await site.sql("n1", "select pg_is_in_recovery()").catch(String)) === "f");
  await site.sql("n1", `${LOCAL} create table only_there ()`);
  await site.muster(`role move ${ROLE} --to n3 --no-wait`);
  await until("n3 is promoted", async () => (await site.sql("n3", "select pg_is_in_recovery()").catch(String)) === "f");
  await site.unblockReplication("n1");
  await site.set("ReplicaTimeout=2s");
  await site.untilComplete();
  assert.equal(await site.timeline(), before + 2);
  assert.equal(await site.sql("n1", "select to_regclass('only_there') is null"), "t");
}

/** Without a guard the promotion would wait for max_standby_streaming_delay, which is endless here. */
async function blockingReader(site: Site): Promise<void> {
  const reader = site.sql("n2", "begin; select count(*) from ledger; select pg_sleep(600)").catch(String);
  const sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
  await until("the reader has its lock", async () => (await site.sql("n2", sleeping)) === "1");
  await site.sql("n3", "begin; lock ledger; select pg_current_xact_id(); commit");
  await site.muster(`role move ${ROLE} --to n2`);
  assert.match(await reader, /terminating connection/);
  await site.untilComplete();
}

async function lostLog(site: Site): Promise<void> {
  await site.muster("node drain n3");
  await site.untilComplete(1);
  const write = (segments: number): Promise<string> =>
    site.sql("n2", "select pg_logical_emit_message(true, '', ''), pg_switch_wal();".repeat(segments));
  await write(4);
  await site.untilCondition(/more than half of max_slot_wal_keep_size for n3/);
  await write(6);
  await site.sql("n2", "checkpoint");
  assert.equal(
    await site.sql("n2", "select wal_status from pg_replication_slots where slot_name = 'muster_3'"),
    "lost",
  );
  await site.muster("node resume n3");
  await site.untilComplete();
  assert.match(await lastSteps(site, "n3"), /gets a fresh copy/);
}

/** @param script changes the directory of a member whose server is stopped */
async function returnsAfter(site: Site, script: string): Promise<void> {
  await site.muster(`role stop ${ROLE}`);
  await site.sh("n1", `cd ${DIRECTORY}; ${script}`);
  await site.muster(`role start ${ROLE}`);
  assert.notEqual(await site.primary(), "n1");
  await site.untilComplete();
  assert.match(await lastSteps(site, "n1"), /gets a fresh copy/);
}

/** After a crash with such a transaction, no standby accepts a query before it has a primary. */
async function overflowSnapshot(site: Site): Promise<void> {
  const primary = await site.primary();
  const savepoints =
    "for i in 1..100 loop begin insert into marks values (i); exception when others then end; end loop";
  await site.sql(primary, "create table if not exists marks (id int)");
  void site.sql(primary, `do $$ begin ${savepoints}; perform pg_sleep(600); end $$`).catch(String);
  const sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
  await until("the transaction is open", async () => (await site.sql(primary, sleeping)) === "1");
  await site.sql(primary, "checkpoint; select pg_logical_emit_message(true, '', '')");
  for (const node of site.nodes.filter((one) => one !== primary)) await site.sql(node, "checkpoint");
}

async function powerCutAfterOverflow(site: Site): Promise<void> {
  await overflowSnapshot(site);
  await site.lab.powerOff(...site.nodes);
  await Promise.all(site.nodes.map((node) => site.boot(node)));
  await site.untilComplete();
}

/** Its control file does not show how far it has replayed, because the last records have changed no page. */
async function muteStandbyAhead(site: Site): Promise<void> {
  const before = await site.primary();
  const [next = "", ahead = ""] = site.nodes.filter((node) => node !== before);
  await site.set(`AsynchronousReplicas=${ahead} ReplicaTimeout=60s`);
  await site.untilComplete(1);
  await overflowSnapshot(site);
  await site.blockReplication(next);
  const position = await site.sql(before, `${LOCAL} select pg_logical_emit_message(true, '', '')`);
  const hasReplayed = `select pg_last_wal_replay_lsn() >= '${position.split("\n").at(-1)}'`;
  await until(`${ahead} has the record`, async () => (await site.sql(ahead, hasReplayed)) === "t");
  await site.lab.kill(ahead, /^postgres: startup/);
  await site.lab.powerOff(before);
  await site.set("AsynchronousReplicas= ReplicaTimeout=2s");
  await site.unblockReplication(next);
  assert.equal(await site.primary({ notOn: before }), next);
  await site.boot(before);
  await site.untilComplete();
}

async function strandedSlot(site: Site): Promise<void> {
  const before = await site.primary();
  await site.sql(before, "select pg_create_physical_replication_slot('backup', true)");
  await site.muster(`role move ${ROLE} --lose-slots`);
  await site.untilCondition(/slot 'backup' is unused/);
  await site.sh(
    before,
    `cd /; ${(await site.role()).conditions!.find(({ text }) => text.includes("'backup'"))!.command}`,
  );
  await until("it is no longer reported", async () => (await site.role()).conditions === undefined);
  await site.untilComplete();
}

async function failingRebuild(site: Site): Promise<void> {
  const [primary, [replica = ""]] = [await site.primary(), await site.promotable()];
  for (const node of site.nodes) await site.sh(node, `install -d -o postgres ${TABLESPACE}`);
  await site.sh(primary, `chmod u+w ${await site.sql(primary, "show data_directory")}/pg_tblspc`);
  await site.sql(primary, `create tablespace other location '${TABLESPACE}'`);
  await site.sql(primary, "create table elsewhere tablespace other as select 42 as id");
  await site.sh(replica, `touch ${TABLESPACE}/foreign`);
  await site.muster(`replica rebuild ${ROLE} ${replica}`);
  await site.untilCondition(/fresh copy has failed.*not empty/);
  await assert.rejects(site.sql(replica, "select"));
  await site.sh(replica, `rm ${TABLESPACE}/foreign`);
  await site.untilComplete();
  assert.equal(await site.sql(replica, "select id from elsewhere"), "42");
  for (const statement of ["table elsewhere", "tablespace other"]) await site.sql(primary, `drop ${statement}`);
}

/** A server opens its sockets only at its start. */
async function changedAddress(site: Site, address: string): Promise<void> {
  await site.muster(`resource set '${ROLE} address' Address=${address}`);
  await site.muster(`resource restart '${ROLE} address'`);
  await until(
    `clients reach ${address}`,
    async () => (await site.ask(address, "select pg_is_in_recovery()")).stdout === "f\n",
  );
  await site.untilComplete();
}

async function steps(t: TestContext, site: Site): Promise<void> {
  const settings = "max_standby_streaming_delay=-1,max_slot_wal_keep_size=96MB,wal_keep_size=48MB";
  await site.createRole(
    `--read-address ${READ_ADDRESS} 'Settings=${settings},archive_mode=always,archive_command=true'`,
  );
  await site.untilComplete();
  await assert.rejects(site.sql("n1", "alter system set synchronous_standby_names = ''"), /Is a directory|not allowed/);
  const stranger = await site.lab.client.run([
    "psql",
    `postgresql://muster_replication@${ADDRESS}/postgres`,
    "-wc",
    "select",
  ]);
  assert.match(stranger.stderr, /pg_hba.conf rejects/);
  await site.step(t, "a standby that is ahead of the promoted one", () => standbyAhead(site));
  await site.step(t, "a promotion that no other member has heard of", () => unheardPromotion(site));
  await site.step(t, "a reader that blocks the replay", () => blockingReader(site));
  await site.step(t, "a member whose log is gone", () => lostLog(site));
  await site.step(t, "an emptied directory", () => returnsAfter(site, "rm -r data/*"));
  await site.step(t, "a directory that is emptied under the primary", async () => {
    const before = await site.primary();
    await site.sh(before, `rm -rf ${DIRECTORY}/data/* || :`);
    await site.primary({ notOn: before });
    await site.untilComplete();
    assert.match((await site.steps(before)).join(), /its data have been removed|its server exited/);
  });
  await site.step(t, "an interrupted rewind", () => returnsAfter(site, "sed -i s/whole/rebuilding/ member.json"));
  await site.step(t, "a deleted log", () => returnsAfter(site, "rm data/pg_wal/0*"));
  await site.step(t, "a power cut during a transaction with many savepoints", () => powerCutAfterOverflow(site));
  await site.step(t, "a standby that is ahead of the promoted one, and answers no query", () => muteStandbyAhead(site));
  await site.step(t, "a slot of another program", () => strandedSlot(site));
  await site.step(t, "a fresh copy that fails", () => failingRebuild(site));
  await site.step(t, "a new address, and the old one again", async () => {
    for (const address of ["10.77.0.75", ADDRESS]) await changedAddress(site, address);
  });
  await site.step(t, "an archiver that hangs", async () => {
    await site.set("'Settings=archive_mode=always,archive_command=sleep 600'");
    const before = await site.primary();
    await until("the setting is read", async () => (await site.sql(before, "show archive_command")) === "sleep 600");
    await site.sql(before, "select pg_switch_wal()");
    await site.muster(`role move ${ROLE}`);
    await site.untilComplete();
    assert.doesNotMatch((await site.steps(before)).slice(-4).join(), /is rewound/);
  });
}

test("members avoid the traps of streaming replication", (t) => Site.with({ nodes: 3 }, (site) => steps(t, site)));
