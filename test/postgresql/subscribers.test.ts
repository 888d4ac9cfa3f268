import assert from "node:assert/strict";
import { test } from "node:test";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { ADDRESS, PASSWORD, ROLE, Site } from "./support/site.ts";

/** A real subscriber on the client's host. SUBSCRIBER_ROUNDS=20 runs that many switchovers and power-offs. */

const ROUNDS = Number(process.env["SUBSCRIBER_ROUNDS"] ?? 2);
const skip = installFromConda("postgresql", "17");
const PROGRAMS = condaPrograms("postgresql", "17");
const DATA = "/var/lib/postgresql/subscriber";

async function onSubscriber(site: Site, script: string): Promise<string> {
  const command = ["runuser", "-u", "postgres", "--", "sh", "-ec", `cd /; PATH=${PROGRAMS}:$PATH; ${script}`];
  const { code, stdout, stderr } = await site.lab.client.run(command, { timeoutMs: 120_000 });
  assert.equal(code, 0, stderr);
  return stdout.trim();
}

const subscriberSql = (site: Site, query: string): Promise<string> =>
  onSubscriber(site, `psql -XAtq -h ${DATA} postgres -c "${query}"`);

async function subscribe(site: Site): Promise<void> {
  await site.sql("n1", "alter role app replication; create publication orders for table ledger");
  const options = `-k ${DATA} -c listen_addresses= -c wal_retrieve_retry_interval=300ms -c wal_receiver_timeout=3s`;
  await onSubscriber(site, `initdb --no-sync -D ${DATA}`);
  site.lab.client.spawn(
    ["runuser", "-u", "postgres", "--", `${PROGRAMS}/postgres`, "-D", DATA, ...options.split(" ")],
    {
      stdio: "ignore",
    },
  );
  await onSubscriber(site, `until pg_isready -q -h ${DATA}; do sleep 0.1; done`);
  await subscriberSql(site, "create table ledger (id bigint primary key)");
  const source = `host=${ADDRESS} user=app password=${PASSWORD} dbname=postgres connect_timeout=2`;
  await subscriberSql(site, `create subscription feed connection '${source}' publication orders with (failover)`);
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
    async () => (await subscriberSql(site, "select count(*) from ledger where id = -1")) === "1",
  );
  const rows = `select id from ledger where id <= ${last} order by id`;
  const [published, received] = [await site.sql(primary, rows), await subscriberSql(site, rows)];
  checkSafety("lost write", () => assert.deepEqual(received.split("\n"), published.split("\n")));
}

async function slotThatStays(site: Site): Promise<void> {
  const from = await site.primary();
  await site.sql(from, "select pg_create_logical_replication_slot('local', 'pgoutput')");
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
