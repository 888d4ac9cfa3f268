import assert from "node:assert/strict";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { OperationView } from "../../../src/model/operations.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { holdThinCheck } from "../../support/lvm.ts";
import { checkSafety } from "../../support/safety.ts";
import { createPool, diskNamed, GIB, isRedundant, report, untilPool, withPoolSite } from "./pool-site.ts";

/**
 * After a loss of power, a pool that is slow to start fails neither a copy nor a role. One that hangs leaves the role
 * to the other node. After a clean stop, one node starts the role alone.
 */

/** Longer than an ordinary LVM command and a promotion may take. */
const SLOW_MS = 40_000;

await withPoolSite(["n1", "n2"], { disks: [GIB] }, async (site) => {
  const [held, reached] = [join(site.shared, "held"), join(site.shared, "reached")];
  const copies = async () =>
    (await diskNamed(site, "data")).copies.map((one) => `${one.node} ${one.isComplete}`).sort();
  const isOnline = async () => (await diskNamed(site, "data").catch(() => null))?.state === "Online";
  await createPool(site);
  await site.muster("disk create data --size 100M");
  await site.muster("role create app --disk data --preferred-owners n2 -- sleep infinity");
  await sh(site.lab.host("n2"), holdThinCheck(held, reached));

  writeFileSync(held, "");
  await site.powerOff("n1", "n2");
  await Promise.all(site.nodes.map((node) => site.boot(node)));
  await until("thin_check runs", () => existsSync(reached));
  await sleepMs(SLOW_MS);
  assert.deepEqual(await copies(), ["n1 true", "n2 true"]);
  for (const args of [["status"], ["why", "app"]]) {
    const { stdout } = await site.cluster.try("n1", ...args);
    report(stdout);
    assert.match(stdout.replace(/\s+/g, " "), /pool 'main' has not yet provided the copy of disk 'data' on n2/);
  }
  rmSync(held);
  await until("the role is online", isOnline, { everyMs: ASK_MS });
  assert.ok(!(await site.ask<OperationView[]>("/operations"))!.some(({ kind }) => kind === "disk.verify"));
  report("the role has waited for the slow pool");

  await site.muster("role stop app");
  writeFileSync(held, "");
  await site.powerOff("n2");
  await site.boot("n2");
  await untilPool(site, "n2 is back", ({ disks }) => disks[0]!.copies.some(({ state }) => state === "NotAttached"));
  assert.deepEqual(await copies(), ["n1 true", "n2 true"]);
  await site.muster("role move app --to n2");
  await site.muster("role start app");
  const whenOnline = await copies();
  checkSafety("lost write", () => assert.deepEqual(whenOnline, ["n1 true", "n2 false"]));
  await sh(site.lab.host("n1"), "echo alone > /srv/data/file; sync -f /srv/data");
  report("the role runs beside the pool that hangs");

  rmSync(held);
  await untilPool(site, "n2 has caught up", isRedundant);
  await site.muster("role move app --to n2");
  const text = await sh(site.lab.host("n2"), "cat /srv/data/file");
  checkSafety("lost write", () => assert.equal(text, "alone\n"));
  assert.doesNotMatch(await site.cluster.muster("n1", "events", "--role", "app"), /failed/);

  await site.muster("cluster stop");
  // A shutdown would wait for the entry that records the copies as equal.
  await sleepMs(3_000);
  await site.powerOff("n1", "n2");
  await site.boot("n1");
  await until("n1 runs the role alone", isOnline, { everyMs: ASK_MS });
  const kept = await sh(site.lab.host("n1"), "cat /srv/data/file");
  checkSafety("lost write", () => assert.equal(kept, "alone\n"));
  await site.boot("n2");
  await untilPool(site, "n2 has caught up again", isRedundant);
});
