import assert from "node:assert/strict";
import { test } from "node:test";
import { programsOf } from "../../src/model/replicas/postgresql.ts";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { ADDRESS, PASSWORD, ROLE, Site } from "./support/site.ts";

/** A real server on the client's host. SUBSCRIBER_ROUNDS=20 runs that many switchovers and power-offs. */

const ROUNDS = Number(process.env["SUBSCRIBER_ROUNDS"] ?? 2);
const skip = installFromConda("postgresql", "17");
const PROGRAMS = condaPrograms("postgresql", "17");
const DATA = "/var/lib/postgresql/subscriber";

async function onClient(site: Site, script: string): Promise<string> {
  const command = ["runuser", "-u", "postgres", "--", "sh", "-ec", `cd /; PATH=${PROGRAMS}:$PATH; ${script}`];
  const { code, stdout, stderr } = await site.lab.client.run(command, { timeoutMs: 120_000 });
  assert.equal(code, 0, stderr);
  return stdout.trim();
}

const clientSql = (site: Site, query: string): Promise<string> =>
  onClient(site, `psql -XAtq -h ${DATA} postgres -c "${query}"`);

async function startServer(site: Site, settings: string): Promise<void> {
  const options = `-k ${DATA} ${settings}`;
  await onClient(site, `initdb --no-sync -D ${DATA}; echo host all all samenet trust >> ${DATA}/pg_hba.conf`);
  site.lab.client.spawn(
    ["runuser", "-u", "postgres", "--", `${PROGRAMS}/postgres`, "-D", DATA, ...options.split(" ")],
    {
      stdio: "ignore",
    },
  );
  await onClient(site, `until pg_isready -q -h ${DATA}; do sleep 0.1; done`);
}

async function subscribe(site: Site): Promise<void> {
  await site.sql("n1", "alter role app replication; create publication orders for table ledger");
  await startServer(site, "-c listen_addresses= -c wal_retrieve_retry_interval=300ms -c wal_receiver_timeout=3s");
  await clientSql(site, "create table ledger (id bigint primary key)");
  const source = `host=${ADDRESS} user=app password=${PASSWORD} dbname=postgres connect_timeout=2`;
  await clientSql(site, `create subscription feed connection '${source}' publication orders`);
}

/** Until every replica could take over the slot. */
async function untilProtected(site: Site): Promise<void> {
  await site.untilComplete();
  await until(
    "the replica has a copy of the slot",
    async () => {
      const { members } = await site.cluster
        .api(site.asked)
        .get<{ members: { slots?: string[] }[] }>(`/v1/groups/${ROLE}/replicas`);
      return members.every(({ slots }) => slots?.join() === "feed");
    },
    { everyMs: 200 },
  );
}

async function checkSubscriber(site: Site): Promise<void> {
  const primary = await site.primary();
  // The writer continues, so the comparison stops at a marker. All sessions have finished the numbers below it.
  const last = Math.min(...site.writes.slice(-10).map(({ number }) => number)) - 10;
  await site.sql(primary, "insert into ledger values (-1)");
  await until(
    "the subscriber has the marker",
    async () => (await clientSql(site, "select count(*) from ledger where id = -1")) === "1",
  );
  const rows = `select id from ledger where id <= ${last} order by id`;
  const [published, received] = [await site.sql(primary, rows), await clientSql(site, rows)];
  checkSafety("lost write", () => assert.deepEqual(received.split("\n"), published.split("\n")));
}

async function slotThatStays(site: Site): Promise<void> {
  const from = await site.primary();
  await site.sql(from, "select pg_create_physical_replication_slot('local', true)");
  await until("status reports it", async () => /slot 'local' cannot follow/.test((await site.try("status")).stdout));
  for (const line of [`role move ${ROLE}`, `role restart ${ROLE}`])
    assert.match(await site.refused(line), /slot 'local' cannot follow/);
  await site.muster(`role move ${ROLE} --lose-slots`);
  await site.untilCondition(/slot 'local' is unused/);
  await site.sql(from, "select pg_drop_replication_slot('local')");
}

test("a subscriber has exactly the rows of the primary after switchovers and power-offs", { skip }, (t) =>
  Site.with({ nodes: 2 }, async (site) => {
    await site.createRole("Settings=wal_level=logical FailoverThreshold=1000", 1, PROGRAMS);
    await subscribe(site);
    for (let round = 1; round <= ROUNDS; round++) {
      await untilProtected(site);
      await site.step(t, `switchover ${round}`, async () => void (await site.muster(`role move ${ROLE}`)));
      await untilProtected(site);
      await site.step(t, `power-off ${round}`, async () => {
        const primary = await site.primary();
        // These commits wait for the replica, and will be lost. The subscriber must not get them.
        await site.set("ReplicaTimeout=60s");
        await site.blockReplication(primary);
        await site.sql(
          primary,
          `set synchronous_commit = local; insert into ledger values (${-1 - round}); select pg_sleep(0.5)`,
        );
        await site.lab.powerOff(primary);
        await site.primary({ notOn: primary });
        await site.set("ReplicaTimeout=2s");
        await site.boot(primary);
      });
    }
    await untilProtected(site);
    await site.step(t, "a slot that cannot follow", () => slotThatStays(site));
    await checkSubscriber(site);
  }),
);

test("a role that subscribes loses no row in a failover, or in an upgrade", { skip }, (t) =>
  Site.with({ nodes: 2 }, async (site) => {
    await site.createRole("FailoverThreshold=1000", 1, programsOf({ Version: 15 }));
    await startServer(site, "-c listen_addresses=* -c wal_level=logical -c wal_sender_timeout=3s");
    const table = "create table news (id int primary key)";
    await clientSql(site, `${table}; create publication news for table news`);
    const publish = (first: number) =>
      clientSql(site, `insert into news select generate_series(${first}, ${first + 99})`);
    const checkRows = async (marker: number): Promise<void> => {
      await clientSql(site, `insert into news values (${marker})`);
      const ask = async (query: string) => site.sql(await site.primary(), query);
      await until(
        "the marker has arrived",
        async () => (await ask(`select count(*) from news where id = ${marker}`)) === "1",
      );
      const [published, received] = [
        await clientSql(site, "select count(*) from news"),
        await ask("select count(*) from news"),
      ];
      checkSafety("lost write", () => assert.equal(received, published));
    };
    await site.untilComplete();
    await site.sql("n1", table);
    const source = `host=${site.lab.client.addresses[0]!.ipv4} user=postgres dbname=postgres`;
    await site.sql("n1", `create subscription news connection '${source}' publication news`);
    await checkRows(-1);
    await site.step(t, "power-off", async () => {
      await site.set("ReplicaTimeout=60s");
      await site.blockReplication("n1");
      await publish(1);
      // Long enough for a subscription that does not wait to confirm them.
      await clientSql(site, "select pg_sleep(2)");
      await site.lab.powerOff("n1");
      await site.primary({ notOn: "n1" });
      await site.set("ReplicaTimeout=2s");
      await site.boot("n1");
    });
    await checkRows(-2);
    await site.untilComplete();
    await site.step(t, "upgrade", async () => {
      const upgrade = site.muster(`postgresql upgrade ${ROLE} --to 17 --programs ${PROGRAMS}`);
      let isOver = false;
      const ended = upgrade.finally(() => (isOver = true));
      for (let first = 101; !isOver; first += 100)
        await publish(first).then(() => clientSql(site, "select pg_sleep(0.3)"));
      await ended;
    });
    await checkRows(-3);
  }),
);
