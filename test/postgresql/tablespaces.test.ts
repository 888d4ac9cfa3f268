import assert from "node:assert/strict";
import { test } from "node:test";
import { preventTablespaces } from "../../src/drivers/postgresql/tablespaces.ts";
import { programsOf } from "../../src/model/replicas/postgresql.ts";
import { until } from "../support/until.ts";
import { PlainServer } from "./support/plain-server.ts";
import { DIRECTORY, ROLE, Site } from "./support/site.ts";

const PLACE = "/var/lib/other";
const LINKS = `${DIRECTORY}/data/pg_tblspc`;
const CREATE = `create tablespace other location '${PLACE}'`;
const RISK = /has tablespaces, so it can be neither backed up nor upgraded.*\n\s*Next: (.*)/;
const TRIGGERS = "select count(*) from pg_event_trigger";

async function assertRefused(site: Site, primary: string): Promise<void> {
  await until("it is guarded", async () => (await site.sh(primary, `stat -c %a ${LINKS}`)).trim() === "500");
  await site.sh(primary, `install -d -o postgres ${PLACE}`);
  await assert.rejects(site.sql(primary, CREATE), /pg_tblspc.*Permission denied/);
  await site.sh(primary, `rm -r ${PLACE}`);
}

test("no primary creates a tablespace, and one from before is reported until it is dropped", (t) =>
  Site.with({ nodes: 2 }, async (site) => {
    await site.createRole("");
    await site.untilComplete();
    const first = await site.primary();
    await site.step(t, "on the first primary", async () => {
      // The pass that adds the trigger has seen to the tablespaces before.
      await until("the first pass is over", async () => (await site.sql(first, TRIGGERS)) === "1");
      await site.sh(first, `install -d -o postgres ${PLACE}`);
      await assert.rejects(site.sql(first, CREATE), /pg_tblspc.*Permission denied/);
      await site.sh(first, `rm -r ${PLACE}`);
    });
    await site.muster(`role move ${ROLE}`);
    const second = await site.primary({ notOn: first });
    await site.untilComplete();
    await site.step(t, "after a switchover", () => assertRefused(site, second));
    await site.step(t, "as release 0.6.0 has allowed it", async () => {
      for (const node of site.nodes) await site.sh(node, `install -d -o postgres ${PLACE}`);
      await site.sh(second, `chmod u+w ${LINKS}`);
      await site.sql(second, CREATE);
      await site.sql(second, "create table elsewhere tablespace other as select 42 as id");
      assert.equal(await site.sql(first, "select count(*) from pg_stat_wal_receiver"), "1");
      const advice = async () => RISK.exec((await site.try("status")).stdout)?.[1];
      await until("it is reported", async () => (await advice()) !== undefined);
      const command = await advice();
      assert.match(await site.sh(second, `cd /; ${command}`), /other/);
      await site.sql(second, "alter table all in tablespace other set tablespace pg_default");
      await site.sql(second, "drop tablespace other");
      await until("it is no longer reported", async () => (await advice()) === undefined);
      await assertRefused(site, second);
      await site.untilComplete();
      assert.equal(await site.sql(first, "select id from elsewhere"), "42");
    });
  }));

test("a database on a disk gets no first tablespace, and can recover and drop one from before", async (t) => {
  const server = await PlainServer.create(t, programsOf({ Version: 15 }));
  const create = `create tablespace other location '${server.top}/other'`;
  const restart = async (mode: string): Promise<void> => {
    await server.stop(mode);
    await server.sh('"$@"', ...preventTablespaces(server.data, server.programs));
    await server.start();
  };
  await server.sh("mkdir other");
  await server.sql(create);
  await restart("fast");
  await server.sql(`drop tablespace other; ${create}; drop tablespace other`);
  await restart("immediate");
  await restart("fast");
  await assert.rejects(server.sql(create), /pg_tblspc.*Permission denied/);
  await server.sh("rmdir other/*");
  await restart("immediate");
  await assert.rejects(server.sql(create), /pg_tblspc.*Permission denied/);
});
