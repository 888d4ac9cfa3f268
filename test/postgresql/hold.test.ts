import assert from "node:assert/strict";
import { test } from "node:test";
import { sleepMs } from "../../src/platform/clock.ts";
import { until } from "../support/until.ts";
import { DIRECTORY, ROLE, Site } from "./support/site.ts";

/** Several times what a restart or a failover takes to begin. */
const WATCH_MS = 10_000;

async function stopByHand(site: Site, node: string): Promise<void> {
  await site.sh(node, `kill -INT $(head -1 ${DIRECTORY}/data/postmaster.pid)`);
  await until("its server has stopped", async () => (await site.sql(node, "select").catch(() => null)) === null);
}

async function assertNoPromotion(site: Site, primary: string): Promise<void> {
  await sleepMs(WATCH_MS);
  for (const node of site.nodes.filter((one) => one !== primary))
    assert.equal(await site.sql(node, "select pg_is_in_recovery()"), "t", `${node} was promoted`);
  assert.match((await site.try("status")).stdout, new RegExp(`muster role release ${ROLE}$`, "m"));
}

test("on hold, no server is restarted or promoted, and the release recovers the role", async (t) => {
  await Site.with({ nodes: 3 }, async (site) => {
    await site.createRole();
    const onHold = async (title: string, body: (primary: string) => Promise<void>): Promise<void> => {
      await site.untilComplete();
      await site.step(t, title, async () => {
        const primary = await site.primary();
        await site.muster(`role hold ${ROLE}`);
        await body(primary);
        await site.muster(`role release ${ROLE}`);
      });
    };
    await onHold("a replica is stopped by hand", async () => {
      await stopByHand(site, "n2");
      await site.untilWriting();
      await sleepMs(WATCH_MS);
      await assert.rejects(site.sql("n2", "select"), "the replica was started");
    });
    await onHold("the primary is stopped by hand", async (primary) => {
      await stopByHand(site, primary);
      await assertNoPromotion(site, primary);
      await assert.rejects(site.sql(primary, "select"), "the primary was started");
    });
    await onHold("the primary loses power", async (primary) => {
      await site.lab.powerOff(primary);
      await assertNoPromotion(site, primary);
    });
  });
});
