import assert from "node:assert/strict";
import { test } from "node:test";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import type { LabHost } from "../../src/lab/lab.ts";
import type { ClusterView } from "../../src/model/views.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { ask } from "../storage/rounds/commands.ts";
import { shWith } from "../support/sh.ts";
import { untilWith } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { addPackages, SERVER_LOGS, startServer, writeFiles } from "./packages.ts";

/** chrony steps the clocks of nodes. They have their own kernels, so the machine's clock is never set. */

const sh = shWith({ stopsAtError: true });
const until = untilWith({ everyMs: 1_000, limitMs: 180_000 });

const DAY_S = 86_400;
const LOGS = [SERVER_LOGS, "/var/lib/muster/nodes/*/service.log"];

/** Sets a node's clock to the server's time plus an offset, and checks that it was a step of about `stepS`. */
async function step(host: LabHost, offsetS: number, stepS: number): Promise<void> {
  const server = `server 10.77.0.250 iburst maxsamples 1 offset ${offsetS}`;
  const output = await sh(host, `chronyd -q -u root '${server}' 2>&1`);
  const steppedS = Number(/System clock wrong by (\S+) seconds \(step\)/.exec(output)?.[1]);
  assert.ok(Math.abs(steppedS - stepS) < DAY_S / 2, output);
}

test("chrony steps the clocks of running nodes", { skip: CANNOT }, (t) =>
  withLab({ hosts: 2, kernel: { needsGate: true, packages: ["chrony"] }, logs: LOGS }, async (lab) => {
    const [n1, n2] = lab.hosts as [LabHost, LabHost];
    await addPackages([lab.client], "chrony");
    await writeFiles(lab.client, { "/etc/server.conf": "local stratum 8\nallow 10.77.0.0/24\ncmdport 0" });
    // The client shares the machine's clock. With -x it only serves, and without the capability it could not do more.
    const server = "setpriv --bounding-set -sys_time chronyd -x -d -u root -f /etc/server.conf";
    await startServer(lab.client, "chrony", server);
    for (const host of lab.hosts) await step(host, 2 * DAY_S, 2 * DAY_S);
    await formCluster(lab, "slow");
    const cluster = new LabCluster(lab);
    const muster = (line: string) => cluster.muster("n1", ...line.split(" "));
    await muster("role create web --preferred-owners n1,n2 -- sleep 100000");
    const view = async () => (await ask<ClusterView>(n1, "/v1/cluster"))!;
    const state = async () => [(await view()).epoch, await sh(n1, "pgrep -fx 'sleep 100000'")];
    const untilClockReport = async (pattern: RegExp | null): Promise<void> => {
      let shown = "";
      const isShown = async () => {
        shown = (await cluster.try("n1", "status")).stdout;
        return pattern === null ? /2 of 2 nodes up/.test(shown) && !/clock/.test(shown) : pattern.test(shown);
      };
      await until(() => `${pattern} in ${shown}`, isShown);
    };
    const before = await state();

    await t.test("the owner's clock goes back by two days: that is reported, and the role keeps running", async () => {
      await step(n1, 0, -2 * DAY_S);
      await untilClockReport(/The clock of n\d is .* (ahead of|behind)/);
      assert.deepEqual(await state(), before);
    });

    await t.test("the other clock follows, to a time before the cluster's certificates were made", async () => {
      await step(n2, 0, -2 * DAY_S);
      await untilClockReport(null);
      assert.deepEqual(await state(), before);
    });

    await t.test("a service that starts in that earlier time joins, and takes the role", async () => {
      await cluster.muster("n2", "node", "stop");
      await cluster.muster("n2", "node", "start");
      await untilClockReport(null);
      await muster("role move web --to n2");
      assert.notEqual(await sh(n2, "pgrep -fx 'sleep 100000'"), "");
    });

    await t.test("both clocks go forward by a month, which expires no lease", async () => {
      const running = async () => [(await view()).epoch, await sh(n2, "pgrep -fx 'sleep 100000'")];
      const earlier = await running();
      for (const host of lab.hosts) await step(host, 30 * DAY_S, 30 * DAY_S);
      await untilClockReport(null);
      assert.deepEqual(await running(), earlier);
    });
  }),
);
