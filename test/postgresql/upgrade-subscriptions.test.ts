import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { checkUpgrade, readFacts, settleCopy, upgradeCopy } from "../../src/drivers/postgresql/commands/jobs.ts";
import { programsOf } from "../../src/model/replicas/postgresql.ts";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { PlainServer } from "./support/plain-server.ts";

/** The scripts of an upgrade with real servers that subscribe, and without a cluster. */

const skip = installFromConda("postgresql", "17") || installFromConda("postgresql", "18");
const programs = (version: number): string =>
  version === 15 ? programsOf({ Version: 15 }) : condaPrograms("postgresql", String(version));
/** Its name needs quoting in SQL, in psql and in a connection string. */
const SHOP = String.raw`the "shop's" \db`;
const ROWS = "select count(*), sum(id) from orders";
const STATE = `select subname, subenabled, subslotname, subpublications, subskiplsn,
    (select string_agg(srrelid::regclass || ':' || srsubstate::text, ',' order by srrelid)
      from pg_subscription_rel where srsubid = pg_subscription.oid)
  from pg_subscription order by 1;
  select roname, pg_replication_origin_progress(roname, false) from pg_replication_origin where roname !~ '^pg_'
  order by 1`;

async function subscribe(t: TestContext, from: number, settings = "") {
  const publisher = await PlainServer.create(t, programs(15), "wal_level = logical");
  const subscriber = await PlainServer.create(t, programs(from), settings);
  await publisher.sql(`create table orders (id int primary key); create table notes (id int primary key);
    create publication orders for table orders; create publication notes for table notes`);
  await subscriber.sql(`create database "${SHOP.replaceAll('"', '""')}"`);
  const connection = `connection '${publisher.address} dbname=postgres'`;
  const sql = (text: string): Promise<string> => subscriber.sql(text, SHOP);
  await sql(`create table orders (id int primary key); create table notes (id int primary key);
    create subscription "o'rders" ${connection} publication orders with (slot_name = orders);
    create subscription paused ${connection} publication notes`);
  const insert = (first: number) => publisher.sql(`insert into orders select generate_series(${first}, ${first + 99})`);
  const isReady = async () => (await sql("select count(*) from pg_subscription_rel where srsubstate = 'r'")) === "2";
  await until("the tables are copied", isReady);
  await sql("alter subscription paused disable");
  return { publisher, subscriber, sql, insert };
}

async function upgrade(server: PlainServer, to: number, meanwhile: () => Promise<unknown>): Promise<void> {
  const { signal } = new AbortController();
  const newData = `${server.top}/new`;
  const order = { server: server.local, newPrograms: programs(to), settings: null, owner: "postgres", newData };
  await checkUpgrade(order, signal);
  await server.stop();
  await meanwhile();
  await upgradeCopy(order, signal);
  await settleCopy({ newData, isKept: true }, signal);
  Object.assign(server, { data: newData, programs: programs(to) });
  // So that the test can read the position first.
  await server.start("max_logical_replication_workers = 0");
}

for (const [from, to] of [
  [15, 17],
  [15, 18],
  [17, 18],
] as const)
  test(`subscriptions and other origins continue after an upgrade from ${from} to ${to}`, { skip }, async (t) => {
    const { publisher, subscriber, sql, insert } = await subscribe(t, from, "max_replication_slots = 20");
    // Version 18 has a limit of its own for these, which is 10 by default.
    await sql(`select pg_replication_origin_create('tool ' || n), pg_replication_origin_advance('tool ' || n, '5/A')
      from generate_series(1, 11) n; select pg_replication_origin_create('unused');
      alter subscription paused skip (lsn = 'F/0')`);
    const confirmed = "select confirmed_flush_lsn from pg_replication_slots where slot_name = 'orders'";
    await insert(1);
    await until("the rows have arrived", async () => (await sql(ROWS)) === (await publisher.sql(ROWS)));
    const position = `select pg_replication_origin_progress('pg_' || oid, false) from pg_subscription where subenabled`;
    const before = { state: await sql(STATE), position: await sql(position), confirmed: "" };
    await upgrade(subscriber, to, async () => {
      const senders = "select count(*) from pg_stat_replication";
      await until("its sender has exited", async () => (await publisher.sql(senders)) === "0");
      before.confirmed = await publisher.sql(confirmed);
      await insert(101);
    });
    assert.deepEqual(
      { state: await sql(STATE), position: await sql(position), confirmed: await publisher.sql(confirmed) },
      before,
    );
    await subscriber.stop();
    await subscriber.start("max_logical_replication_workers = 4");
    await publisher.sql("insert into orders values (0)");
    await until("the last row has arrived", async () => (await sql("select id from orders where id = 0")) === "0");
    const [received, published] = [await sql(ROWS), await publisher.sql(ROWS)];
    checkSafety("lost write", () => assert.equal(received, published));
  });

test("a table that is still being copied is reported, and fails the upgrade", { skip }, async (t) => {
  const { publisher, subscriber, sql } = await subscribe(t, 15);
  await publisher.sql("create table late as select 1 as id; alter publication orders add table late");
  await sql(`create table late (id int check (id > 1)); alter subscription "o'rders" refresh publication`);
  const isCopying = async () => (await sql("select count(*) from pg_subscription_rel where srsubstate = 'd'")) === "1";
  await until("its copy has begun", isCopying);
  await assert.rejects(
    upgrade(subscriber, 17, async () => undefined),
    /still copies the table public\.late/,
  );
  await subscriber.start();
  assert.deepEqual((await readFacts(subscriber.local)).unsyncedTables, ["public.late"]);
});
