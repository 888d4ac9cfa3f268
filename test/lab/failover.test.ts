import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { FAILOVER_STEPS, stepMs } from "../../src/model/failovers.ts";
import type { Failover } from "../../src/model/failovers.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/corosync/corosync.log"];

/** The one failover that every run of the tests sees, with real corosync. */
describe("machines form a cluster", { skip: CANNOT }, () => {
  test("three nodes join, a role starts, and it fails over when its host loses power", async () => {
    await withLab({ hosts: 3, logs: LOGS }, async (lab) => {
      const cluster = await LabCluster.create(lab);
      await cluster.muster("n2", "group", "create", "web");
      await cluster.muster(
        "n3",
        "resource",
        "create",
        "program",
        "--group",
        "web",
        "--type",
        "Generic Application",
        "CommandLine=sleep 1000",
      );
      await cluster.muster("n1", "group", "online", "web");
      const { ownerNode } = await cluster.untilOnline("n1", "web");
      const watcher = lab.hosts.map((host) => host.name).find((name) => name !== ownerNode)!;
      await lab.powerOff(ownerNode!);
      const after = await cluster.untilOnline(watcher, "web", { notOn: ownerNode! });
      assert.ok(after.generation > 0);
      const all = await cluster.json<readonly Failover[]>(watcher, "history", "failovers", "--role", "web");
      const took = FAILOVER_STEPS.map((what) => [what, stepMs(all.at(-1)!, what)] as const);
      const known = took.filter(([, ms]) => ms !== null && ms > 0).map(([what]) => what);
      // No node can confirm that the program on a powered-off machine has stopped.
      assert.deepEqual(known, ["silence", "view", "lease", "start"], JSON.stringify(all));
      await lab.powerOn(ownerNode!);
      await cluster.muster(ownerNode!, "node", "start");
      await cluster.untilUp(watcher, 3);
    });
  });
});
