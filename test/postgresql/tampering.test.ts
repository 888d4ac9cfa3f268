import assert from "node:assert/strict";
import { test } from "node:test";
import { POSTGRESQL_PORT, runtimeDirectory } from "../../src/model/replicas/postgresql.ts";
import { until } from "../support/until.ts";
import { ADDRESS, DIRECTORY, PROGRAMS, ROLE, Site } from "./support/site.ts";

/** What administrators and their tools do to a member, as users of Patroni have reported it. */

const DATA = `${DIRECTORY}/data`;

function withRole(more: string, body: (site: Site) => Promise<void>): Promise<void> {
  return Site.with({ nodes: 2 }, async (site) => {
    await site.createRole(more);
    await site.untilComplete();
    await body(site);
  });
}

test("an idle primary whose data have become unreadable fails over, although its server keeps running", () =>
  Site.with({ nodes: 2 }, async (site) => {
    const shape = `--address ${ADDRESS} --replicas 1 --preferred-owners n1,n2 ${await site.template()}`;
    await site.muster(`role create ${ROLE} ${shape}`);
    await site.untilComplete();
    await site.sh("n1", `chmod 000 ${DATA}`);
    assert.equal(await site.primary({ notOn: "n1" }), "n2");
    await site.untilComplete();
  }));

test("members start with data that a tool has made writable for the group", (t) =>
  withRole("", (site) =>
    site.step(t, "chmod g+w", async () => {
      for (const node of site.nodes) await site.sh(node, `chmod -R g+rwX ${DATA}`);
      await site.muster(`role move ${ROLE} --to n2`);
      await site.untilComplete();
      await site.muster(`role restart ${ROLE}`);
    }),
  ));

test("a log that is linked to another disk is a risk, because a new copy does not keep it there", (t) =>
  withRole("", (site) =>
    site.step(t, "rebuild", async () => {
      await site.muster(`role stop ${ROLE}`);
      await site.sh("n2", `install -d -o postgres /var/lib/fast; mv ${DATA}/pg_wal /var/lib/fast/log`);
      await site.sh("n2", `ln -s /var/lib/fast/log ${DATA}/pg_wal`);
      await site.muster(`role start ${ROLE}`);
      const isStated = async (): Promise<boolean> =>
        /pg_wal on n2 is a symbolic/.test((await site.try("status")).stdout);
      await until("the risk is stated", isStated, { everyMs: 500 });
      await site.muster(`replica rebuild ${ROLE} n2`);
      await site.untilComplete();
      await until("the risk is gone", async () => !(await isStated()), { everyMs: 500 });
    }),
  ));

test("a logical client that confirms nothing does not hold up a switchover", (t) =>
  withRole("Settings=wal_level=logical", (site) =>
    site.step(t, "switchover", async () => {
      await site.sql("n1", "select pg_create_logical_replication_slot('changes', 'test_decoding')");
      const socket = `${runtimeDirectory(POSTGRESQL_PORT)}/socket`;
      const receive = `${PROGRAMS}/pg_recvlogical -h ${socket} -d postgres -S changes --start -f - --no-loop`;
      site.lab.host("n1").spawn(["runuser", "-u", "postgres", "--", ...receive.split(" ")], { stdio: "ignore" });
      const active = "select active from pg_replication_slots where slot_name = 'changes'";
      await until("it streams", async () => (await site.sql("n1", active)) === "t");
      await site.lab.kill("n1", /^\S+pg_recvlogical/, "SIGSTOP");
      await site.sql("n1", "create table filler as select generate_series(1, 100000)");
      const waiting = "select wait_event from pg_stat_activity where application_name = 'pg_recvlogical'";
      await until("its socket is full", async () => (await site.sql("n1", waiting)) === "WalSenderWriteData");
      await site.muster(`role move ${ROLE} --to n2`);
      assert.doesNotMatch(await site.muster(`role log ${ROLE} --lines 1000`), /immediate shutdown/);
    }),
  ));
