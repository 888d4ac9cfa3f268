import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../support/until.ts";
import { ADDRESS, READ_ADDRESS, ROLE, Site } from "./support/site.ts";

/** One lab for each shape: its steps build on each other, and each reads all acknowledged rows back. */

/** The other nodes can reset a connection only when they have heard of it. */
const CONNECTIONS_SHARED_MS = 2_000;

test("three nodes switch over, fail over and take their members back", async (t) => {
  await Site.with({ nodes: 3 }, async (site) => {
    await site.createRole(`--read-address ${READ_ADDRESS}`);
    await site.untilComplete();
    const isReadFromReplica = async (): Promise<boolean> =>
      (await site.ask(READ_ADDRESS, "select pg_is_in_recovery()")).stdout.trim() === "t";
    await until("the read address is on a replica", isReadFromReplica);
    assert.equal(
      await site.sql("n1", "select bool_and(ssl) from pg_stat_ssl join pg_stat_replication using (pid)"),
      "t",
    );

    await site.step(t, "switchover", async () => {
      await site.muster(`role move ${ROLE} --to n2`);
      assert.equal(await site.primary(), "n2");
      await site.untilComplete();
      assert.doesNotMatch(await site.muster(`role log ${ROLE} --lines 1000`), /is rewound/);
    });
    await site.step(t, "power-off of the primary", async () => {
      const waiting = site.ask(ADDRESS, "select pg_sleep(600)");
      const sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep'";
      await until("a client waits for an answer", async () => (await site.sql("n2", sleeping)) === "1");
      await sleep(CONNECTIONS_SHARED_MS);
      await site.lab.powerOff("n2");
      await site.primary({ notOn: "n2" });
      assert.match((await waiting).stderr, /connection to server was lost/);
    });
    await site.step(t, "its return", async () => {
      await site.boot("n2");
      await site.untilComplete();
    });
    const [primary, timeline] = [await site.primary(), await site.timeline()];
    const [replica = ""] = await site.promotable();
    await site.step(t, "power-off of a replica", async () => {
      await site.lab.powerOff(replica);
      await site.untilComplete(1);
      await site.boot(replica);
      await site.untilComplete();
    });
    await site.step(t, "a replica that hangs", async () => {
      await site.lab.kill(replica, /postgres: walreceiver/, "SIGSTOP");
      await site.untilComplete(1);
      await site.lab.kill(replica, /postgres: walreceiver/, "SIGCONT");
      await site.untilComplete();
    });
    assert.equal(await site.timeline(), timeline, "no fault of a replica demotes the primary");
    await site.step(t, "a cut-off primary", async () => {
      site.away.add(primary);
      await site.lab.cut(primary);
      await site.primary({ notOn: primary });
      await site.untilWriting();
      await site.lab.heal();
      site.away.clear();
      await site.untilComplete();
    });
    await site.step(t, "a crash of the server", async () => {
      const before = await site.primary();
      await site.lab.kill(before, /bin\/postgres -D/);
      await site.primary({ notOn: before });
      await site.untilComplete();
    });
    await site.step(t, "the clients' cable", async () => {
      const before = await site.primary();
      await site.lab.cut(before, { network: "net0", unplug: true });
      await site.primary({ notOn: before });
      await site.untilWriting();
      await site.lab.heal();
      await site.untilComplete();
    });
    await until("the read address is on a replica", isReadFromReplica);
  });
});

test("two nodes and a witness wait for the only complete copy after a power cut", async (t) => {
  await Site.with({ nodes: 2 }, async (site) => {
    await site.createRole();
    await site.untilComplete();
    await site.step(t, "power-off of the primary", async () => {
      await site.lab.powerOff("n1");
      await site.primary({ notOn: "n1" });
    });
    await site.step(t, "its return", async () => {
      await site.boot("n1");
      await site.untilComplete();
    });
    await site.step(t, "a power cut of both", async () => {
      await site.lab.powerOff("n1", "n2");
      await site.boot("n1");
      await site.boot("n2");
      await site.untilComplete();
    });
    const primary = await site.primary();
    const replica = primary === "n1" ? "n2" : "n1";
    await site.step(t, "the replica's server is away", async () => {
      await site.muster(`node drain ${replica}`);
      await site.untilComplete(0);
    });
    await site.lab.powerOff(primary);
    await site.cluster.untilUp(replica, 1);
    await site.muster(`node resume ${replica}`);
    await until("it names the node that it waits for", async () =>
      new RegExp(`${primary} is down`).test((await site.role(`${ROLE}#primary`)).reason.text),
    );
    await until(
      "the replica runs",
      async () => (await site.sql(replica, "select pg_is_in_recovery()").catch(String)) === "t",
    );
    assert.match(await site.refused(`role move ${ROLE} --to ${replica}`), /may lack commits/);
    await site.step(t, "the return of the complete copy", async () => {
      await site.boot(primary);
      assert.equal(await site.primary(), primary);
      await site.untilComplete();
    });
  });
});
