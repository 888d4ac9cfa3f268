import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { activityOf } from "./support/activity.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

/** After a start some things are checked more often. */
const SETTLE_MS = 15_000;
const SECONDS = 15;
/** corosync alone: 35 and 113. With ticks in its group: 200 and 690. Now: 46 and 160. */
const PACKETS_MAX = 80;
const WAKE_UPS_MAX = 320;

test("an idle node sends little and is woken seldom", async (context) => {
  await withLab({ hosts: 3 }, async (lab) => {
    const cluster = await LabCluster.create(lab);
    await cluster.untilUp("n1", 3);
    await sleep(SETTLE_MS);
    const nodes = await activityOf(lab.hosts, SECONDS, (line) => (line === "" ? null : "node"));
    for (const { packets, wakeUps } of nodes) {
      const counts = packets.map((count) => count.toFixed(0)).join(" and ");
      const output = `${counts} packets, ${wakeUps.toFixed(0)} wake-ups`;
      context.diagnostic(output);
      assert.ok(Math.max(...packets) <= PACKETS_MAX, output);
      assert.ok(wakeUps <= WAKE_UPS_MAX, output);
    }
  });
});
