import assert from "node:assert/strict";
import { test } from "node:test";
import { analyze } from "../../src/drivers/postgresql/commands/jobs.ts";
import { CREATE_USER } from "../../src/drivers/postgresql/directory.ts";
import { Session } from "../../src/drivers/postgresql/session.ts";
import { makeSlotFollow } from "../../src/drivers/postgresql/slots.ts";
import { SubscriptionKeeper } from "../../src/drivers/postgresql/subscriptions.ts";
import { programsOf } from "../../src/model/replicas/postgresql.ts";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { until } from "../support/until.ts";
import { PlainServer } from "./support/plain-server.ts";

/** With a real server, and without a cluster. subscribers.test.ts has the failover. */

const skip = installFromConda("postgresql", "18");
const subscribe = (name: string): string =>
  `create subscription ${name} connection 'password=none' publication news with (connect = false);`;
const WAITS = "select string_agg(subname || ' ' || subsynccommit, ', ' order by subname) from pg_subscription";

for (const [version, programs] of [
  [15, programsOf({ Version: 15 })],
  [18, condaPrograms("postgresql", "18")],
] as const)
  test(`in PostgreSQL ${version}, no subscription is committed that would not wait`, { skip }, async (t) => {
    const server = await PlainServer.create(t, programs);
    const connect = (database: string): Session => new Session({ ...server.local.socket, version, database });
    const keeper = new SubscriptionKeeper(connect);
    const keep = async (): Promise<void> => {
      const session = connect("postgres");
      while (await keeper.keep(session));
      session.close();
    };
    await server.sql(`${CREATE_USER}; create database shop`);
    await server.sql(`${subscribe("earlier")} ${subscribe("stricter")}`, "shop");
    await server.sql("alter subscription stricter set (synchronous_commit = remote_apply)", "shop");
    const dump = async () =>
      (await server.sh('pg_dumpall -d "$1" --no-subscriptions', server.address)).replaceAll(
        /^\\(un)?restrict .*/gm,
        "",
      );
    const before = await dump();
    await keep();
    assert.equal(await server.sql(WAITS), "earlier on, stricter remote_apply");
    assert.equal(await dump(), before);

    // The keeper does not run in between.
    await server.sql("create database later");
    await server.sql(subscribe("fresh"), "later");
    await server.sql("alter subscription earlier set (synchronous_commit = local)", "shop");
    assert.equal(await server.sql(WAITS), "earlier on, fresh on, stricter remote_apply");
    if (version >= 16) {
      await server.sql("create role app in role pg_create_subscription; grant create on database later to app");
      await server.sql(`set role app; ${subscribe("unprivileged")}`, "later");
      assert.match(await server.sql(WAITS), /unprivileged on/);
    }

    await server.sql("create database pristine template template0 encoding 'LATIN1' locale 'C'");
    await server.sql(subscribe("pristine"), "pristine");
    assert.match(await server.sql(WAITS), /pristine on/);
    assert.equal(await server.sql("select datallowconn from pg_database where datname = 'template0'"), "f");
    await server.sh('pg_dump -d "$1 dbname=pristine" --no-subscriptions | (! grep muster)', server.address);

    // As after a failover while template0 was open.
    await server.sql("alter database template0 reset all; alter database template0 allow_connections true");
    keeper.reset();
    await keep();
    assert.equal(await server.sql("select datallowconn from pg_database where datname = 'template0'"), "f");

    await server.sql("create database bare template template0");
    await server.sql(`drop extension plpgsql; ${subscribe("bare")}`, "bare");
    await keep();
    assert.match(await server.sql(WAITS), /^bare on/);
    await server.sql("drop role muster_replication");
    await analyze(server.local, t.signal);
    const analyzed = "select last_analyze is not null from pg_stat_all_tables where relname = 'pg_class'";
    assert.equal(await server.sql(analyzed, "pristine"), "t");
  });

test("logical slots get the option failover, and their subscriber continues", { skip }, async (t) => {
  const publisher = await PlainServer.create(t, condaPrograms("postgresql", "18"), "wal_level = logical");
  const subscriber = await PlainServer.create(t, programsOf({ Version: 15 }));
  const table = "create table news (id int primary key);";
  await publisher.sql(`${CREATE_USER}; create database shop`);
  await publisher.sql(
    `${table} create publication news for table news;
    select pg_create_logical_replication_slot('idle', 'pgoutput')`,
    "shop",
  );
  await subscriber.sql(
    `${table} create subscription news connection '${publisher.address} dbname=shop' publication news`,
  );
  const pass = async (id: number): Promise<void> => {
    await publisher.sql(`insert into news values (${id})`, "shop");
    await until("the row arrives", async () => (await subscriber.sql("select count(*) from news")) === String(id));
  };
  await pass(1);
  const endpoint = { ...publisher.local.socket, version: 18 };
  const session = new Session(endpoint);
  t.after(() => session.close());
  const next = () => makeSlotFollow(session, (database) => new Session({ ...endpoint, database, isReplication: true }));
  assert.deepEqual([[await next(), await next()].sort(), await next()], [["idle", "news"], null]);
  await pass(2);
  assert.equal(
    await publisher.sql("select slot_name from pg_replication_slots where failover order by 1"),
    "idle\nnews",
  );
});
